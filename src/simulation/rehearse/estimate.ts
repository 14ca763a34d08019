/**
 * Estimates a campaign without simulating its nights, with the same projection that forecasts real campaigns. A dry run
 * reads the simulated cloud for it, so the planner gets the same input as in a rehearsal. The projection includes an
 * adviser, which searches for settings that meet a deadline.
 */

import { z } from 'zod';
import { joinClauses } from '../../common/text/sentence.ts';
import { DAY_MS } from '../../common/time/duration.ts';
import { type Context, defineJob, type StepScope } from '../../core/context.ts';
import type { CronJob } from '../../core/engine/cron.ts';
import { dueInstants } from '../../core/engine/schedule.ts';
import { renderSections } from '../../core/reports/render-text.ts';
import { checkFleet } from '../../modules/hypervisors/campaign/planning/steps/check-fleet.ts';
import { computeForecast } from '../../modules/hypervisors/campaign/planning/steps/compute-forecast.ts';
import { readPlannerInput } from '../../modules/hypervisors/campaign/planning/steps/read-planner-input.ts';
import { CAMPAIGN_JOB } from '../../modules/hypervisors/names/jobs.ts';
import { configuredRules, readSiteRules } from '../../modules/hypervisors/options/site-rules.ts';
import { parseStopRules } from '../../modules/hypervisors/options/stop-rules.ts';
import { describeAdvice } from '../../modules/hypervisors/outlook/advice/describe-advice.ts';
import type { Suggestion } from '../../modules/hypervisors/outlook/advice/suggest-changes.ts';
import type { BlockedHypervisor } from '../../modules/hypervisors/outlook/forecast/campaign-backlog.ts';
import { HORIZON_DAYS } from '../../modules/hypervisors/outlook/forecast/scenario.ts';
import { estimateDrain } from '../../modules/hypervisors/planner/estimate-reboot.ts';
import { type RebootPlanInput } from '../../modules/hypervisors/planner/reboot-plan.ts';
import { findRoundStart } from '../../modules/hypervisors/tables/announced-rounds.ts';
import { openFleetSimulator } from '../cloud/simulator.ts';
import type { World } from '../cloud/world.ts';
import { openEnvironment } from './environment.ts';
import { USUAL_FAILED_REBOOTS } from './faults.ts';
import { nightsWithFailures } from './nights-with-failures.ts';
import { REHEARSED_PACE, type RehearsalOptions, type Workspace } from './rehearse.ts';
import { noonAfter } from './run-campaign.ts';
import { DEFRAGMENT_JOB, firstDeadline, type RehearsedSite, scheduleOf } from './site.ts';

export interface Estimate {
  /** Until the last hypervisor that is not `left` is back in service. */
  readonly nights: number;
  /** If reboots fail at the usual rate, nine campaigns in ten take no longer. */
  readonly nightsWithFailures: number;
  /** ISO 8601 in UTC; null if no hypervisor can be rebooted. */
  readonly finished: string | null;
  /** The hypervisors that the planner leaves out. They include those that wait for servers which cannot be moved. */
  readonly left: readonly BlockedHypervisor[];
}

interface Assessment {
  readonly estimate: Estimate;
  /** The adviser's answer. Without a deadline, it is asked how to finish as soon as possible. */
  readonly suggestion?: Suggestion;
  /** The verdict of a dry run, without the keys to set. It is empty unless a deadline would be missed. */
  readonly advice: readonly string[];
}

export interface Estimator {
  /**
   * If the site defragments, its first defragmentation is played, and stays in effect for all later estimates. Those of
   * further nights are not estimated.
   */
  estimate(site: RehearsedSite): Promise<Assessment>;
  close(): Promise<void>;
}

const ESTIMATE_JOB = 'estimate-campaign';
const TRIGGER = { kind: 'cli', by: 'rehearsal' } as const;

export async function openEstimator(
  { fleet, site: initialSite, from, seeds: [seed = 1] }: RehearsalOptions,
  { redis, stateDir, signal }: Workspace,
): Promise<Estimator> {
  const simulator = openFleetSimulator(fleet, { seed, at: from, pace: REHEARSED_PACE });
  const { world } = simulator;
  // Each call of `estimate` runs the job below, which takes its input from these variables and leaves its result there.
  let site = initialSite;
  let needs: RebootPlanInput['needs'] | undefined;
  let isDefragmented = false;
  let latestAssessment: Assessment | undefined;

  const job = defineJob({
    summary: 'Estimate a reboot campaign',
    options: z.strictObject({}),
    async run(ctx) {
      needs ??= await checkFleet(ctx, readSiteRules(ctx));
      const isFirstEstimate = latestAssessment === undefined;
      const input = {
        needs,
        world,
        from,
        campaign: scheduleOf(site, CAMPAIGN_JOB)!,
        isolated: fleet.isolatedAggregates,
        concurrency: site.concurrency,
        deadline: firstDeadline(site, from),
        wantsAdvice: isFirstEstimate,
      };
      await ctx.step('estimate', { effect: 'read', timeoutMs: DAY_MS }, async (scope) => {
        latestAssessment = await projectCampaign(ctx, scope, input);
      });
    },
  });
  const environment = await openEnvironment({
    jobs: new Map([
      ...initialSite.jobs,
      [ESTIMATE_JOB, { name: ESTIMATE_JOB, job, definition: ESTIMATE_JOB }],
    ]),
    simulator,
    redis,
    prefix: '{estimates}',
    stateDir,
    more: (name) => site.clientsOf(name === ESTIMATE_JOB ? CAMPAIGN_JOB : name),
  });
  const { engine, play } = environment;

  async function defragment(schedule: CronJob): Promise<void> {
    isDefragmented = true;
    const [start = from] = listStarts(schedule, from);
    await play({ upTo: start, ...(signal && { signal }) });
    const run = await engine.create({
      job: DEFRAGMENT_JOB,
      options: schedule.options,
      trigger: TRIGGER,
      acting: true,
    });
    await play({ run, upTo: noonAfter(start, schedule.zone), ...(signal && { signal }) });
  }

  return {
    async estimate(nextSite) {
      site = nextSite;
      const defragmentation = scheduleOf(site, DEFRAGMENT_JOB);
      if (defragmentation !== undefined && !isDefragmented) await defragment(defragmentation);
      const run = await engine.create({ job: ESTIMATE_JOB, options: {}, trigger: TRIGGER, acting: false });
      await play({ run, ...(signal && { signal }) });
      const { state, error } = (await engine.runs.get(run))!;
      if (state !== 'succeeded') throw new Error(joinClauses('the campaign could not be estimated', error));
      return latestAssessment!;
    },
    close: environment.close,
  };
}

