/** The chart of a deadline: the unpatched machines on each day so far, and the forecast from today on. */

import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import { endOfDay, localDay } from '../../../../common/time/local-time.ts';
import { captioned, card, table } from '../../../../core/console/parts/blocks.ts';
import {
  addDays,
  asTable,
  type DayPoint,
  dayPlot,
  legend,
  shortDay,
} from '../../../../core/console/parts/charts.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import {
  type DueMachine,
  judgeDeadline,
  judgeNextDeadline,
} from '../../outlook/deadlines/deadline-outlook.ts';
import { lastDate } from '../../outlook/forecast/patch-estimate.ts';

/** A time during which a machine was unpatched. Without `to`, it still is. */
export interface UnpatchedPeriod {
  readonly name: string;
  readonly from: EpochMs;
  readonly to?: EpochMs | undefined;
}

/** The chart shows at most this many days before today, and as many after it. */
const MAX_DAYS = 30;

/** If `periods` are complete only from `firstDay` on, the chart leaves out earlier days. */
export function deadlineChart(
  { now, zone }: Present,
  periods: readonly UnpatchedPeriod[],
  dueMachines: readonly DueMachine[],
  firstDay?: string,
): HtmlContent {
  if (periods.length === 0) return undefined;
  const today = localDay(now, zone);
  const actual = countUnpatchedByDay(periods, { now, zone }).filter(
    ([day]) => firstDay === undefined || day >= firstDay,
  );
  const [firstShownDay, countAtStart] = actual[0]!;
  const latest = actual.at(-1)!;
  const [, countNow] = latest;
  const forecast = forecastUnpatchedByDay(dueMachines, { now, zone });
  const outlook = judgeNextDeadline(dueMachines, { now, zone }) ?? judgeDeadline(dueMachines, now);
  const deadline = outlook && localDay(outlook.deadline, zone);
  const isDeadlineNear =
    deadline !== undefined && deadline >= firstShownDay && deadline <= addDays(today, MAX_DAYS);
  const plot = dayPlot({
    description: `The number of unpatched machines has gone from ${countAtStart} to ${countNow}.`,
    lines: [
      { mark: 'actual', area: 'area', points: actual },
      { mark: 'likely', points: [latest, ...forecast] },
    ],
    dots: [{ point: latest, mark: 'latest', label: `${countNow} left` }],
    limit: isDeadlineNear ? { day: deadline, label: `Deadline ${shortDay(deadline)}` } : undefined,
  });
  const rows = [
    ...actual.map(([day, count]) => [shortDay(day), count]),
    ...forecast.map(([day, count]) => [`${shortDay(day)} (forecast)`, count]),
  ];
  return card(captioned('Progress', 'Unpatched machines on each day'), [
    html`<div>${plot}<div class="under">${legend({ actual: 'Actual', likely: forecast.length > 0 && 'Forecast' }, 'line')}</div></div>`,
    asTable(table(['Day', 'Unpatched'], rows)),
  ]);
}

/**
 * Counts the unpatched machines at the end of each day. The line starts a day earlier, with all machines that were
 * found on the first day.
 */
function countUnpatchedByDay(periods: readonly UnpatchedPeriod[], { now, zone }: Present): DayPoint[] {
  const spans = periods.map(({ name, from, to = Infinity }) => ({ name, from, to }));
  const firstDay = localDay(Math.min(now, ...spans.map(({ from }) => from)), zone);
  const lastDay = localDay(Math.min(now, Math.max(...spans.map(({ to }) => to))), zone);
  const countMachines = (matching: readonly UnpatchedPeriod[]): number =>
    new Set(matching.map(({ name }) => name)).size;
  const endOfFirstDay = endOfDay(firstDay, zone);
  const points: DayPoint[] = [
    [addDays(firstDay, -1), countMachines(spans.filter(({ from }) => from < endOfFirstDay))],
  ];
  for (let day = firstDay; day <= lastDay; day = addDays(day, 1)) {
    const end = endOfDay(day, zone);
    points.push([day, countMachines(spans.filter(({ from, to }) => from < end && to >= end))]);
  }
  return points.slice(-MAX_DAYS);
}

/** Counts the machines that should be left at the end of each coming day, until all that have a date are done. */
function forecastUnpatchedByDay(dueMachines: readonly DueMachine[], { now, zone }: Present): DayPoint[] {
  const finish = lastDate(dueMachines.map(({ estimate }) => estimate));
  if (finish === undefined) return [];
  const points: DayPoint[] = [];
  // Today has its actual count, and gets a forecast too only if the work ends before midnight.
  const endsToday = localDay(finish, zone) === localDay(now, zone);
  for (let days = endsToday ? 0 : 1; days <= MAX_DAYS; days += 1) {
    const day = addDays(localDay(now, zone), days);
    const end = endOfDay(day, zone);
    const left = dueMachines.filter(({ estimate }) => estimate.kind !== 'dated' || estimate.at >= end);
    points.push([day, new Set(left.map(({ name }) => name)).size]);
    if (end > finish) break;
  }
  return points;
}
