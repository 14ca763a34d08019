/** The step that live-migrates one server off a hypervisor, and records which targets it has reached or failed to reach. */

import { DAY_MS } from '../../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { Migration } from '../../../../openstack/fleet/cloud.ts';
import { isMigrationBroken } from '../../../harm/breakers/steps/stopped-kernels.ts';
import { findServiceOutage } from '../../failed-migrations/failed-departures.ts';
import {
  endBrokenMigration,
  stopIfMigrationIsBroken,
} from '../../failed-migrations/steps/broken-migration.ts';
import { type GuestMove, logArrival, type MigrationOutcome, timeLimitMs } from '../../steps/guest.ts';
import { moveDetails, moveStep, recordMove } from '../../steps/record-move.ts';
import { hasFailedAfterStart, isRefusal } from '../../targets/failing-targets.ts';
import { confirmHostType } from '../../targets/steps/confirm-host-types.ts';
import { recordArrival, recordFailedArrivals } from '../../targets/steps/record-arrivals.ts';
import { ABORT_MS } from './abort-migration.ts';
import { LiveMigration } from './follow-live-migration.ts';
import { MigrationAttempts } from './migration-attempts.ts';
import { readMigrationsOfDrain, verifyMove } from './move-status.ts';

/** Two attempts have three phases each (`queued`, `pending`, `running`). The phases `forced` and `post-copy` may follow. */
const MAX_PHASES = 8;
/** Timers cannot be set for much longer. */
const LONGEST_STEP_MS = 24 * DAY_MS;

/**
 * Moves a running server. Joins a migration that is already under way, including one started by an earlier worker of
 * this run. Aborts it after the last escalation, or when the run is cancelled or halted. Permanent error when the
 * server stays, unless its only target refused it. A server deleted or stopped in the meantime counts as moved.
 */
export async function liveMigrate(ctx: Context<unknown>, move: GuestMove): Promise<MigrationOutcome> {
  const migrated = await tryStep(() => migrationStep(ctx, move));
  if (migrated.ok) return migrated.value;
  await recordFailure(ctx, move);
  throw migrated.error;
}

/** This takes a step of its own, because a step that fails writes to no table. */
async function recordFailure(ctx: Context<unknown>, move: GuestMove): Promise<void> {
  const label = `Record the failed migration of ${move.guest.name}`;
  await tryStep(() =>
    ctx.step(`record targets after ${move.key}`, { effect: 'read', label }, async (scope) => {
      const migrations = await readMigrationsOfDrain(ctx, move.guest);
      const outage = findServiceOutage(await ctx.cloud.whyMigrationFailed(move.guest.id));
      if (outage === undefined && !(await isMigrationBroken(scope)))
        await recordFailedArrivals(ctx, { guest: move.guest, migrations, arrivedOn: undefined }, scope);
      if (outage === undefined && migrations.length > 0 && migrations.every(isRefusal))
        await confirmHostType(ctx, scope, move);
      if (migrations.length === 0) return;
      const failedTo = outage ? undefined : migrations.filter(hasFailedAfterStart).map(({ to }) => to);
      await recordMove(ctx, scope, move, { how: 'failed', failedTo });
      if (failedTo?.length) await stopIfMigrationIsBroken(ctx, scope);
    }),
  );
}

function migrationStep(ctx: Context<unknown>, move: GuestMove): Promise<MigrationOutcome> {
  const { guest } = move;
  const phaseMs = Math.max(timeLimitMs(guest, move.settings), move.settings.migrateAtMostSeconds * 1000);
  const longestMs = Math.min(MAX_PHASES * (phaseMs + (guest.queuedMs ?? 0)) + ABORT_MS, LONGEST_STEP_MS);
  return moveStep<MigrationOutcome>(
    ctx,
    move,
    {
      effect: 'verify',
      disruptive: true,
      inputs: { newest: guest.newest },
      timeoutMs: longestMs + 2 * ABORT_MS,
      verify: () => verifyMove(ctx, move),
    },
    async (scope) => {
      const attempts = await MigrationAttempts.read(ctx, move, scope);
      const ended = await new LiveMigration(ctx, move, { scope, attempts }).run(longestMs);
      await recordAttempts(ctx, scope, move, { failed: attempts.ended, ended });
      return ended;
    },
  );
}

async function recordAttempts(
  ctx: Context<unknown>,
  scope: StepScope,
  move: GuestMove,
  { failed, ended }: { readonly failed: readonly Migration[]; readonly ended: MigrationOutcome },
): Promise<void> {
  const { guest } = move;
  await recordFailedArrivals(
    ctx,
    { guest, migrations: failed, arrivedOn: ended.how === 'moved' ? ended.to : undefined },
    scope,
  );
  if (ended.how === 'refused') await confirmHostType(ctx, scope, move);
  scope.describe({ ...moveDetails(move), attempts: failed.map(({ to, status }) => ({ to, status })) });
  if (ended.how === 'moved') {
    recordArrival(scope, ended.to);
    logArrival(scope, guest, ended.to);
    await endBrokenMigration(scope);
  } else if (ended.how === 'refused') scope.log.info(ended.why, { server: guest.name });
  else scope.skipped('why' in ended ? ended.why : `it was ${ended.how} in the meantime`);
}
