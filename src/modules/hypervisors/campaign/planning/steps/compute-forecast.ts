/** Computes the forecast for a campaign in another thread, because that takes seconds on a large cloud. */

import type { StepScope } from '../../../../../core/context.ts';
import type { CampaignSite } from '../../../options/campaign-options.ts';
import { forecastCampaign } from '../../../outlook/forecast/campaign-forecast.ts';
import type { ForecastInput } from '../../../outlook/forecast/projector.ts';
import type { CampaignRuns } from '../../../outlook/forecast/scenario.ts';
import type { RebootPlanInput } from '../../../planner/reboot-plan.ts';
import { parallelRulesOf } from '../campaign-rules.ts';

const FORECASTER = import.meta.resolve('../../../outlook/forecast/campaign-forecast.ts');

/** The time that the health check and the other checks take before a hypervisor is disabled. */
const CHECKS_SECONDS = 5;

interface ForecastRequest {
  readonly plannerInput: RebootPlanInput;
  readonly dueDates: ForecastInput['dueDates'];
  readonly runs: CampaignRuns;
  readonly pace?: ForecastInput['pace'];
  readonly earlierAdvice?: ForecastInput['earlierAdvice'];
  readonly mayPostponeAdvice?: ForecastInput['mayPostponeAdvice'];
}

export function computeForecast(
  { compute }: StepScope,
  options: CampaignSite['options'],
  request: ForecastRequest,
) {
  return compute(FORECASTER, forecastCampaign, toForecastInput(options, request));
}

export function toForecastInput(options: CampaignSite['options'], request: ForecastRequest): ForecastInput {
  const { plannerInput, dueDates, runs, pace, earlierAdvice, mayPostponeAdvice } = request;
  const { limit, makeRoom, budgets, ringDays, parallel, parallelEmpty } = options;
  const { window } = plannerInput.startLimits;
  // A function cannot be sent to another thread.
  const { clusterOf: _, ...rules } = parallelRulesOf({ options }, plannerInput.policy.serversThatKeepFailing);
  return {
    plannerInput,
    dueDates,
    pace,
    earlierAdvice,
    mayPostponeAdvice,
    rules,
    scenario: { ...runs, window, limit, makeRoom, budgets, ringDays, parallel, parallelEmpty },
    // A drain ends with two checks that find no guest.
    fixedDrainSeconds: (2 * options.pollMs) / 1000,
    // After its reboot, a hypervisor is monitored for `soakMinutes`.
    overheadSeconds: CHECKS_SECONDS + options.soakMinutes * 60,
  };
}
