/** Makes the plans that people see, whose restarts have the dates of the forecast. For use inside a step. */

import { rootJobOf } from '../../../../../common/run-names.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { CAMPAIGN_JOB } from '../../../names/jobs.ts';
import type { CampaignSite } from '../../../options/campaign-options.ts';
import { groupObstructed } from '../../../outlook/fleet/obstructed.ts';
import { readViewInStep } from '../../../outlook/fleet/steps/read-view.ts';
import {
  type ExpectedNights,
  expectNights,
  needsDates,
  withOwnersDates,
} from '../../../outlook/forecast/owners-dates.ts';
import type { ForecastInput } from '../../../outlook/forecast/projector.ts';
import { planReboots } from '../../../planner/reboot-order.ts';
import type { RebootPlan, RebootPlanInput } from '../../../planner/reboot-plan.ts';
import { toForecastInput } from './compute-forecast.ts';
import { readComingStarts, readRoundStart } from './read-coming-starts.ts';
import { readForecastInput } from './read-forecast-input.ts';
import { PLANNER } from './read-planner-input.ts';

const DATES = import.meta.resolve('../../../outlook/forecast/owners-dates.ts');

interface Request {
  readonly site: CampaignSite;
  readonly plannerInput: RebootPlanInput;
  /** The run has yet to do its work. If it is a campaign that acts, tonight is the first night of the forecast. */
  readonly isBeforeWork?: boolean | undefined;
}

export async function planWithDates(
  ctx: Context<unknown>,
  scope: StepScope,
  request: Request,
): Promise<RebootPlan> {
  const { plannerInput } = request;
  const plan = await scope.compute(PLANNER, planReboots, plannerInput);
  if (!needsDates(plannerInput, plan)) return plan;
  return scope.compute(
    DATES,
    withOwnersDates,
    plan,
    plannerInput,
    await readForecast(ctx, scope, request, plan),
  );
}

export async function readExpectedNights(
  ctx: Context<unknown>,
  scope: StepScope,
  request: Request,
): Promise<ExpectedNights> {
  return scope.compute(DATES, expectNights, await readForecast(ctx, scope, request));
}

/** With `plan`, its notices are about to be sent. Otherwise missing ones wait for the next run, as in the forecast. */
async function readForecast(
  ctx: Context<unknown>,
  scope: StepScope,
  request: Request,
  plan?: RebootPlan,
): Promise<ForecastInput> {
  const { site, isBeforeWork } = request;
  // The view does not know yet that the plan has found a way past servers whose migration keeps failing.
  const announced = new Set(plan?.announcements?.map(({ hypervisor }) => hypervisor));
  const { hypervisors } = await readViewInStep(ctx, scope);
  const obstructed = groupObstructed(hypervisors.filter(({ name }) => !announced.has(name)));
  const plannerInput = await readForecastInput(ctx, scope, request.plannerInput, obstructed);
  const { now, zone } = plannerInput.exclusions;
  const { starts: later } = await readComingStarts(ctx, scope, plannerInput, zone);
  const worksTonight = isBeforeWork && ctx.acting && rootJobOf(ctx.runId) === CAMPAIGN_JOB;
  const starts = worksTonight ? [now, ...later.filter((start) => start > scope.now().getTime())] : later;
  const notBefore = await readRoundStart(site, scope, starts[0] ?? now);
  const runs = { starts, notBefore, notifiesAt: plan && plannerInput.lastResort?.notifiesAt };
  return toForecastInput(site.options, { plannerInput, dueDates: {}, runs });
}
