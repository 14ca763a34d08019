/** Migration of the app-proxy coordinator's database, which has an Alembic history of its own. It is checked before anything stops. */

import { PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { StepScope } from '../../../core/context.ts';
import type { InstalledComponent } from '../backend-ai.ts';
import { type Gap, migrationMethodFor, type ReleaseIndex, whyNotMigratable } from '../database.ts';
import { listNewRevisions } from '../forecast.ts';
import { headsOf } from '../revisions.ts';
import type { Hop } from '../upgrade-path.ts';
import { asOwner, type Ctx, partsAt, runLong } from './ask-backend-ai.ts';
import { upgradeToHead } from './migrate-backend-ai.ts';
import { askCurrentRevision, packageReader } from './read-revisions.ts';

/** `gap`: revisions that Alembic would skip; `current`: the revision that the database is at. */
export type AppProxyMigration = { readonly gap?: Gap & { readonly current: string } };

const COORDINATOR = 'app-proxy-coordinator';

/** The number of new revisions in each upgrade. Permanent error if they cannot be applied. */
export async function forecastAppProxy(
  ctx: Ctx,
  scope: StepScope,
  hops: readonly Hop[],
): Promise<readonly number[]> {
  const shippedBy = coordinatorPackages(ctx, scope);
  const runsIn = (release: string) => coordinatorAt(ctx, release) !== undefined;
  const database = runsIn(hops[0]!.from) ? await readDatabase(ctx, scope, hops[0]!.from) : undefined;
  const counts: number[] = [];
  for (const [i, hop] of hops.entries()) {
    if (!runsIn(hop.from)) {
      counts.push(runsIn(hop.to) ? (await shippedBy(hop.to)).revisions.length : 0);
      continue;
    }
    const before = await shippedBy(hop.from);
    const current = i === 0 && database?.kind === 'read' ? database.current : headsOf(before.revisions)[0]!;
    // Throws if this upgrade could not migrate the database.
    await migrationFor(hop, current, shippedBy);
    counts.push(listNewRevisions(before, await shippedBy(hop.to), current).length);
  }
  // A database that no upgrade changes need not be accessible.
  if (database?.kind === 'unreadable' && counts.some((count) => count > 0)) throw database.error;
  return counts;
}

/** How the database is migrated from its present state. Permanent error if that is not possible. */
export async function planAppProxy(ctx: Ctx, scope: StepScope, hop: Hop): Promise<AppProxyMigration> {
  if (coordinatorAt(ctx, hop.from) === undefined) return {};
  const database = await readDatabase(ctx, scope, hop.from);
  if (database.kind === 'unreadable') throw database.error;
  return migrationFor(hop, database.current, coordinatorPackages(ctx, scope));
}

export function migrateAppProxy(ctx: Ctx, release: string, { gap }: AppProxyMigration): Promise<void> {
  return upgradeToHead(
    ({ key, label }, ...args) =>
      runLong(ctx, `${release}: app proxy: ${key}`, {
        ...alembic(ctx, release, args),
        label: `${release}: app proxy: ${label}`,
      }),
    gap,
  );
}

/** Only the manager's package decides whether a release is passed over, so here a lack of migrations is an error. */
function coordinatorPackages(ctx: Ctx, scope: StepScope): ReleaseIndex['shippedBy'] {
  const read = packageReader(ctx, scope, COORDINATOR);
  return async (release) => {
    const shipped = await read(release);
    if (shipped.revisions.length > 0) return shipped;
    throw new PermanentError(
      `Backend.AI was not stopped, because the published package of the app proxy ${release} has no database migrations. Choose another release`,
    );
  };
}

async function migrationFor(
  hop: Hop,
  current: string,
  shippedBy: ReleaseIndex['shippedBy'],
): Promise<AppProxyMigration> {
  // The coordinator has no `apply-missing-revisions`, so the histories of published releases are of no use.
  const method = await migrationMethodFor(hop, current, { published: [], shippedBy });
  if (method.kind !== 'none') return method.kind === 'gap' ? { gap: { ...method.gap, current } } : {};
  throw new PermanentError(
    joinClauses(
      'Backend.AI was not stopped, because the app proxy database cannot be migrated',
      whyNotMigratable(hop, method),
      `Try a later release. To upgrade as far as possible, use --option release=${hop.from}`,
    ),
  );
}

/** An unreadable database matters only if it needs a migration, so the caller decides whether to throw. */
type Database =
  | { readonly kind: 'read'; readonly current: string }
  | { readonly kind: 'unreadable'; readonly error: PermanentError };

async function readDatabase(ctx: Ctx, scope: StepScope, release: string): Promise<Database> {
  const command = alembic(ctx, release, []);
  const answer = await askCurrentRevision(ctx, scope, command);
  if (answer.ok) return { kind: 'read', current: answer.value };
  const error = new PermanentError(
    joinClauses(
      `Backend.AI was not stopped, because the app proxy database needs a migration but cannot be read on ${command.host} with ${ctx.options.appProxyAlembic} (the \`appProxyAlembic\` option)`,
      answer.why,
    ),
  );
  return { kind: 'unreadable', error };
}

/** Runs in the folder of its configuration, which may contain relative paths. */
function alembic(ctx: Ctx, release: string, args: readonly string[]) {
  const { host, environment } = coordinatorAt(ctx, release)!;
  const file = ctx.options.appProxyAlembic;
  const folder = file.slice(0, file.lastIndexOf('/') + 1);
  return {
    host,
    argv: asOwner(ctx, ['env', `--chdir=${folder}`, `${environment}/bin/alembic`, '-c', file, ...args]),
  };
}

function coordinatorAt(ctx: Ctx, release: string): InstalledComponent | undefined {
  return partsAt(ctx, release).find(({ component }) => component === COORDINATOR);
}
