/** Reports on a campaign's deadline: the forecast with what would help, and past forecasts against the outcome. */

import { formatCount, formatDay, formatDuration, formatInstant, formatList } from '../../../common/format.ts';
import { asSentence } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { renderSections } from '../../../core/reports/render-text.ts';
import {
  type ReportSection,
  type StructuredReport,
  withoutEmptySections,
} from '../../../core/reports/report.ts';
import { createSheet } from '../../../core/reports/sheet.ts';
import type { Owner } from '../../openstack/fleet/cloud.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';
import { describeFleet } from '../state/fleet-outlook.ts';
import type { HypervisorStatus } from '../state/hypervisor-status.ts';
import { needsSomebody } from '../state/obstacles.ts';
import {
  groupObstructed,
  isObstructedSection,
  namesIn,
  type Obstructed,
  obstructedSections,
} from '../state/obstructed.ts';
import type { ForecastRecord } from '../tables/forecasts.ts';
import type { StalledHypervisor } from './campaign-backlog.ts';
import type { CampaignForecast } from './campaign-forecast.ts';
import { describeWaitOutlook, type WaitRules } from './wait-outlook.ts';

/** Times are in ms since 1970. */
interface ReportFacts {
  readonly now: number;
  readonly zone: string;
  readonly deadline: number | undefined;
  /** By server id. */
  readonly owners: Readonly<Record<string, Owner>>;
  readonly isScheduled: boolean;
  readonly waitRules: WaitRules;
  readonly obstructed: readonly Obstructed[];
}

const OUT_OF_REACH = 'out-of-reach';
const SHOWN = 12;
const SAME_NIGHT_MS = DAY_MS / 2;
const NO_SPARE_RUN =
  'There is no time for an extra run. Any hypervisor that the last run does not finish will miss the deadline.';

export function describeCampaignForecast(
  forecast: CampaignForecast,
  facts: ReportFacts,
): Omit<ForecastRecord, 'run'> {
  const { ends, blocked, latest } = forecast;
  const { now, deadline } = facts;
  const remaining = ends.length + blocked.length;
  const finish = remaining === 0 ? now : ends.at(-1);
  const stuck = facts.obstructed.filter(needsSomebody);
  const outOfReach = outOfReachAmong(blocked, stuck);
  const all = [
    ...obstructedSections(stuck, new Date(now)),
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
    ...suggestionSections(forecast, facts),
    { key: 'tight', text: forecast.isTight && ends.length > 0 ? NO_SPARE_RUN : '' },
    { key: 'basis', items: basisOf(forecast, facts).map((text) => ({ text })) },
  ];
  const sections = remaining === 0 ? [] : withoutEmptySections(all);
  return {
    at: new Date(now).toISOString(),
    remaining,
    blocked: blocked.length,
    finishAt: finish === undefined ? null : new Date(finish).toISOString(),
    ...(latest !== undefined && { latestFinishAt: new Date(latest).toISOString() }),
    daysLeft: finish === undefined ? null : Math.round((10 * (finish - now)) / DAY_MS) / 10,
    deadline: deadline === undefined ? null : new Date(deadline).toISOString(),
    onTime: deadline === undefined ? null : blocked.length === 0 && ends.every((end) => end <= deadline),
    ...(blocked.length > 0 && { undated: blocked.map(({ name }) => name) }),
    ...(outOfReach.length > 0 && { outOfReach }),
    headline: remaining === 0 ? 'No hypervisor needs a reboot.' : headlineOf(forecast, facts),
    sections,
    lines: renderSections(sections, facts),
  };
}

function headlineOf({ ends, blocked, latest }: CampaignForecast, facts: ReportFacts): string {
  const { deadline, zone, now } = facts;
  const finish = ends.at(-1);
  const sentences = [
    finish !== undefined &&
      `${formatCount(ends.length, 'hypervisor')} should be ${formatFinish(finish, facts)}.`,
    latest !== undefined &&
      latest - (finish ?? latest) > SAME_NIGHT_MS &&
      `If drains are slow or fail, it may take until ${formatDay(new Date(latest), zone)}.`,
    blocked.length > 0 &&
      `${formatCount(blocked.length, finish === undefined ? 'hypervisor' : 'other')} ${blocked.length === 1 ? 'needs' : 'need'} somebody to act.`,
  ]
    .filter((sentence) => sentence !== false)
    .join(' ');
  if (deadline === undefined) return sentences;
  const date = `The deadline of ${formatInstant(new Date(deadline), zone)}`;
  if (deadline < now) return `${date} has passed. ${sentences}`;
  const late = ends.filter((end) => end > deadline).length;
  if (late > 0)
    return `${date} will be missed for ${formatCount(late + blocked.length, 'hypervisor')}. ${sentences}`;
  return `${date} ${blocked.length > 0 ? 'will be missed unless somebody acts' : 'should be met'}. ${sentences}`;
}

