/**
 * The job that empties hypervisors: plans, asks for approval, notifies owners, moves servers, reserves and reports.
 */

import { PermanentError } from '../../../common/errors.ts';
import { formatCount, formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { Answered } from '../../../core/engine/job.ts';
import { isCancelled, tryStep } from '../../../core/steps/try-step.ts';
import { type Baseline, NOTHING_WRONG } from '../../hypervisors/harm/cloud-health/health-check.ts';
import { takeBaseline } from '../../hypervisors/harm/cloud-health/steps/await-health.ts';
import {
  assertNoneLost,
  reviewEarlierMoves,
  reviewServers,
} from '../../hypervisors/harm/steps/review-servers.ts';
import { announceMoves } from '../../hypervisors/reboot/steps/tell-owners/notify-of-plan.ts';
import { describeArrivals } from '../arrivals.ts';
import {
  describeEmptied,
  describeRefusedPlan,
  type EmptiedNight,
  emptiedMail,
} from '../defragment-report.ts';
import type { DefragmentContext } from './defragment-options.ts';
import { executeAndReplan, type StopReason } from './execute-and-replan.ts';

import { NightResult } from './night-result.ts';
import { type NightPlan, planNight } from './plan-defragmentation.ts';
import { recordDefragmentation } from './record-defragmentation.ts';
import { reserveEmptied } from './reserve-emptied.ts';

const FLEET_LEASE = ['fleet', 'migrating servers to empty hypervisors'] as const;

/** Throws when the run was cancelled, and when a hypervisor was left disabled for a person. */
export async function defragment(ctx: DefragmentContext): Promise<void> {
  await ctx.lease(...FLEET_LEASE);
  await reviewEarlierMoves(ctx);
  const plan = await planNight(ctx);
  if (!ctx.acting || plan.stopped !== null || !changesAnything(plan)) return;
  const refusal = await askForApproval(ctx, plan);
  if (refusal !== undefined) return ctx.report(describeRefusedPlan(plan, refusal));
  const moving = new Set(plan.plan.waves.flat().map(({ server }) => server));
  if (moving.size > 0) await announceMoves(ctx, ({ id }) => moving.has(id));
  await executeNight(ctx, plan);
}

function changesAnything({ plan, aim, emptyNow }: NightPlan): boolean {
  // A plan that aims at particular hypervisors also reserves those of them that are already empty.
  const reservesEmptyHypervisors = aim.worth !== null && emptyNow.length > 0;
  return plan.moves > 0 || reservesEmptyHypervisors;
}

/** Returns the refusal, if there is one. Releases the fleet while waiting for approval. Moves are checked again before they start. */
async function askForApproval(
  ctx: DefragmentContext,
  { plan, emptying }: NightPlan,
): Promise<Answered | undefined> {
  const { approval } = ctx.options;
  if (approval === undefined || plan.moves === 0) return undefined;
  await ctx.release(FLEET_LEASE[0]);
  const decision = await ctx.approval('moves', {
    question: `Do you approve ${formatCount(plan.moves, 'live migration')} to empty ${formatList(
      emptying.map(({ name }) => name),
      12,
    )}?`,
    about: emptying.map(
      ({ name, servers, gib }) => `${name}: ${formatCount(servers, 'server')} to migrate, ${gib} GiB`,
    ),
    withinMs: approval.hours * HOUR_MS,
    otherwise: 'no',
  });
  if (decision.answer === 'no') return decision;
  await ctx.lease(...FLEET_LEASE);
  return undefined;
}

type NightEnd = StopReason & { readonly cancellation?: Error };

async function executeNight(ctx: DefragmentContext, plan: NightPlan): Promise<void> {
  const night = new NightResult();
  const { cancellation, ...stop } = await executeMoves(ctx, plan, night);
  const servers = await reviewServers(ctx);
  const { emptied, kept } = await reserveEmptied(ctx, plan, { night, cancelled: cancellation !== undefined });
  night.reportProgress(ctx);
  const { until } = plan;
  const ending = { ...stop, ...(cancellation !== undefined && { cancelled: true as const }) };
  const summary = night.summarize({
    planned: plan.plan.moves,
    emptied,
    kept,
    until,
    arrivals: describeArrivals(night.moves, plan.aim.pending),
    servers,
    ...ending,
  });
  await recordDefragmentation(ctx, emptied);
  await reportNight(ctx, summary);
  if (cancellation !== undefined) throw cancellation;
  if (summary.needAttention.length > 0)
    throw new PermanentError(
      `these hypervisors are still disabled and need attention: ${formatList(summary.needAttention.map(({ name }) => name))}`,
    );
  assertNoneLost(servers);
}

async function executeMoves(ctx: DefragmentContext, plan: NightPlan, night: NightResult): Promise<NightEnd> {
  try {
    const baseline = await tryStep<Baseline>(async () =>
      plan.plan.moves === 0 ? NOTHING_WRONG : takeBaseline(ctx, 'baseline'),
    );
    if (!baseline.ok)
      return { stopped: joinClauses('the initial health check failed', baseline.error.message), red: true };
    return await executeAndReplan(ctx, plan, { night, baseline: baseline.value });
  } catch (error) {
    if (isCancelled(error)) return { stopped: error.message, cancellation: error };
    throw error;
  }
}

async function reportNight(ctx: DefragmentContext, night: EmptiedNight): Promise<void> {
  ctx.report(describeEmptied(night));
  // With `patchWithin`, a scheduled campaign follows this run and sends the only mail of the night.
  const isRoutine =
    ctx.patchWithin !== undefined && ctx.trigger.kind === 'cron' && ctx.options.wanted === 'campaign';
  const mail = emptiedMail(ctx, night, { isRoutine });
  if (mail !== undefined && ctx.operators.length > 0) await ctx.mail('report', mail, 'Send the report');
}
