/** Puts a campaign's forecast into words: when it ends, what is in the way, and what would meet its deadline. */

import { formatCount, formatDuration, formatList } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { renderSections } from '../../../core/reports/render-text.ts';
import { type ReportSection, withoutEmptySections } from '../../../core/reports/report.ts';
import type { Owner } from '../../openstack/fleet/cloud.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { AdviceKey } from '../state/deadline-advice.ts';
import type { DueMachine } from '../state/deadline-outlook.ts';
import { commonDeadline, formatFinish, summarizeForecast } from '../state/forecast-summary.ts';
import { needsSomebody } from '../state/obstacles.ts';
import { namesIn, type Obstructed, obstructedSections } from '../state/obstructed.ts';
import { NEEDS_SOMEBODY, type PatchEstimate, patchedBy } from '../state/patch-estimate.ts';
import type { AdvisedSettings, StoredForecast } from '../tables/forecasts.ts';
import type { BlockedHypervisor } from './campaign-backlog.ts';
import type { CampaignForecast } from './campaign-forecast.ts';
import { describeWaitOutlook, type WaitRules } from './wait-outlook.ts';

interface ReportFacts {
  readonly now: EpochMs;
  readonly zone: string;
  /** The earliest due date of each hypervisor that has one. */
  readonly dueDates: Readonly<Record<string, EpochMs>>;
  /** The deadlines that no reboot would meet, so that no advice may promise that. */
  readonly beyondReboots?: readonly DueMachine[];
  /** The owners of the servers that block a hypervisor, by server id. */
  readonly owners: Readonly<Record<string, Owner>>;
  readonly isScheduled: boolean;
  readonly waitRules: WaitRules;
  readonly obstructed: readonly Obstructed[];
}

interface AdviceFacts {
  readonly beyondReboots?: ReportFacts['beyondReboots'];
  readonly dueDates: ReportFacts['dueDates'];
  readonly zone: string;
  /** The due date, if all hypervisors have the same one. */
  readonly deadline: EpochMs | undefined;
}

const OUT_OF_REACH = 'out-of-reach';
const SHOWN = 12;
const NO_SPARE_RUN =
  'There is no time for an extra run. Any hypervisor that the last run does not finish will miss the deadline.';

export function describeCampaignForecast(
  forecast: CampaignForecast,
  reportFacts: ReportFacts,
): Omit<StoredForecast, 'run'> {
  const { ends, dates, blocked, finishIfSlow } = forecast;
  const { now, zone } = reportFacts;
  const estimates = new Map<string, PatchEstimate>(
    Object.entries(dates).map(([name, at]) => [name, patchedBy(at)]),
  );
  for (const { name } of blocked) estimates.set(name, NEEDS_SOMEBODY);
  const dueForReboot = [...estimates].flatMap(([name, estimate]) =>
    name in reportFacts.dueDates ? { name, estimate, dueAt: reportFacts.dueDates[name]! } : [],
  );
  const dueMachines = [...dueForReboot, ...(reportFacts.beyondReboots ?? [])];
  const facts = { ...reportFacts, deadline: commonDeadline(dueMachines, estimates.size) };
  // The obstacle 'out-of-reach' (no run reaches the hypervisor) comes from the previous forecast, so it is ignored.
  const needingSomebody = facts.obstructed.filter(({ obstacles }) =>
    needsSomebody({ obstacles: obstacles.filter(({ code }) => code !== OUT_OF_REACH) }),
  );
  const outOfReach = groupOutOfReach(blocked, needingSomebody);
  const allSections = [
    ...obstructedSections(needingSomebody, now),
    {
      key: OUT_OF_REACH,
      title: 'No date',
      items: outOfReach.map(({ names, why }) => ({
        subject: formatList(names, SHOWN),
        facts: { hypervisors: names },
        text: asSentence(why),
      })),
    },
    ...describeWaitOutlook(forecast.waits, facts.waitRules),
    ...ownerSections(forecast, facts),
    ...describeAdvice(forecast, facts),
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
    outOfReach: outOfReach.length === 0 ? undefined : outOfReach,
    sections,
    lines: renderSections(sections, facts),
  };
}

