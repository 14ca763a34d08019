/** The chart of a deadline: the unprotected machines on each day so far, and the forecast from today on. */

import type { EpochMs, Present } from '../../../common/time/instant.ts';
import { endOfDay, localDay } from '../../../common/time/local-time.ts';
import { captioned, card, table } from '../../../core/console/parts/blocks.ts';
import {
  addDays,
  asTable,
  type DayPoint,
  dayPlot,
  legend,
  shortDay,
} from '../../../core/console/parts/charts.ts';
import { type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { type DueMachine, judgeDeadline, judgeNextDeadline } from '../state/deadline-outlook.ts';
import { lastDate } from '../state/patch-estimate.ts';

/** A time during which a machine was not protected. Without `to`, it still is not. */
export interface Exposure {
  readonly name: string;
  readonly from: string;
  readonly to?: string;
}

/** The chart shows at most this many days before today, and as many after it. */
const MAX_DAYS = 30;

/** `firstDay` is the day from which `exposures` are complete. */
export function deadlineChart(
  { now, zone }: Present,
  exposures: readonly Exposure[],
  dueMachines: readonly DueMachine[],
  firstDay = '',
): HtmlContent {
  if (exposures.length === 0) return undefined;
  const today = localDay(now, zone);
  const actual = countExposed(exposures, { now, zone }).filter(([day]) => day >= firstDay);
  const latest = actual.at(-1)!;
  const forecast = countExpected(dueMachines, { now, zone });
  const outlook = judgeNextDeadline(dueMachines, { now, zone }) ?? judgeDeadline(dueMachines, now);
  const deadline = outlook && localDay(outlook.deadline, zone);
  const isDeadlineNear =
    deadline !== undefined && deadline >= actual[0]![0] && deadline <= addDays(today, MAX_DAYS);
  const plot = dayPlot({
    description: `The number of unpatched machines has gone from ${actual[0]?.[1]} to ${latest[1]}.`,
    lines: [
      { mark: 'actual', area: 'area', points: actual },
      { mark: 'likely', points: [latest, ...forecast] },
    ],
    dots: [{ point: latest, mark: 'latest', label: `${latest[1]} left` }],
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
 * Counts the unprotected machines at the end of each day. The line starts a day earlier, with all machines that were
 * found on the first day.
 */
function countExposed(exposures: readonly Exposure[], { now, zone }: Present): DayPoint[] {
  const spans = exposures.map(({ name, from, to }) => ({
    name,
    from: Date.parse(from),
    to: to === undefined ? Infinity : Date.parse(to),
  }));
  const firstDay = localDay(Math.min(now, ...spans.map(({ from }) => from)), zone);
  const lastDay = localDay(Math.min(now, Math.max(...spans.map(({ to }) => to))), zone);
  const count = (foundBefore: EpochMs, stillExposedAt: EpochMs): number =>
    new Set(
      spans.filter(({ from, to }) => from < foundBefore && to >= stillExposedAt).map(({ name }) => name),
    ).size;
  const points: DayPoint[] = [[addDays(firstDay, -1), count(endOfDay(firstDay, zone), 0)]];
  for (let day = firstDay; day <= lastDay; day = addDays(day, 1)) {
    const end = endOfDay(day, zone);
    points.push([day, count(end, end)]);
  }
  return points.slice(-MAX_DAYS);
}

/** Counts the machines that should be left at the end of each coming day, until all that have a date are done. */
function countExpected(dueMachines: readonly DueMachine[], { now, zone }: Present): DayPoint[] {
  const finish = lastDate(dueMachines.map(({ estimate }) => estimate));
  if (finish === undefined) return [];
  const points: DayPoint[] = [];
  for (let days = 1; days <= MAX_DAYS; days += 1) {
    const day = addDays(localDay(now, zone), days);
    const end = endOfDay(day, zone);
    points.push([
      day,
      dueMachines.filter(({ estimate }) => estimate.kind !== 'dated' || estimate.at >= end).length,
    ]);
    if (end > finish) break;
  }
  return points;
}
