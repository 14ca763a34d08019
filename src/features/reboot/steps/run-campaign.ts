/** Executes a campaign's plan batch by batch, until it is done or something stops it. */

import { PermanentError } from '../../../common/errors.ts';
import { formatList } from '../../../common/format.ts';
import { whyOutside } from '../../../common/steps/maintenance-window.ts';
import { isCancelled, tryStep } from '../../../common/steps/try-step.ts';
import { rebootReason } from '../../hosts/disable-reason.ts';
import { whyNoMoreDrains } from '../failed-drains.ts';
import { type Baseline, NOTHING_WRONG } from '../health-gate.ts';
import { batchesOf } from '../parallel-batches.ts';
import { type CampaignResult, describeNight, nightMail, type RebootOutcome } from '../reboot-report.ts';
import { takeBaseline, whyUnhealthy } from './await-health.ts';
import { type Campaign, childFor, ruleOf } from './campaign-options.ts';
import type { CampaignPlan } from './plan-campaign.ts';
import { updateBreakers } from './update-breakers.ts';

type CampaignStop = Pick<CampaignResult, 'stopped' | 'broken' | 'red' | 'cancelled'>;

/**
 * Each hypervisor gets its own run. Reports and mails the result. Throws when a hypervisor was left disabled for a
 * person, and when the run was cancelled.
 */
export async function runCampaign(ctx: Campaign, plan: CampaignPlan): Promise<void> {
  const outcomes: RebootOutcome[] = [];
  const report = (how: CampaignStop = {}): CampaignResult => {
    const night = { plan, limit: ctx.options.limit, outcomes, at: ctx.now(), ...how };
    ctx.progress(outcomes.length, plan.order.length, 'hypervisors');
    ctx.report(describeNight(night));
    return night;
  };
  const { error, ...how } = await runBatches(ctx, plan, outcomes, report);

  const mail = nightMail(report(how));
  if (mail !== undefined && ctx.operators.length > 0)
    await ctx.mail('report', { to: ctx.operators, ...mail });
  if (error !== undefined) throw error;
  const failed = outcomes.filter(({ verdict }) => verdict === 'failed').map(({ name }) => name);
  if (failed.length > 0) throw new PermanentError(`left disabled for a person: ${failed.join(', ')}`);
}

/** Runs the batches until something stops the campaign. Returns what did, with the error if the run was cancelled. */
async function runBatches(
  ctx: Campaign,
  plan: CampaignPlan,
  outcomes: RebootOutcome[],
  report: () => void,
): Promise<CampaignStop & { readonly error?: Error }> {
  try {
    // Stores the breakers opened by past failures, so that people can see them.
    if (plan.stopped !== null) {
      await updateBreakers(ctx, 'breakers', { rule: ruleOf(ctx) });
      return { stopped: plan.stopped };
    }
    const baseline = await tryStep(async () =>
      plan.order.length === 0 ? NOTHING_WRONG : takeBaseline(ctx, 'baseline'),
    );
    if (!baseline.ok) return { stopped: `nothing started: ${baseline.error.message}`, red: true };
    for (const batch of batchesOf(plan.order, ctx.options.parallelEmpty)) {
      const needMs = Math.max(...batch.map(({ needSeconds }) => needSeconds)) * 1000;
      const first = batch[0]?.name ?? '';
      const stopped =
        whyNoMoreDrains({ outcomes, order: plan.order }, ctx.options.maxGivenBack) ??
        (await whyOutside(ctx, `window before ${first}`, needMs));
      if (stopped !== null) return { stopped };
      const { red, waited } = await checkGates(ctx, batch, baseline.value);
      if (red !== null) return { stopped: red, red: true };
      const late = waited ? await whyOutside(ctx, `window before ${first}, after its gate`, needMs) : null;
      if (late !== null) return { stopped: late };
      const broken = await runBatch(ctx, { plan, batch, outcomes, report });
      if (broken !== null) return { stopped: `nothing was rebooted after ${outcomes.at(-1)?.name}`, broken };
    }
    // Last, because each wait takes capacity away from the others.
    for (const { name, run } of plan.waits)
      if (run === undefined) await ctx.start(...childFor(ctx, name, { wait: true }));
    return {};
  } catch (error) {
    if (isCancelled(error)) return { stopped: error.message, cancelled: true, error };
    throw error;
  }
}

