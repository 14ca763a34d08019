/** Formats the forecast of a campaign for people. */

import { formatCount, formatDateRange, formatDay, formatList } from '../../common/format.ts';
import { compareText } from '../../common/text/compare-text.ts';
import type { Forecast, RehearsalOutcome, Spread } from './forecast.ts';
import { finishedAt, spreadOf } from './forecast.ts';

/** Names listed per reason; the rest are counted. */
const NAMED = 5;

interface ForecastTable {
  readonly columns: readonly string[];
  readonly rows: readonly (readonly (string | number | null)[])[];
}

export interface ForecastReport {
  readonly headline: string;
  /** Median and 90th percentile of the rehearsals, or the values of the only one. */
  readonly sheet: ForecastTable;
  /** One row per rehearsal; absent if there was only one. */
  readonly courses?: ForecastTable;
  /** Hypervisors that were not finished, and why. */
  readonly unfinished: ForecastTable;
}

/** Dates are in the time zone `zone`. */
export function describeForecast(forecast: Forecast, zone: string): ForecastReport {
  const { courses } = forecast;
  const several = courses.length > 1;
  return {
    headline: headlineOf(forecast, zone),
    sheet: sheetOf(forecast, zone, several),
    ...(several && { courses: rehearsalsOf(courses, zone) }),
    unfinished: {
      columns: ['not finished', 'why', ...(several ? ['rehearsals'] : [])],
      rows: reasonsOf(forecast).map(({ names, why, courses: rehearsalCount }) => [
        formatList(names, NAMED),
        why,
        ...(several ? [rehearsalCount] : []),
      ]),
    },
  };
}

function headlineOf(forecast: Forecast, zone: string): string {
  const { courses, left, nights } = forecast;
  const needed = courses[0]?.needed ?? 0;
  if (needed === 0) return 'No hypervisor needs a reboot.';
  const needSentence = `${formatCount(needed, 'hypervisor needs', 'hypervisors need')} a reboot.`;
  const finish = formatFinish(forecast, zone);
  const [only] = courses;
  if (courses.length === 1 && only !== undefined) {
    const doneClause =
      only.done === 0
        ? 'The rehearsal rebooted none'
        : `The rehearsal rebooted ${only.done} in ${formatCount(only.nights, 'night')}`;
    const unfinishedCount = only.unfinished.length;
    if (isCutShort(only))
      return `${needSentence} ${doneClause}, which leaves ${unfinishedCount - only.blocked} to do. At this pace, the campaign ${finish}${describeRemaining(only.blocked, courses)}.`;
    return `${needSentence} ${doneClause}. The campaign ${finish}${describeRemaining(unfinishedCount, courses)}.`;
  }
  const basis = `In ${courses.length} rehearsals`;
  const duration = `${formatRange(nights)} ${nights.p90 === 1 ? 'night' : 'nights'}`;
  if (courses.some(isCutShort)) {
    const toDo = spreadOf(courses.map(({ unfinished, blocked }) => unfinished.length - blocked));
    const blocked = spreadOf(courses.map((rehearsal) => rehearsal.blocked)).p90;
    return `${needSentence} ${basis}, the campaign still has ${formatRange(toDo)} to do after ${duration}. At this pace, it ${finish}${describeRemaining(blocked, courses)}.`;
  }
  return `${needSentence} ${basis}, the campaign runs for ${duration} and ${finish}${describeRemaining(left.p90, courses)}.`;
}

/** Whether the nights ran out while there were hypervisors that the campaign would still have reached. */
function isCutShort({ end, unfinished, blocked }: RehearsalOutcome): boolean {
  return end === 'no more nights' && unfinished.length > blocked;
}

function formatRange({ p50, p90 }: Spread<number>): string {
  return p50 === p90 ? `${p50}` : `${p50} to ${p90}`;
}

function formatFinish({ finished, courses }: Forecast, zone: string): string {
  const { p50, p90 } = finished;
  if (p50 === null) return 'never finishes';
  if (courses.every(({ lastBackAt }) => lastBackAt === undefined))
    return 'has no hypervisor that it can reboot';
  if (p90 === null) return `finishes ${formatDateRange(new Date(p50), new Date(p50), zone)} or never`;
  return `finishes ${formatDateRange(new Date(p50), new Date(p90), zone)}`;
}

/** Names the states as the other views do. */
function describeRemaining(count: number, courses: readonly RehearsalOutcome[]): string {
  if (count === 0) return '';
  const states = new Set(courses.flatMap(({ unfinished }) => unfinished.flatMap(({ state }) => state ?? [])));
  const state = states.size === 0 ? 'unpatched' : [...states].toSorted(compareText).join(' or ');
  return `, but ${formatCount(count, 'hypervisor remains', 'hypervisors remain')} ${state}`;
}

function sheetOf(forecast: Forecast, zone: string, several: boolean): ForecastTable {
  const day = (at: string | null): string => (at === null ? 'never' : formatDay(new Date(at), zone));
  const percent = (share: number): string => `${Math.round(share * 100)} %`;
  const row = <T>(what: string, { p50, p90 }: Spread<T>, format: (value: T) => string) =>
    several ? [what, format(p50), format(p90)] : [what, format(p50)];
  return {
    columns: several ? ['', 'median', '90th percentile'] : ['', ''],
    rows: [
      row('finished', forecast.finished, day),
      row('nights', forecast.nights, String),
      row('not finished', forecast.left, String),
      row('servers moved', forecast.moves, String),
      row('GiB moved', forecast.movedGib, String),
      row('servers restarted', forecast.restarts, String),
      ...(forecast.coldMoves.p90 > 0 ? [row('of those, by cold migration', forecast.coldMoves, String)] : []),
      row('highest use of physical memory', forecast.fullestShare, percent),
      row('least free memory in Placement', forecast.headroomShare, percent),
      row('owners mailed', forecast.ownersMailed, String),
      row('times an operator was needed', forecast.calls, String),
    ],
  };
}

function rehearsalsOf(courses: readonly RehearsalOutcome[], zone: string): ForecastTable {
  return {
    columns: [
      'seed',
      'finished',
      'nights',
      'done',
      'not finished',
      'GiB moved',
      'owners mailed',
      'operator needed',
    ],
    rows: courses.map((rehearsal) => {
      const at = finishedAt(rehearsal);
      return [
        rehearsal.seed,
        Number.isFinite(at) ? formatDay(new Date(at), zone) : 'never',
        rehearsal.nights,
        rehearsal.done,
        rehearsal.unfinished.length,
        rehearsal.movedGib,
        rehearsal.ownersMailed,
        rehearsal.calls,
      ];
    }),
  };
}

/** Groups hypervisors that share a reason. */
function reasonsOf({ unfinished }: Forecast) {
  const alike = Map.groupBy(unfinished, ({ why, courses }) => `${courses} ${why}`);
  return [...alike.values()].map((group) => ({
    names: group.map(({ hypervisor }) => hypervisor),
    why: group[0]?.why ?? '',
    courses: group[0]?.courses ?? 0,
  }));
}
