/**
 * Migrates the database of a Backend.AI cluster to the release that was installed for its manager.
 *
 * Alembic applies only the revisions after the current one. If the database had A and C, and the new release has A, B,
 * C and D, it would skip B. Such missing revisions have to be applied separately.
 */

import { PermanentError } from '../../../common/errors.ts';
import { formatCount, formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { asTyped } from '../../../common/text/shell-quote.ts';
import type { StepScope } from '../../../core/context.ts';
import { forkOf, type Gap, migrationMethodFor, whyNotMigratable } from '../database.ts';
import { revisionAfterDowngrade } from '../entries.ts';
import { headsOf, historyAt, type ShippedMigrations } from '../revisions.ts';
import type { Hop } from '../upgrade-path.ts';
import { asManager, asOwner, type Ctx, managerOf, runLong } from './ask-backend-ai.ts';
import { LONG_READ } from './inspect-backend-ai.ts';
import { askCurrentRevision, packageReader, readCurrentRevision, unreadableError } from './read-revisions.ts';

const STEPS = {
  stampBeforeGap: {
    key: 'mark the database as it was before what it lacks',
    label: 'Stamp the revision before the missing revisions',
  },
  fillGap: { key: 'add what the database lacks', label: 'Apply the missing revisions' },
  stampOriginal: { key: 'mark the database as it was', label: 'Stamp the original revision again' },
  stampHead: { key: 'mark the database', label: 'Stamp the newest revision' },
  upgrade: { key: 'migrate the database', label: 'Migrate the database' },
};

type RunAlembic = (step: { key: string; label: string }, ...args: readonly string[]) => Promise<unknown>;

export interface SchemaMigration {
  readonly hop: Hop;
  readonly published: readonly string[];
  /** The history of the database before the stop. */
  readonly had: readonly string[];
}

/**
 * A `MigrationMethod` as journals store it: null for a plain upgrade, the name of a dump, or a gap. A gap without
 * `current` counts from the revision that the database had before the stop.
 */
type StoredMethod = null | string | (Gap & { readonly current?: string });

/**
 * Returns the history of the database. Permanent error if the next release cannot migrate it. `willDowngrade`: a person
 * will still downgrade it, as `REQUIRED_DOWNGRADES` says.
 */
export async function assertMigratable(
  ctx: Ctx,
  scope: StepScope,
  { hop, published, willDowngrade }: Omit<SchemaMigration, 'had'> & { readonly willDowngrade: boolean },
): Promise<readonly string[]> {
  const index = { published, shippedBy: packageReader(ctx, scope, 'manager') };
  const current = await readCurrentRevision(ctx, scope);
  const revision = willDowngrade ? await revisionAfterDowngrade(hop, current, index) : current;
  const method = await migrationMethodFor(hop, revision, index);
  if (method.kind === 'none')
    throw new PermanentError(joinClauses(`${hop.to} was not installed`, whyNotMigratable(hop, method)));
  return historyAt(current, (await index.shippedBy(hop.from)).revisions);
}

/** Fails before anything is migrated if the missing revisions cannot be applied. */
export async function migrate(
  ctx: Ctx,
  migration: SchemaMigration,
  pauses: readonly string[] = [],
): Promise<void> {
  const { to } = migration.hop;
  const label = `Find the revisions of ${to} that Alembic would skip`;
  const method = await ctx.step(`${to}: see what the database lacks`, { ...LONG_READ, label }, (scope) =>
    chooseMethod(ctx, migration, scope),
  );
  const { host } = managerOf(ctx);
  const alembic: RunAlembic = ({ key, label }, ...args) =>
    runLong(ctx, `${to}: ${key}`, { label: `${to}: ${label}`, host, argv: asManager(ctx, 'alembic', args) });
  if (method === null) return upgradeToHead(alembic, undefined, pauses);
  if (typeof method === 'object')
    return upgradeToHead(alembic, { current: migration.had[0]!, ...method }, pauses);
  const applyMissing = asManager(ctx, 'backend.ai', ['mgr', 'schema', 'apply-missing-revisions', method]);
  await runLong(ctx, `${to}: migrate the database`, { host, argv: applyMissing });
  // That command also applies all later revisions, but leaves several version marks, which Alembic rejects.
  await alembic(STEPS.stampHead, 'stamp', '--purge', 'head');
}

/** Applies the revisions of `gap`, which Alembic would skip, and then all after the `current` one. See `pausesAmong`. */
export async function upgradeToHead(
  alembic: RunAlembic,
  gap: (Gap & { readonly current: string }) | undefined,
  pauses: readonly string[] = [],
): Promise<void> {
  if (gap !== undefined) {
    await alembic(STEPS.stampBeforeGap, 'stamp', '--purge', gap.after);
    await alembic(STEPS.fillGap, 'upgrade', gap.last);
    await alembic(STEPS.stampOriginal, 'stamp', '--purge', gap.current);
  }
  for (const id of pauses)
    await alembic({ key: `migrate up to ${id}`, label: `Migrate the database up to ${id}` }, 'upgrade', id);
  await alembic(STEPS.upgrade, 'upgrade', 'head');
}

/** Asks the database again, because the manual steps may have changed it. */
async function chooseMethod(ctx: Ctx, migration: SchemaMigration, scope: StepScope): Promise<StoredMethod> {
  const { hop, published } = migration;
  const shippedBy = packageReader(ctx, scope, 'manager');
  const refuse = async (why: string) =>
    notMigratableError(ctx, migration, {
      why,
      old: await shippedBy(hop.from),
      next: await shippedBy(hop.to),
    });
  const current = await askCurrentRevision(ctx, scope);
  if (!current.ok)
    throw /can't locate revision/i.test(current.why)
      ? await refuse(current.why)
      : unreadableError(ctx, current.why);
  const method = await migrationMethodFor(hop, current.value, { published, shippedBy });
  if (method.kind === 'none') throw await refuse(whyNotMigratable(hop, method));
  if (method.kind === 'gap') return { ...method.gap, current: current.value };
  return method.kind === 'dump' ? method.dump : null;
}

/**
 * The error for a database that cannot be migrated. The plan finds this before the stop, unless the database has
 * changed since. It names the downgrade to the last common revision, which only the old release can do, and says that
 * this destroys data.
 */
function notMigratableError(
  ctx: Ctx,
  { hop: { from, to }, had }: SchemaMigration,
  {
    why,
    old,
    next,
  }: { readonly why: string; readonly old: ShippedMigrations; readonly next: ShippedMigrations },
): PermanentError {
  const { host, environment } = managerOf(ctx);
  const history = historyAt(had[0]!, old.revisions);
  const fork = forkOf(history, historyAt(headsOf(next.revisions)[0]!, next.revisions));
  const what = joinClauses(
    `the database cannot be migrated to ${to} and has not been changed`,
    why,
    `To go back to ${from}, follow the recovery file in the handback folder of the state directory`,
  );
  if (fork === undefined) return new PermanentError(what);
  const kept = historyAt(fork, old.revisions);
  const lost = history.filter((id) => !kept.includes(id)).map((id) => describeRevision(id, old));
  const install = (release: string) =>
    asOwner(ctx, [`${environment}/bin/pip`, 'install', `backend.ai-manager==${release}`]);
  const downgradeCommands = [install(from), asManager(ctx, 'alembic', ['downgrade', fork]), install(to)]
    .map(asTyped)
    .join(' && ');
  return new PermanentError(
    `${what}. Alternatively, you can downgrade the database to the last revision that both releases share, but this DESTROYS DATA. It reverts ${formatCount(lost.length, 'revision')} (${formatList(lost, 20)}), and permanently deletes everything in the tables and columns that they added. Do this only if you do not need that data and have made sure that the backup can be restored. Resume the run afterwards. To downgrade, run this on ${host}: ${downgradeCommands}`,
  );
}

function describeRevision(id: string, { revisions }: ShippedMigrations): string {
  const title = revisions.find((revision) => revision.id === id)?.title;
  return title === undefined ? id : `${id}: ${title}`;
}
