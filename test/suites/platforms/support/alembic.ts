/** Files for the real Alembic. Each migration creates a table with its id, so it fails if it is applied twice. */
import type { ShippedMigrations } from '../../../../src/modules/backend-ai/revisions.ts';

export const ALEMBIC = { any: ['/usr/bin/alembic'], debian: 'alembic' };

const ENV = `from alembic import context
from sqlalchemy import create_engine
with create_engine(context.config.get_main_option("sqlalchemy.url")).begin() as connection:
    connection.exec_driver_sql("PRAGMA synchronous = OFF")
    context.configure(connection=connection)
    context.run_migrations()`;

/** Alembic reserves the name that the recorded graphs use for their first revision. */
export const revisionName = (id: string): string => (id === 'base' ? 'first' : id);

/** By their paths in `folder`. */
export function alembicFiles(
  folder: string,
  { revisions, dumps }: ShippedMigrations,
): Record<string, string> {
  const files = { [`${folder}/env.py`]: ENV };
  for (const { id, follows, dependsOn } of revisions) {
    const parents = follows.map((parent) => `"${revisionName(parent)}"`).join(', ');
    files[`${folder}/versions/${id}_change.py`] = `"""A change"""
from alembic import op
revision = "${revisionName(id)}"
down_revision = ${follows.length > 1 ? `(${parents})` : parents || 'None'}
depends_on = ${dependsOn === undefined ? 'None' : JSON.stringify(dependsOn)}
def upgrade(): op.execute(f'CREATE TABLE "{revision}" (id)')
def downgrade(): op.execute(f'DROP TABLE "{revision}"')`;
  }
  for (const [release, ids] of Object.entries(dumps))
    files[`${folder}/revision_history/${release}.json`] = JSON.stringify({
      revisions: ids.map((id) => ({ revision: revisionName(id) })),
    });
  return files;
}

/** Shell command that prints the revisions that were applied to an SQLite database, sorted. */
export function listApplied(database: string): string {
  const query = "SELECT name FROM sqlite_master WHERE name NOT LIKE '%alembic%' ORDER BY 1";
  return `/usr/bin/python3 -S -c 'import sqlite3, sys; print(*(name for name, in sqlite3.connect(sys.argv[1]).execute(sys.argv[2])))' ${database} "${query}"`;
}