interface ProjectionInput {
  readonly deadline: number | undefined;
  readonly wantsAdvice: boolean;
  readonly concurrency: number;
  readonly needs: RebootPlanInput['needs'];
  readonly world: World;
  /** The campaign starts with the first night after this time. */
  readonly from: number;
  readonly campaign: CronJob;
  /** The simulated Nova enforces these aggregates, whether or not the campaign knows them. */
  readonly isolated: readonly string[];
}

async function projectCampaign(
  ctx: Context<unknown>,
  scope: StepScope,
  input: ProjectionInput,
): Promise<Assessment> {
  const { needs, world, from, campaign, isolated, deadline, concurrency } = input;
  const siteRules = readSiteRules(ctx);
  const options = {
    ...siteRules,
    isolatedAggregates: [...new Set([...siteRules.isolatedAggregates, ...isolated])],
  };
  const planInput = await readPlannerInput(ctx, scope, { site: { ...ctx, options }, needs, deadline });
  const scheduled = listStarts(campaign, from);
  // The first run waits for the end of a defragmentation.
  const starts = scheduled.map((start) => Math.max(start, world.now));
  // Without a deadline, the adviser is given one that has passed before the first night. It cannot meet that, so it
  // suggests the fastest settings.
  const beforeFirstNight = noonAfter(scheduled[0] ?? from, campaign.zone) - DAY_MS;
  // The search for advice is made only for hypervisors with a due date.
  const dueNames = input.wantsAdvice ? Object.keys(needs) : [];
  const dueDates = Object.fromEntries(dueNames.map((name) => [name, deadline ?? beforeFirstNight]));
  const { customers, noticeHours } = options;
  const { maxFailed, chance } = parseStopRules(configuredRules(ctx), planInput.fleet.hypervisors.length);
  const notBefore = customers && findRoundStart(undefined, starts[0] ?? from, noticeHours);
  const forecast = await computeForecast(scope, options, {
    plannerInput: planInput,
    dueDates,
    runs: { starts, notBefore, cron: campaign.cron, concurrency, keepsCalendar: deadline === undefined },
    pace: simulatedPace(world, planInput),
  });
  const { ends, blocked } = forecast;
  // A night lasts from one noon to the next.
  const noons = [...new Set(scheduled.map((start) => noonAfter(start, campaign.zone)))];
  const nightOf = (end: number): number => noons.findLastIndex((noon) => noon - DAY_MS < end);
  const byNight = Map.groupBy(ends, nightOf);
  const lastEnd = ends.at(-1);
  const rebootsPerNight = Array.from(
    { length: lastEnd === undefined ? 0 : nightOf(lastEnd) + 1 },
    (_, night) => byNight.get(night)?.length ?? 0,
  );
  const estimate = {
    nights: rebootsPerNight.length,
    nightsWithFailures: nightsWithFailures(rebootsPerNight, {
      maxFailed,
      outweighingPasses: chance.outweighingPasses,
      failureRate: USUAL_FAILED_REBOOTS,
    }),
    finished: lastEnd === undefined ? null : new Date(lastEnd).toISOString(),
    left: blocked,
  };
  const sections =
    deadline === undefined
      ? []
      : describeAdvice(forecast, { dueDates, deadline, zone: campaign.zone }).slice(0, 1);
  return { estimate, suggestion: forecast.suggestion, advice: renderSections(sections, campaign) };
}

function listStarts(schedule: CronJob, from: number): number[] {
  const range = { after: new Date(from), upTo: new Date(from + HORIZON_DAYS * DAY_MS), most: Infinity };
  return dueInstants(schedule, range).map((start) => start.getTime());
}

/** What a campaign would measure in the simulated cloud. */
function simulatedPace({ state }: World, planInput: RebootPlanInput) {
  const { mbPerSecond, stopMs, awayMs, agentMs } = state.pace;
  const { servers } = planInput.fleet;
  const assumed = estimateDrain(planInput, '', servers).drainSeconds;
  const simulated = estimateDrain(
    { rules: { ...planInput.rules, mbPerSecond }, measured: {} },
    '',
    servers,
  ).drainSeconds;
  return {
    drainFactor: assumed === 0 ? 1 : simulated / assumed,
    bootSeconds: (stopMs + awayMs + agentMs) / 1000,
  };
}