/** The hypervisors without a date that have no obstacle which needs somebody. Those with the same reason share a group. */
function groupOutOfReach(stalled: readonly BlockedHypervisor[], needingSomebody: readonly Obstructed[]) {
  const withOwnObstacle = new Set(namesIn(needingSomebody));
  const byReason = Map.groupBy(
    stalled.filter(({ name }) => !withOwnObstacle.has(name)),
    ({ why }) => why,
  );
  return [...byReason].map(([why, group]) => ({ names: group.map(({ name }) => name), why }));
}

function ownerSections({ owners }: CampaignForecast, facts: ReportFacts & AdviceFacts): ReportSection[] {
  if (owners === undefined) return [];
  const byOwner = Map.groupBy(
    owners.servers,
    ({ id, projectId }) => facts.owners[id]?.email ?? `project ${projectId}`,
  );
  const freed = formatCount(new Set(owners.servers.map(({ hypervisor }) => hypervisor)).size, 'hypervisor');
  const outcome =
    owners.finish === undefined
      ? ''
      : ` (${formatFinish(owners.finish, facts)}${formatStillBlocked(owners.blocked)})`;
  const title = `These owners can unblock ${freed} by shutting down their servers before the next run${outcome}`;
  const lines = [...byOwner].map(([owner, servers]) => {
    const names = servers.map(({ name, hypervisor }) => `${name} on ${hypervisor}`);
    return `${owner}: ${formatList(names, SHOWN)}`;
  });
  return listSection('owners', title, lines);
}

/** The changes that would meet a deadline. Empty if the campaign is fast enough. */
export function describeAdvice(forecast: CampaignForecast, facts: AdviceFacts): ReportSection[] {
  const { suggestion, owners, dates } = forecast;
  if (suggestion === undefined) {
    const late = Object.keys(dates).filter((name) => dates[name]! > (facts.dueDates[name] ?? Infinity));
    const text = `A higher limit, a longer window or parallel drains would not get ${formatList(late, SHOWN)} done in time.`;
    return late.length > 0 ? [{ key: AdviceKey.summary, text }] : [];
  }
  const { changes, settings, ifSlow = {}, finish, isEnough, blocked } = suggestion;
  const verdict = isEnough
    ? 'This change is enough to meet the deadline'
    : 'None of the changes that Nightshift tried meets the deadline, but this comes closest';
  const unfixed = [...new Set(facts.beyondReboots?.map(({ name }) => name))];
  const caveat =
    unfixed.length === 0
      ? ''
      : ` No setting meets every deadline for ${formatList(unfixed, SHOWN)}, because a reboot is not enough there.`;
  const title = `${verdict}${owners ? ", with those owners' help" : ''}${formatStillBlocked(blocked)}`;
  return [
    ...listSection(AdviceKey.summary, title, [
      `If you ${formatList(changes)}, the reboots should be ${formatFinish(finish, facts)}.${caveat}`,
    ]),
    ...listSection(AdviceKey.settings, 'Set these keys and reload', formatAdvice(settings)),
    ...listSection(
      AdviceKey.settingsIfSlow,
      'The speed of migrations is still a guess. If they are fast, the present window is long enough. Extend it only if this advice is repeated after the first reboots',
      formatAdvice(ifSlow),
    ),
  ];
}

export function formatAdvice(settings: AdvisedSettings): string[] {
  return Object.entries(settings).map(([path, value]) => `${path}: ${JSON.stringify(value)}`);
}

function formatStillBlocked(blocked = 0): string {
  return blocked > 0
    ? `, except for ${formatCount(blocked, 'hypervisor that needs', 'hypervisors that need')} a different solution`
    : '';
}

function describeBasis({ pace }: CampaignForecast, { isScheduled }: ReportFacts): string[] {
  const boot = formatDuration(pace.bootSeconds * 1000);
  return [
    pace.reboots === 0
      ? `No reboot has been measured yet. This forecast assumes ${boot} per reboot, migrations at the speed of the option mbPerSecond, and no failures.`
      : `This forecast is based on the latest reboot of ${formatCount(pace.reboots, 'hypervisor')} (${boot} on average, without the drain).`,
    ...(isScheduled
      ? []
      : [`${CAMPAIGN_JOB} has no schedule. This forecast assumes that somebody starts the job every day.`]),
  ];
}

function listSection(key: string, title: string, texts: readonly string[]): ReportSection[] {
  return [{ key, title: `${title}:`, items: texts.map((text) => ({ text })) }];
}
