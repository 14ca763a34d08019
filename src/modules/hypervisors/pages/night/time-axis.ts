/** The horizontal axis of a night's timeline: its range, its ticks and their labels. */

import { MINUTE_MS, SECOND_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { wallClockAt } from '../../../../common/time/local-time.ts';
import { percent } from '../../../../core/console/parts/charts.ts';
import { type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { clockTime, hourAndMinute } from '../../../../core/console/parts/times.ts';
import type { NightWindow } from '../../tables/nights.ts';

const TICK_STEPS_MS = [
  ...[1, 2, 5, 10, 15, 30].map((seconds) => seconds * SECOND_MS),
  ...[1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440].map((minutes) => minutes * MINUTE_MS),
];

const MAX_TICKS = 8;

/** The ticks are round times, `step` ms apart. */
export interface TimeAxis {
  readonly from: EpochMs;
  readonly to: EpochMs;
  readonly step: number;
  readonly ticks: readonly EpochMs[];
}

/** The axis shows the whole window only if that leaves the bars readable. */
export function timeAxis(
  work: { readonly from: EpochMs; readonly to: EpochMs },
  window: NightWindow | undefined,
  zone: string,
): TimeAxis {
  const [opensAt, closesAt] = window ? [window.opensAt, window.backBy] : [work.from, work.to];
  const fillsHalfOfWindow = 2 * (work.to - work.from) >= closesAt - opensAt;
  const [from, to] = fillsHalfOfWindow
    ? [Math.min(opensAt, work.from), Math.max(closesAt, work.to)]
    : [work.from, work.to];
  const step = TICK_STEPS_MS.find((ms) => ms * MAX_TICKS >= to - from) ?? Math.ceil((to - from) / MAX_TICKS);
  const untilRoundTimeMs = (step - (wallClockAt(from, zone) % step)) % step;
  const firstTick = from + untilRoundTimeMs;
  const ticks = Array.from(
    { length: Math.floor((to - firstTick) / step) + 1 },
    (_, i) => firstTick + i * step,
  );
  return { from, to, step, ticks };
}

export function positionOnAxis(at: EpochMs, { from, to }: TimeAxis): string {
  return percent(at - from, to - from);
}

/** Returns 0 at the left end of the axis, and 1 at its right end. */
export function shareOfAxis(at: EpochMs, { from, to }: TimeAxis): number {
  return to === from ? 0 : (at - from) / (to - from);
}

/** Narrow screens hide the labels that are marked as minor or odd. */
export function drawAxisLabels(axis: TimeAxis, zone: string): HtmlContent {
  const hasSeconds = axis.step < MINUTE_MS;
  const formatTime = hasSeconds ? clockTime : hourAndMinute;
  const majorEvery = axis.ticks.length > 5 ? 4 : 2;
  return axis.ticks.map((at, i) => {
    const isOdd = i % 2 === 1;
    // Times with seconds are too wide for a label at every tick.
    if (hasSeconds && isOdd) return undefined;
    const isMinor = i % majorEvery !== 0;
    const anchor = shareOfAxis(at, axis) > 0.96 ? 'end' : 'middle';
    return html`<text class="${isMinor && 'minor'}${isOdd && ' odd'}" x="${positionOnAxis(at, axis)}" y="20" text-anchor="${anchor}">${formatTime(at, zone)}</text>`;
  });
}
