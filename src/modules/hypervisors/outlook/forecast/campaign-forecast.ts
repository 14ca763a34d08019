/** The forecast for a campaign: when it ends, and which changes would meet a deadline that it misses. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import { type AveragePace } from '../../planner/prediction.ts';
import { NO_CHANGES } from '../advice/speedup.ts';
import { mayNeedChanges, meetsDueDates, type Suggestion, suggestChanges } from '../advice/suggest-changes.ts';
import { listRestarts } from './campaign-backlog.ts';
import { type Projection } from './campaign-projection.ts';
import { finishWithFailures } from './finish-with-failures.ts';
import { fleetAfterCurrentWork, withOwnersHelp } from './forecast-assumptions.ts';
import { createProjector, type ForecastInput, isPaceMeasured, type Projector } from './projector.ts';
import { estimateTimeUntilDeleted, type UnmovableOutlook } from './unmovable-servers.ts';

/** The servers whose owners can unblock a hypervisor by shutting them down, and the outcome if they do so at once. */
interface OwnersHelp {
  readonly servers: readonly Server[];
  readonly finish?: EpochMs;
  readonly stillBlockedCount: number;
}

export interface CampaignForecast extends Omit<Projection, 'nights'> {
  readonly pace: AveragePace;
  /** When the campaign ends if drains are slow and some fail. Absent until a reboot has been measured. */
  readonly finishIfSlow?: EpochMs;
  readonly unmovableServers: UnmovableOutlook;
  /** The names of the servers that are shut down or migrated cold, for each hypervisor that has any. */
  readonly restarts: Readonly<Record<string, readonly string[]>>;
  /** Whether a hypervisor is rebooted only in the last run before its due date. */
  readonly lacksSpareRun?: boolean;
  /** Absent if no owner can help. */
  readonly ownersHelp?: OwnersHelp;
  /** The change that meets the deadline or comes closest to it. It assumes that the owners help. */
  readonly suggestion?: Suggestion;
  /** The dates are final, but nobody has searched for `ownersHelp` and `suggestion` yet. */
  readonly isAdvicePostponed?: true;
}

/** For up to this many hypervisors, the search for advice takes only a second or two. */
const QUICK_SEARCH_HYPERVISORS = 100;

export function forecastCampaign(input: ForecastInput): CampaignForecast {
  const plannerInput = { ...input.plannerInput, fleet: fleetAfterCurrentWork(input.plannerInput) };
  const campaign = createProjector({ ...input, plannerInput });
  const { pace, backlog } = campaign;
  const expected = campaign.project(NO_CHANGES, 'usual');
  const forecast = {
    ...expected,
    pace,
    finishIfSlow: isPaceMeasured(pace) ? findFinishIfSlow(campaign, input) : undefined,
    unmovableServers: estimateTimeUntilDeleted(plannerInput, backlog),
    restarts: listRestarts(plannerInput, backlog),
  };
  const hasDeadline = Object.keys(input.dueDates).length > 0;
  if (!hasDeadline) return forecast;
  const isSearchLong = backlog.queue.length + backlog.blocked.length > QUICK_SEARCH_HYPERVISORS;
  const advice =
    input.mayPostponeAdvice && isSearchLong && mayNeedChanges(campaign, input)
      ? { isAdvicePostponed: true as const }
      : adviseOnDeadlines(campaign, { ...input, plannerInput });
  return { ...forecast, lacksSpareRun: lacksSpareRun(expected, input), ...advice };
}

function findFinishIfSlow(
  campaign: Projector,
  { scenario, plannerInput }: ForecastInput,
): EpochMs | undefined {
  const { ends } = campaign.project(NO_CHANGES, 'slow');
  return finishWithFailures(ends, { starts: scenario.starts, records: plannerInput.exclusions.records });
}

/** The advice assumes that owners shut down the servers that cannot be moved. */
function adviseOnDeadlines(
  campaign: Projector,
  input: ForecastInput,
): Pick<CampaignForecast, 'ownersHelp' | 'suggestion'> {
  const { plannerInput, servers: inTheWay } = withOwnersHelp(input.plannerInput, campaign.backlog);
  const campaignWithHelp = inTheWay.length === 0 ? campaign : createProjector({ ...input, plannerInput });
  const { dates, ends, blocked } = campaignWithHelp.project(NO_CHANGES, 'usual');
  const servers = inTheWay.filter(({ hypervisor }) => hypervisor in dates);
  return {
    ownersHelp:
      servers.length === 0 ? undefined : { servers, finish: ends.at(-1), stillBlockedCount: blocked.length },
    suggestion: suggestChanges(campaignWithHelp, input),
  };
}

function lacksSpareRun(projection: Projection, { dueDates, scenario }: ForecastInput): boolean {
  const hasNoSpareRun = ([name, end]: [string, EpochMs]): boolean =>
    name in dueDates && !scenario.starts.some((start) => end < start && start < dueDates[name]!);
  return meetsDueDates(projection, dueDates) && Object.entries(projection.dates).some(hasNoSpareRun);
}