/** The hypervisors without a date that have no obstacle which needs somebody. Those with the same reason share a group. */
function outOfReachAmong(stalled: readonly StalledHypervisor[], stuck: readonly Obstructed[]) {
  const explained = new Set(namesIn(stuck));
  const byReason = Map.groupBy(
    stalled.filter(({ name }) => !explained.has(name)),
    ({ why }) => why,
  );
  return [...byReason].map(([why, alike]) => ({ names: alike.map(({ name }) => name), why }));
}

/** The forecast with the obstacles as they are now, in place of those that it was made with. */
export function withPresentObstacles(
  forecast: ForecastRecord,
  hypervisors: readonly HypervisorStatus[],
  { now, zone }: { readonly now: Date; readonly zone: string },
): ForecastRecord {
  if (forecast.sections === undefined) return forecast;
  const stuck = groupObstructed(hypervisors).filter(needsSomebody);
  const cleared = [...new Set(forecast.undated).difference(new Set(namesIn(stuck)))];
  const since = `Since this forecast was made, ${formatList(cleared, SHOWN)} no longer ${cleared.length === 1 ? 'needs' : 'need'} anybody to act.`;
  const sections = withoutEmptySections([
    {
      key: 'cleared',
      title: 'Hypervisors now',
      text: cleared.length === 0 ? '' : describeFleet(hypervisors, forecast, now),
    },
    ...obstructedSections(stuck, now),
    ...forecast.sections.filter((section) => !isObstructedSection(section) && section.key !== OUT_OF_REACH),
  ]);
  // The recorded headline counts the hypervisors that needed somebody.
  const headline = cleared.length === 0 ? forecast.headline : since;
  return { ...forecast, headline, sections, lines: renderSections(sections, { zone }) };
}

function formatFinish(finish: number, { deadline, zone }: Pick<ReportFacts, 'deadline' | 'zone'>): string {
  const done = `done by ${formatInstant(new Date(finish), zone)}`;
  if (deadline === undefined) return done;
  return `${done}, ${formatDuration(Math.abs(finish - deadline))} ${finish > deadline ? 'late' : 'early'}`;
}

function ownerSections({ owners, beyondHelp }: CampaignForecast, facts: ReportFacts): ReportSection[] {
  if (owners === undefined) return [];
  const byOwner = Map.groupBy(
    owners.servers,
    ({ id, projectId }) => facts.owners[id]?.email ?? `project ${projectId}`,
  );
  const freed = formatCount(new Set(owners.servers.map(({ hypervisor }) => hypervisor)).size, 'hypervisor');
  const then = Number.isFinite(owners.finish)
    ? ` (${formatFinish(owners.finish, facts)}${exceptFor(beyondHelp)})`
    : '';
  return listSection(
    'owners',
    `These owners can unblock ${freed} by shutting down their servers before the next run${then}`,
    [...byOwner].map(
      ([owner, servers]) =>
        `${owner}: ${formatList(
          servers.map((one) => `${one.name} on ${one.hypervisor}`),
          SHOWN,
        )}`,
    ),
  );
}

function suggestionSections(
  { suggestions, owners, ends, beyondHelp }: CampaignForecast,
  facts: ReportFacts,
): ReportSection[] {
  const { deadline = Number.POSITIVE_INFINITY } = facts;
  if (suggestions.length === 0)
    return ends.some((end) => end > deadline)
      ? [{ key: 'suggestions', text: 'A higher limit, a longer window or parallel drains would not help.' }]
      : [];
  const isEnough = suggestions.every(({ finish }) => finish <= deadline);
  const enough =
    suggestions.length === 1
      ? 'This change is enough to meet the deadline'
      : 'Any one of these changes is enough to meet the deadline';
  const scope = owners ? ", with those owners' help" : '';
  return listSection(
    'suggestions',
    `${isEnough ? enough : 'None of the changes that Nightshift tried meets the deadline, but this comes closest'}${scope}${exceptFor(beyondHelp)}`,
    suggestions.map(({ changes, finish }) => `${formatList(changes)}: ${formatFinish(finish, facts)}`),
  );
}

