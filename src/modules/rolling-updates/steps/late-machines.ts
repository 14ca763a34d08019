/**
 * Tracks late machines, which have been offered packages but have not installed them. The run continues without them.
 * Their packages may be installed at any time, so they stay guarded until a run sees that the installation has
 * finished.
 */

import { PermanentError } from '../../../common/errors.ts';
import { reasonsByName } from '../../../common/text/reasons-by-name.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../core/context.ts';
import { LATE_MACHINES, type LateMachine } from '../offers.ts';
import { END_GUARD_COMMAND } from '../restart-guard.ts';
import type { RollSettings } from '../roll-options.ts';
import { listClusterMembers } from '../rolling.ts';
import { endGuard, guardLateMachine, LATE_GUARD_DAYS, lateHandback } from './guard-services.ts';
import { whyNoPackages } from './inspect-packages.ts';
import { waitForPackages } from './offer-packages.ts';

type Ctx = Context<RollSettings>;

export type Lateness = {
  readonly late: readonly LateMachine[];
  /** Machines that were late, and have their packages now. */
  readonly caughtUp: readonly string[];
};

export async function inspectLateMachines(ctx: Ctx, scope: StepScope): Promise<Lateness> {
  const rows = await scope.table(LATE_MACHINES).all();
  const late: LateMachine[] = [];
  const caughtUp: string[] = [];
  for (const name of listClusterMembers(ctx.options.clusters)) {
    const row = rows.get(name);
    if (row === undefined) continue;
    const why = await whyNoPackages(ctx, { name, snapshot: row.snapshot }, scope);
    if (why === undefined) caughtUp.push(name);
    else late.push({ name, why, overdue: scope.now() >= new Date(row.due) });
  }
  return { late, caughtUp };
}

/** Guards the late machines, and ends the guards of those that have caught up. Throws a permanent error if one stays unguarded. */
export async function updateGuards(ctx: Ctx, key: string, { late, caughtUp }: Lateness): Promise<void> {
  if (late.length + caughtUp.length === 0) return;
  const label = 'Update the restart guards of late machines';
  await ctx.step(key, { effect: 'idempotent', label }, async (scope) => {
    for (const { name } of late) await assertGuarded(ctx, name, scope);
    for (const name of caughtUp) {
      const why = await endGuard(ctx, name, scope);
      if (why !== undefined)
        throw new Error(joinClauses(`the restart guard on ${name} could not be removed`, why));
      scope.table(LATE_MACHINES).delete(name);
      await ctx.handback.clear(lateHandback(name), { writtenBy: 'any run' });
    }
  });
}

async function assertGuarded(ctx: Ctx, name: string, scope: StepScope): Promise<void> {
  const why = await guardLateMachine(ctx, name, scope);
  if (why === undefined) return;
  throw new PermanentError(
    joinClauses(
      `the update was stopped, because ${name} has not installed its new packages yet, and they could restart its services at any time. The restart guard could not be set there`,
      why,
      'When the packages are installed, start a new run to continue',
    ),
  );
}

/** Waits until a late machine has caught up, or all are overdue. */
export async function awaitLateMachines(ctx: Ctx, key: string): Promise<void> {
  const label = 'Wait for late machines to install their packages';
  await ctx.waitUntil(key, { ...waitForPackages(ctx.options), label }, async (scope) => {
    const { late, caughtUp } = await inspectLateMachines(ctx, scope);
    const isOver = caughtUp.length > 0 || late.every(({ overdue }) => overdue);
    return isOver ? true : undefined;
  });
}

/** Throws a permanent error if a machine is overdue, so that operators are notified. */
export function assertNoneOverdue(late: readonly LateMachine[]): void {
  const overdue = late.filter((one) => one.overdue);
  if (overdue.length === 0) return;
  throw new PermanentError(
    `${reasonsByName((names) => `the packages were not installed in time on ${names}`, overdue)}. Fix the package installation there, then start a new run. Until then, for up to ${LATE_GUARD_DAYS} days, the clustered services there cannot be stopped or restarted. To allow restarts sooner, run \`${END_GUARD_COMMAND}\` on the machine`,
  );
}