/** Checks the health gate for each hypervisor of a batch. Returns the first that stays red, and whether the run waited. */
async function checkGates(ctx: Campaign, batch: CampaignPlan['order'], baseline: Baseline) {
  let waited = false;
  for (const { name } of batch) {
    const gate = await whyUnhealthy(ctx, name, baseline);
    waited ||= gate.waited;
    if (gate.red !== null) return gate;
  }
  return { red: null, waited };
}

/** Runs a batch in parallel and waits for all of it. Returns why nothing more is started, or null. */
async function runBatch(
  ctx: Campaign,
  {
    plan,
    batch,
    outcomes,
    report,
  }: { plan: CampaignPlan; batch: CampaignPlan['order']; outcomes: RebootOutcome[]; report: () => void },
): Promise<string | null> {
  const soon = stillToDrain(plan, outcomes, batch);
  const ended = await Promise.allSettled(batch.map(({ name }) => runHypervisor(ctx, name, soon)));
  let broken: string | null = null;
  for (const one of ended) {
    if (one.status === 'rejected') continue;
    const { name, verdict, why } = one.value;
    outcomes.push(one.value);
    ctx.note({ subject: `hypervisor ${name}`, verdict: verdict === 'failed' ? 'needs you' : verdict, why });
    if (verdict === 'failed')
      broken = await updateBreakers(ctx, `breakers after ${name}`, breakerInput(ctx, outcomes));
  }
  report();
  const crashed = ended.find((one) => one.status === 'rejected');
  if (crashed !== undefined) throw crashed.reason as Error;
  const finished = ended.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  for (const { name, cancelled, verdict } of finished)
    if (cancelled || verdict === 'given back') await continueUnlessCancelled(ctx, name);
  return broken;
}

async function runHypervisor(ctx: Campaign, name: string, soon: readonly string[]): Promise<RebootOutcome> {
  const { id, state, result, notes, error = state } = await ctx.call(...childFor(ctx, name, { soon }));
  if (state === 'succeeded') return { ...(result as Omit<RebootOutcome, 'run'>), run: id };
  const note = notes.find(({ subject }) => subject === `hypervisor ${name}`);
  const why = note?.why ?? error;
  const isLeft = state !== 'cancelled' || (note === undefined && (await isLeftDisabled(ctx, name, id)));
  if (isLeft) return { name, verdict: 'failed', why, run: id };
  const verdict = note?.verdict === 'needs you' ? 'failed' : 'given back';
  return { name, verdict, why, run: id, cancelled: true };
}

/** Whether a run has left the hypervisor disabled: a killed run cleans up nothing and reports nothing. */
async function isLeftDisabled(ctx: Campaign, name: string, run: string): Promise<boolean> {
  const looked = await tryStep(() =>
    ctx.step(`look at ${name} after its run`, { effect: 'read' }, async () => {
      const { disabled } = await ctx.cloud.service(name);
      return disabled === rebootReason(run);
    }),
  );
  return !looked.ok || looked.value;
}

/** Ends the run if it was cancelled itself. If only a child run was cancelled, the campaign continues. */
async function continueUnlessCancelled(ctx: Campaign, name: string): Promise<void> {
  await ctx.step(`go on after ${name}`, { effect: 'idempotent', disruptive: true }, async () => {});
}

/** Hypervisors still to be drained after this batch. Guests that are sent there would move twice. */
function stillToDrain(
  plan: CampaignPlan,
  outcomes: readonly RebootOutcome[],
  batch: CampaignPlan['order'],
): string[] {
  const over = new Set([...outcomes, ...batch].map(({ name }) => name));
  return plan.order.map(({ name }) => name).filter((name) => !over.has(name));
}

/** What may open a breaker now: past failures by the rule, or tonight's failures. */
function breakerInput(ctx: Campaign, outcomes: readonly RebootOutcome[]) {
  const failed = outcomes.filter(({ verdict }) => verdict === 'failed').map(({ name }) => name);
  const { maxFailed } = ctx.options;
  const many = `${formatList(failed)} ${failed.length === 1 ? 'was' : 'were'} left disabled, and maxFailed=${maxFailed}`;
  return { rule: ruleOf(ctx), tonight: failed.length > maxFailed ? many : undefined };
}
