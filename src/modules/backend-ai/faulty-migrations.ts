/** Faults in Backend.AI's own migrations that would leave a cluster down or its schema incomplete, and their remedies. */
import { releaseLineOf } from './releases.ts';
import type { Hop } from './upgrade-path.ts';

/** Statements that a person runs on the manager's database while the cluster is stopped. `added`: the new revisions. */
export function repairsBefore({ from, to }: Hop, added: readonly string[]): readonly string[] {
  const repairs = [
    {
      // It changes the type of a column without dropping its default, which PostgreSQL refuses.
      isNeeded: added.includes('0b1efbb2db84'),
      why: `a migration of ${to} fails on most databases`,
      sql: "ALTER TABLE sessions ALTER result DROP DEFAULT, ALTER result TYPE sessionresult USING result::text::sessionresult, ALTER result SET DEFAULT 'UNDEFINED'",
    },
    {
      // 26.8.0 added the column to the revision d3f8a1c45e9b, which 26.7.0 has already applied.
      isNeeded: releaseLineOf(from) === '26.7' && releaseLineOf(to) !== '26.7',
      why: `no migration adds this column, which ${to} needs`,
      sql: 'ALTER TABLE idle_checkers ADD COLUMN IF NOT EXISTS target_session_types varchar(64)[] NOT NULL',
    },
  ];
  return repairs
    .filter(({ isNeeded }) => isNeeded)
    .map(({ why, sql }) => `run this SQL on the manager's database, because ${why}: \`${sql}\``);
}

/**
 * Revisions that commit Alembic's transaction. Later revisions fail in the same call if they set a savepoint, so the
 * migration stops after each of these and then starts again.
 */
export function pausesAmong(added: readonly string[]): readonly string[] {
  return added.filter((id) => id === 'e3111d960208');
}