function exceptFor(blocked = 0): string {
  return blocked > 0
    ? `, except for ${formatCount(blocked, 'hypervisor that needs', 'hypervisors that need')} a different solution`
    : '';
}

function basisOf({ pace }: CampaignForecast, { isScheduled }: ReportFacts): string[] {
  const boot = formatDuration(pace.bootSeconds * 1000);
  return [
    pace.reboots === 0
      ? `No reboot has been measured yet. This forecast assumes ${boot} per reboot, migrations at the speed of the option mbPerSecond, and no failures.`
      : `This forecast is based on ${formatCount(pace.reboots, 'measured reboot')} (${boot} on average, without the drain).`,
    ...(isScheduled
      ? []
      : [`${CAMPAIGN_JOB} has no schedule. This forecast assumes that somebody starts the job every day.`]),
  ];
}

function listSection(key: string, title: string, texts: readonly string[]): ReportSection[] {
  return [{ key, title: `${title}:`, items: texts.map((text) => ({ text })) }];
}

/** The subject of the daily mail. */
export function forecastSubject({ onTime, remaining, blocked, finishAt, deadline }: ForecastRecord): string {
  const lateMs = finishAt === null || deadline === null ? 0 : Date.parse(finishAt) - Date.parse(deadline);
  return [
    ...(onTime ? ['on track'] : []),
    ...(!onTime && lateMs > 0 ? [`${formatDuration(lateMs)} late`] : []),
    ...(blocked > 0 ? [`${blocked} ${blocked === 1 ? 'needs' : 'need'} action`] : []),
    `${formatCount(remaining, 'hypervisor')} left`,
  ].join(', ');
}

/** Each forecast beside what happened. `finish` is undefined if hypervisors are still left. */
export function compareForecasts(
  forecasts: readonly ForecastRecord[],
  {
    finish,
    deadline,
    zone,
  }: { readonly finish: number | undefined; readonly deadline: number; readonly zone: string },
) {
  const met = finish !== undefined && finish <= deadline;
  const left = formatCount(forecasts.at(-1)?.remaining ?? 0, 'hypervisor');
  const outcome =
    finish === undefined
      ? `The campaign still has to reboot ${left}. This is the last daily report.`
      : `All hypervisors that needed a reboot were ${formatFinish(finish, { deadline, zone })}.`;
  const made = forecasts.filter(({ at }) => Date.parse(at) < deadline);
  const rows = made.map(({ at, finishAt, onTime, blocked }) => {
    const said = [{ at }, onTime ? 'on track' : 'will be missed'];
    if (finishAt === null || blocked > 0)
      return [...said, `${formatCount(blocked, 'hypervisor')} needed action`, null];
    const error = finish === undefined ? undefined : Date.parse(finishAt) - finish;
    const off = error ? `${formatDuration(Math.abs(error))} too ${error < 0 ? 'early' : 'late'}` : null;
    return [...said, { at: finishAt }, off];
  });
  const right = made.filter(({ onTime }) => onTime === met).length;
  const report: StructuredReport = {
    headline: `The deadline of ${formatInstant(new Date(deadline), zone)} was ${met ? 'met' : 'missed'}.`,
    sections: [
      { key: 'summary', text: outcome },
      {
        key: 'forecasts',
        title: `${right} of ${formatCount(made.length, 'forecast')} predicted this outcome`,
        sheet: createSheet(
          { at: 'made on', forecast: 'forecast', finish: 'expected end', error: 'error' },
          rows,
        ),
      },
    ],
  };
  return { met, report };
}

/** The number of hypervisors, by kernel. */
export function countKernels(kernels: readonly string[]): Record<string, number> {
  return Object.fromEntries(
    [...Map.groupBy(kernels, (kernel) => kernel)].map(([kernel, all]) => [kernel, all.length]),
  );
}

/** Reboots do not prove that a fix is running. Journals of earlier releases have no counts. */
export function kernelSection(counts: Readonly<Record<string, number>> = {}): ReportSection {
  return {
    key: 'kernels',
    title: 'Running kernels',
    text: 'A reboot does not show that a vulnerability is fixed. For that evidence, add it to `fixes` in the configuration.',
    sheet: createSheet({ kernel: 'kernel', hypervisors: 'hypervisors' }, Object.entries(counts)),
  };
}
