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
import {
  forkOf,
  type Gap,
  gapOf,
  historyOf,
  isRightDump,
  likelyDumps,
  missingOf,
  revisionsOf,
} from '../database.ts';
import type { Hop } from '../upgrade-path.ts';
import {
  asManager,
  asOwner,
  type Ctx,
  formatFailure,
  managerOf,
  outputOf,
  runLong,
  runShort,
} from './ask-backend-ai.ts';
import { LONG_READ } from './inspect-backend-ai.ts';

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
  /** The history that the old release has applied. */
  readonly had: readonly string[];
}

export const UP_TO_NOW = ['history', '--rev-range', ':current'];

/** The history of the database, newest first, as known to the installed release. */
export async function readHistory(ctx: Ctx, scope: StepScope): Promise<readonly string[]> {
  const argv = asManager(ctx, 'alembic', UP_TO_NOW);
  return revisionsOf(await outputOf(ctx, { host: managerOf(ctx).host, argv, scope }));
}

type MigrationPlan =
  /** Nothing is missing. */
  | { readonly kind: 'upgrade' }
  /** Backend.AI ships dumps of earlier histories. This one fits the database, so `apply-missing-revisions` can use it. */
  | { readonly kind: 'apply-missing'; readonly dump: string }
  /** No dump fits, but the missing revisions are consecutive, so Alembic can apply them first. */
  | { readonly kind: 'fill-gap'; readonly gap: Gap };

/** The form in which journals store a `MigrationPlan`. */
type StoredPlan = string | Gap | null;

function toMigrationPlan(stored: StoredPlan): MigrationPlan {
  if (stored === null) return { kind: 'upgrade' };
  return typeof stored === 'string'
    ? { kind: 'apply-missing', dump: stored }
    : { kind: 'fill-gap', gap: stored };
}

/** Fails before anything is migrated if the missing revisions cannot be applied. */
export async function migrate(ctx: Ctx, migration: SchemaMigration): Promise<void> {
  const { to } = migration.hop;
  const label = `Find the revisions of ${to} that Alembic would skip`;
  const stored = await ctx.step(`${to}: see what the database lacks`, { ...LONG_READ, label }, (scope) =>
    planMigration(ctx, migration, scope),
  );
  const { host } = managerOf(ctx);
  const alembic: RunAlembic = ({ key, label }, ...args) =>
    runLong(ctx, `${to}: ${key}`, { label: `${to}: ${label}`, host, argv: asManager(ctx, 'alembic', args) });
  const plan = toMigrationPlan(stored);
  if (plan.kind === 'upgrade') return upgradeToHead(alembic, undefined);
  if (plan.kind === 'fill-gap') return upgradeToHead(alembic, { ...plan.gap, current: migration.had[0]! });
  await runLong(ctx, `${to}: migrate the database`, { host, argv: applyMissingCommand(ctx, plan.dump) });
  // That command also applies all later revisions, but leaves several version marks, which Alembic rejects.
  await alembic(STEPS.stampHead, 'stamp', '--purge', 'head');
}

/** Applies the revisions of `gap`, which Alembic would skip, and then all after the `current` one. */
export async function upgradeToHead(
  alembic: RunAlembic,
  gap: (Gap & { readonly current: string }) | undefined,
): Promise<void> {
  if (gap !== undefined) {
    await alembic(STEPS.stampBeforeGap, 'stamp', '--purge', gap.after);
    await alembic(STEPS.fillGap, 'upgrade', gap.last);
    await alembic(STEPS.stampOriginal, 'stamp', '--purge', gap.current);
  }
  await alembic(STEPS.upgrade, 'upgrade', 'head');
}

async function planMigration(ctx: Ctx, migration: SchemaMigration, scope: StepScope): Promise<StoredPlan> {
  const { hop, published, had } = migration;
  const { host } = managerOf(ctx);
  const current = await runShort(ctx, { host, argv: asManager(ctx, 'alembic', UP_TO_NOW), scope });
  if (current.exit !== 0) {
    const why = formatFailure(current);
    if (/can't locate revision/i.test(why)) throw await notMigratableError(ctx, migration, { scope, why });
    throw new PermanentError(joinClauses('the current revision of the database cannot be read', why));
  }
  const history = historyOf(current.stdout);
  const missing = missingOf(
    had,
    history.map(({ id }) => id),
  );
  if (missing.length === 0) return null;
  let whyNoDumpFits = 'its dry run lists different revisions';
  for (const dump of likelyDumps(hop.from, published)) {
    const listed = await runShort(ctx, {
      host,
      argv: [...applyMissingCommand(ctx, dump), '--dry-run'],
      scope,
    });
    if (listed.exit !== 0) whyNoDumpFits = formatFailure(listed);
    else if (isRightDump(revisionsOf(listed.stdout + listed.stderr), { had, missing })) return dump;
  }
  const gap = gapOf(missing, history);
  if (gap !== undefined) return gap;
  const lacks = `Alembic would skip ${formatCount(missing.length, 'revision')} (${formatList(missing, 3)})`;
  const why = `${lacks}, and apply-missing-revisions cannot fill the gap: ${whyNoDumpFits}`;
  throw await notMigratableError(ctx, migration, { scope, why });
}

/**
 * The error for a database that cannot be migrated. The preview finds this before the stop, unless the database has
 * changed since. It names the downgrade to the last common revision, which only the old release can do, and says that
 * this destroys data.
 */
async function notMigratableError(
  ctx: Ctx,
  { hop: { from, to }, had }: SchemaMigration,
  { scope, why }: { readonly scope: StepScope; readonly why: string },
): Promise<PermanentError> {
  const { host, environment } = managerOf(ctx);
  const history = await outputOf(ctx, { host, argv: asManager(ctx, 'alembic', ['history']), scope });
  const fork = forkOf(had, revisionsOf(history));
  const what = joinClauses(
    `the database cannot be migrated to ${to} and has not been changed`,
    why,
    `To go back to ${from}, follow the recovery file in the handback folder of the state directory`,
  );
  if (fork === undefined) return new PermanentError(what);
  const lost = had.slice(0, had.indexOf(fork)).map((id) => describeRevision(id, history));
  const install = (release: string) =>
    asOwner(ctx, [`${environment}/bin/pip`, 'install', `backend.ai-manager==${release}`]);
  const downgradeCommands = [install(from), asManager(ctx, 'alembic', ['downgrade', fork]), install(to)]
    .map(asTyped)
    .join(' && ');
  return new PermanentError(
    `${what}. Alternatively, you can downgrade the database to the last revision that both releases share, but this DESTROYS DATA. It reverts ${formatCount(lost.length, 'revision')} (${formatList(lost, 20)}), and permanently deletes everything in the tables and columns that they added. Do this only if you do not need that data and have made sure that the backup can be restored. Resume the run afterwards. To downgrade, run this on ${host}: ${downgradeCommands}`,
  );
}

/** The description of a revision, if the installed release knows it. */
function describeRevision(id: string, history: string): string {
  const subject = new RegExp(`-> ${id}\\b[^,\\n]*, (.+)$`, 'm').exec(history)?.[1];
  return subject === undefined ? id : `${id}: ${subject}`;
}

function applyMissingCommand(ctx: Ctx, dump: string): readonly string[] {
  return asManager(ctx, 'backend.ai', ['mgr', 'schema', 'apply-missing-revisions', dump]);
}
