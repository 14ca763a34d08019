/**
 * Carries out a plan, and makes a new plan whenever the current plan becomes invalid, until the run is done or stopped.
 */

import { joinClauses } from '../../../common/text/sentence.ts';
import { tryStep } from '../../../core/steps/try-step.ts';
import type { Baseline } from '../../hypervisors/harm/cloud-health/health-check.ts';
import { endReservation } from '../../hypervisors/machine/compute-service/steps/reserve.ts';
import type { DefragmentContext } from './defragment-options.ts';
import { type ExecutePlanInput, executePlan, type PlanStatus } from './execute-plan.ts';
import type { NightResult } from './night-result.ts';
import { type NightPlan, planAgain } from './plan-defragmentation.ts';

/** For the summary of the night. It is empty unless the run stopped early, and `red` marks a failed health check. */
export interface StopReason {
  readonly stopped?: string;
  readonly red?: true;
}

/**
 * Plans can become outdated, and Nova can refuse migrations. The run stops if this many plans in a row move no server.
 */
const MAX_FUTILE_PLANS = 6;

/** Records the outcome of each server and hypervisor in `night`. Throws when the run is cancelled. */
export async function executeAndReplan(
  ctx: DefragmentContext,
  first: NightPlan,
  { night, baseline }: { readonly night: NightResult; readonly baseline: Baseline },
): Promise<StopReason> {
  let plan = first;
  night.avoided = plan.avoided;
  /** Consecutive plans by which no server has moved. */
  let futilePlans = 0;
  for (let round = 1; ; round += 1) {
    const movedBefore = night.moved;
    const status = await executeAndCheck(ctx, { plan, round, night, baseline });
    if (status.kind === 'on-plan') return {};
    if (status.kind === 'stopped')
      return status.isUnhealthy ? { stopped: status.why, red: true } : { stopped: status.why };
    futilePlans = night.moved > movedBefore ? 0 : futilePlans + 1;
    if (futilePlans === MAX_FUTILE_PLANS)
      return {
        stopped: joinClauses(
          `no server could be moved with ${MAX_FUTILE_PLANS} consecutive plans`,
          status.why,
        ),
      };
    ctx.log.info('making a new plan for the remaining migrations', { why: status.why });
    const again = await tryStep(() =>
      planAgain(ctx, {
        round: round + 1,
        before: first,
        movesLeft: Math.max(0, ctx.options.maxMoves - night.asked),
        abandoned: [...night.abandoned.keys()],
        stay: night.reasonsToStay(),
      }),
    );
    if (!again.ok)
      return { stopped: joinClauses('the remaining migrations could not be planned', again.error.message) };
    plan = again.value;
    night.avoided = plan.avoided;
    await releaseUnneeded(ctx, { night, plan, why: status.why });
    if (plan.stopped !== null) return { stopped: plan.stopped };
    if (plan.plan.moves === 0) return {};
  }
}

async function executeAndCheck(ctx: DefragmentContext, input: ExecutePlanInput): Promise<PlanStatus> {
  const status = await executePlan(ctx, input);
  if (status.kind !== 'on-plan') return status;
  const lateArrival = await findLateArrival(ctx, input);
  return lateArrival === null ? status : { kind: 'replan', why: lateArrival };
}

/** A server that arrived just before its hypervisor was disabled, as a reason to plan again; null if there is none. */
async function findLateArrival(
  ctx: DefragmentContext,
  { plan, round, night }: ExecutePlanInput,
): Promise<string | null> {
  if (plan.plan.moves === 0) return null;
  const label = 'Check for servers that arrived during the run';
  const found = await tryStep(() =>
    ctx.step(`look after plan ${round}`, { effect: 'read', label }, async () => {
      const { servers } = await ctx.cloud.trackedFleet();
      const late = servers.find(
        (one) => night.disabled.has(one.hypervisor) && night.blocksEmptying(ctx, one),
      );
      return late === undefined ? null : `${late.name} arrived on ${late.hypervisor} before it was disabled`;
    }),
  );
  return found.ok ? found.value : null;
}

/** Immediately re-enables hypervisors that the new plan no longer empties. */
async function releaseUnneeded(
  ctx: DefragmentContext,
  { night, plan, why }: { night: NightResult; plan: NightPlan; why: string },
): Promise<void> {
  const wanted = new Set([...plan.plan.emptied, ...plan.emptyNow]);
  for (const name of [...night.disabled].filter((each) => !wanted.has(each))) {
    const ended = await endReservation(ctx, name, { run: ctx.runId, moved: night.movedOff(name) });
    night.recordRelease(ctx, name, { ended, why });
  }
}
