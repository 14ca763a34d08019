/** Migration of the app-proxy coordinator's database, which has an Alembic history of its own. It is checked before anything stops. */

import { PermanentError } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { StepScope } from '../../../core/context.ts';
import type { InstalledComponent } from '../backend-ai.ts';
import {
  type Gap,
  migrationMethodFor,
  revisionsOf,
  type ShippedMigrations,
  wholeHistory,
} from '../database.ts';
import { whyNotMigratable } from '../entries.ts';
import { countNewRevisions } from '../forecast.ts';
import type { Hop } from '../upgrade-path.ts';
import { asOwner, type Ctx, formatFailure, partsAt, runLong, runShort } from './ask-backend-ai.ts';
import { UP_TO_NOW, upgradeToHead } from './migrate-backend-ai.ts';
import { packageReader } from './preview-migration.ts';

/** `gap`: revisions that Alembic would skip; `current`: the revision that the database is at. */
export type AppProxyMigration = { readonly gap?: Gap & { readonly current: string } };

const COORDINATOR = 'app-proxy-coordinator';

/** The number of new revisions in each upgrade. Permanent error if they cannot be applied. */
export async function forecastAppProxy(
  ctx: Ctx,
  scope: StepScope,
  hops: readonly Hop[],
): Promise<readonly number[]> {
  const shippedBy = packageReader(ctx, scope, COORDINATOR);
  const runsIn = (release: string) => coordinatorAt(ctx, release) !== undefined;
  const currentHistory = runsIn(hops[0]!.from) ? await readHistory(ctx, scope, hops[0]!.from) : undefined;
  const counts: number[] = [];
  for (const [i, hop] of hops.entries()) {
    if (!runsIn(hop.from)) {
      counts.push(runsIn(hop.to) ? (await shippedBy(hop.to)).revisions.length : 0);
      continue;
    }
    const appliedRevisions =
      i === 0 && currentHistory?.kind === 'read'
        ? currentHistory.revisions
        : wholeHistory((await shippedBy(hop.from)).revisions);
    const shipped = await shippedBy(hop.to);
    // Throws if this upgrade could not migrate the database.
    migrationFor(hop, shipped, appliedRevisions);
    counts.push(countNewRevisions(shipped, appliedRevisions));
  }
  // A database that no upgrade changes need not be accessible.
  if (currentHistory?.kind === 'unreadable' && counts.some((count) => count > 0)) throw currentHistory.error;
  return counts;
}

/** How the database is migrated from its present state. Permanent error if that is not possible. */
export async function planAppProxy(ctx: Ctx, scope: StepScope, hop: Hop): Promise<AppProxyMigration> {
  if (coordinatorAt(ctx, hop.from) === undefined) return {};
  const history = await readHistory(ctx, scope, hop.from);
  if (history.kind === 'unreadable') throw history.error;
  return migrationFor(hop, await packageReader(ctx, scope, COORDINATOR)(hop.to), history.revisions);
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

function migrationFor(
  hop: Hop,
  shipped: ShippedMigrations,
  appliedRevisions: readonly string[],
): AppProxyMigration {
  const method = migrationMethodFor(shipped, appliedRevisions, []);
  const why = whyNotMigratable(hop, method);
  if (why === undefined)
    return method.by === 'gap' ? { gap: { ...method.gap, current: appliedRevisions[0]! } } : {};
  throw new PermanentError(
    joinClauses(
      'Backend.AI was not stopped, because the app proxy database cannot be migrated',
      why,
      `Try a later release. To upgrade as far as possible, use --option release=${hop.from}`,
    ),
  );
}

/** An unreadable history matters only if the database needs a migration, so the caller decides whether to throw. */
type History =
  | { readonly kind: 'read'; readonly revisions: readonly string[] }
  | { readonly kind: 'unreadable'; readonly error: PermanentError };

async function readHistory(ctx: Ctx, scope: StepScope, release: string): Promise<History> {
  const command = alembic(ctx, release, UP_TO_NOW);
  const answer = await runShort(ctx, { ...command, scope });
  const appliedRevisions = revisionsOf(answer.stdout);
  if (answer.exit === 0 && appliedRevisions.length > 0) return { kind: 'read', revisions: appliedRevisions };
  const why = answer.exit === 0 ? 'the database has no Alembic revision' : formatFailure(answer);
  const error = new PermanentError(
    joinClauses(
      `Backend.AI was not stopped, because the app proxy database needs a migration but cannot be read on ${command.host} with ${ctx.options.appProxyAlembic} (the \`appProxyAlembic\` option)`,
      why,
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
