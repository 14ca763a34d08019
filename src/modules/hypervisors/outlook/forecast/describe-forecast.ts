/** Puts a campaign's forecast into words: when it ends, what is in the way, and what would meet its deadline. */

import { formatCount, formatDuration, formatList } from '../../../../common/format.ts';
import { asSentence } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { renderSections } from '../../../../core/reports/render-text.ts';
import { withoutEmptySections } from '../../../../core/reports/report.ts';
import type { Owner } from '../../../openstack/fleet/cloud.ts';
import { CAMPAIGN_JOB } from '../../names/jobs.ts';
import type { StoredForecast } from '../../tables/forecasts.ts';
import { type AdviceFacts, describeAdvice, ownerSections } from '../advice/describe-advice.ts';
import type { DueMachine } from '../deadlines/deadline-outlook.ts';
import { needsSomebody } from '../fleet/obstacles.ts';
import { namesIn, type Obstructed, obstructedSections } from '../fleet/obstructed.ts';
import type { BlockedHypervisor } from './campaign-backlog.ts';
import type { CampaignForecast } from './campaign-forecast.ts';
import { commonDeadline, summarizeForecast } from './forecast-summary.ts';
import { NEEDS_SOMEBODY, type PatchEstimate, patchedBy } from './patch-estimate.ts';
import { isPaceMeasured } from './projector.ts';
import { describeUnmovableOutlook, type WaitingOptions } from './unmovable-servers.ts';

interface ReportFacts extends Omit<AdviceFacts, 'deadline'> {
  readonly now: EpochMs;
  /** The owners of the servers that block a hypervisor, by server id. */
  readonly owners: Readonly<Record<string, Owner>>;
  readonly isScheduled: boolean;
  readonly options: WaitingOptions;
  /** The hypervisors that have obstacles. */
  readonly obstructed: readonly Obstructed[];
}

/** The obstacle of a hypervisor that no scheduled run will get to, although nothing else is in its way. */
const OUT_OF_REACH = 'out-of-reach';
const MAX_NAMES_SHOWN = 12;
const NO_SPARE_RUN =
  'There is no time for an extra run. Any hypervisor that the last run does not finish will miss the deadline.';

export function describeCampaignForecast(
  forecast: CampaignForecast,
  reportFacts: ReportFacts,
): Omit<StoredForecast, 'run'> {
  const { ends, dates, blocked, finishIfSlow } = forecast;
  const { now, zone } = reportFacts;
  const estimates = listEstimates(forecast);
  const dueMachines = listDueMachines(estimates, reportFacts);
  const facts = { ...reportFacts, deadline: commonDeadline(dueMachines, estimates.size) };
  const needingSomebody = facts.obstructed.filter(hasOwnObstacle);
  const undated = groupOutOfReach(blocked, needingSomebody);
  const outOfReach = groupOutOfReach(
    blocked.filter(({ isStopped }) => !isStopped),
    needingSomebody,
  );
  const allSections = [
    ...describeAdvice(forecast, facts),
    ...describeUnmovableOutlook(forecast.unmovableServers, facts.options),
    ...ownerSections(forecast, facts.owners, facts),
    ...obstructedSections(needingSomebody, now),
    {
      key: OUT_OF_REACH,
      title: 'No date',
      items: undated.map(({ names, why }) => ({
        subject: formatList(names, MAX_NAMES_SHOWN),
        facts: { hypervisors: names },
        text: asSentence(why),
      })),
    },
    { key: 'tight', text: forecast.lacksSpareRun && ends.length > 0 ? NO_SPARE_RUN : '' },
    { key: 'basis', items: describeBasis(forecast, facts).map((text) => ({ text })) },
  ];
  const sections = estimates.size === 0 ? [] : withoutEmptySections(allSections);
  return {
    ...summarizeForecast({ at: now, estimates, dueMachines, finishIfSlow }, { now, zone }),
    dates,
    firstRun: forecast.firstRun,
    restarts: forecast.restarts,
    advice: forecast.suggestion?.settings,
    adviceChoice: forecast.suggestion?.choice,
    outOfReach: outOfReach.length === 0 ? undefined : outOfReach,
    sections,
    lines: renderSections(sections, facts),
  };
}

function listEstimates({ dates, blocked }: CampaignForecast): Map<string, PatchEstimate> {
  const estimates = new Map(Object.entries(dates).map(([name, at]) => [name, patchedBy(at)]));
  for (const { name } of blocked) estimates.set(name, NEEDS_SOMEBODY);
  return estimates;
}

function listDueMachines(
  estimates: ReadonlyMap<string, PatchEstimate>,
  { dueDates, machinesNeedingMoreThanReboot = [] }: ReportFacts,
): DueMachine[] {
  const dueForReboot = [...estimates].flatMap(([name, estimate]) =>
    name in dueDates ? { name, estimate, dueAt: dueDates[name]! } : [],
  );
  return [...dueForReboot, ...machinesNeedingMoreThanReboot];
}

/** Whether somebody has to act. Being out of reach does not count, because the previous forecast has found that. */
function hasOwnObstacle({ obstacles }: Obstructed): boolean {
  return needsSomebody({ obstacles: obstacles.filter(({ code }) => code !== OUT_OF_REACH) });
}

/** The hypervisors without a date that have no obstacle which needs somebody. Those with the same reason share a group. */
function groupOutOfReach(blocked: readonly BlockedHypervisor[], needingSomebody: readonly Obstructed[]) {
  const withOwnObstacle = new Set(namesIn(needingSomebody));
  const byReason = Map.groupBy(
    blocked.filter(({ name }) => !withOwnObstacle.has(name)),
    ({ why }) => why,
  );
  return [...byReason].map(([why, group]) => ({
    names: group.map(({ name }) => name),
    why,
    pausedBy: group[0]!.pausedBy,
  }));
}

function describeBasis({ pace }: CampaignForecast, { isScheduled }: ReportFacts): string[] {
  const boot = formatDuration(pace.bootSeconds * 1000);
  return [
    isPaceMeasured(pace)
      ? `This forecast is based on the latest reboot of ${formatCount(pace.reboots, 'hypervisor')} (${boot} on average, without the drain).`
      : `No reboot has been measured yet. This forecast assumes ${boot} per reboot, migrations at the speed of the option mbPerSecond, and no failures.`,
    ...(isScheduled
      ? []
      : [`${CAMPAIGN_JOB} has no schedule. This forecast assumes that somebody starts the job every day.`]),
  ];
}
