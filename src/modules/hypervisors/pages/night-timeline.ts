/** The timeline of a night: one row for each hypervisor, with its migrations, its reboot and its checks. */

import { formatDuration } from '../../../common/format.ts';
import { MINUTE_MS, SECOND_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { wallClockAt } from '../../../common/time/local-time.ts';
import { badge, link, remark, table } from '../../../core/console/parts/blocks.ts';
import { asTable, legend, percent } from '../../../core/console/parts/charts.ts';
import { type Html, type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { hereWith, PAGE_SIZE, paged } from '../../../core/console/parts/lists.ts';
import { clockTime, hourAndMinute, timeBetween } from '../../../core/console/parts/times.ts';
import type { Visit } from '../../../core/console/visit.ts';
import { smallestAggregate } from './fleet-map.ts';
import type { NightWindow } from './read-night.ts';
import { foldRows, type TimelineRow } from './timeline-rows.ts';

const TICK_STEPS_MS = [
  ...[1, 2, 5, 10, 15, 30].map((seconds) => seconds * SECOND_MS),
  ...[1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440].map((minutes) => minutes * MINUTE_MS),
];
const MAX_TICKS = 8;

/** The ticks are round times, `step` ms apart. */
interface TimeAxis {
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
  const first = from + ((step - (wallClockAt(from, zone) % step)) % step);
  const ticks = Array.from({ length: Math.floor((to - first) / step) + 1 }, (_, i) => first + i * step);
  return { from, to, step, ticks };
}

/** `rows` must not be empty. If they would need several pages, they are grouped as on the map of the fleet. */
export function nightTimeline(
  visit: Visit,
  rows: readonly TimelineRow[],
  window: NightWindow | undefined,
): HtmlContent {
  if (rows.length <= PAGE_SIZE) return drawTimeline(visit, rows, window);
  const { hypervisors } = visit.overview;
  const findAggregate = smallestAggregate(hypervisors);
  const groups = new Map(hypervisors.map((host) => [host.name, findAggregate(host) || host.zone]));
  const findGroup = (name: string): string => groups.get(name) || 'Others';
  const linkToGroup = (group: string): string => hereWith(visit, { group, timeline: '' });
  const members = rows.filter(({ reboot }) => reboot && findGroup(reboot.name) === visit.query.group);
  if (members.length > 0)
    return [
      remark(html`This is the timeline of ${visit.query.group}. ${link(linkToGroup(''), 'Show all groups')}`),
      drawTimeline(visit, members, window),
    ];
  return [
    remark('Successful reboots are grouped by aggregate or zone. Select a group to see its hypervisors.'),
    drawTimeline(visit, foldRows(rows, { findGroup, linkToGroup }), window),
  ];
}

function drawTimeline(
  visit: Visit,
  rows: readonly TimelineRow[],
  window: NightWindow | undefined,
): HtmlContent {
  const work = { from: Math.min(...rows.map(({ from }) => from)), to: Math.max(...rows.map(({ to }) => to)) };
  const axis = timeAxis(work, window, visit.zone);
  const lastStartAt = window ? window.startBy : Number.POSITIVE_INFINITY;
  const isLastStartShown = lastStartAt < axis.to;
  const background = [
    isLastStartShown &&
      html`<rect class="closed" x="${toX(lastStartAt, axis)}" width="${percent(axis.to - lastStartAt, axis.to - axis.from)}" height="100%"/>`,
    axis.ticks.map((at) => html`<line class="grid" x1="${toX(at, axis)}" x2="${toX(at, axis)}" y2="100%"/>`),
  ];
  const marks = new Set(rows.flatMap(({ bars }) => bars.map(([mark]) => mark)));
  const chartLegend = legend({
    drain: marks.has('drain') && 'Migration',
    aborted: marks.has('aborted') && 'Failed migration',
    reboot: marks.has('reboot') && 'Reboot',
    check: marks.has('check') && 'Checks',
    'check-failed': marks.has('check-failed') && 'Failed reboot or checks',
    'closed edge':
      isLastStartShown && `No new work starts after ${hourAndMinute(new Date(lastStartAt), visit.zone)}`,
  });
  return paged(visit, 'timeline', rows, (page) => [
    html`<div><ol class="gantt">
      <li class="axis" aria-hidden="true"><span></span><svg>${drawLabels(axis, visit.zone)}</svg><span class="num">Migrations</span><span class="num">Duration</span></li>
      ${page.map((row) => drawRow(row, axis, background))}</ol><div class="under">${chartLegend}</div></div>`,
    asTable(timelineTable(visit, page)),
  ]);
}

function toX(at: EpochMs, { from, to }: TimeAxis): string {
  return percent(at - from, to - from);
}

/** Returns 0 at the left end of the axis, and 1 at its right end. */
function toShare(at: EpochMs, { from, to }: TimeAxis): number {
  return to === from ? 0 : (at - from) / (to - from);
}

/** Narrow screens hide the labels that are marked as minor or odd. */
function drawLabels(axis: TimeAxis, zone: string): HtmlContent {
  const hasSeconds = axis.step < MINUTE_MS;
  const formatTime = hasSeconds ? clockTime : hourAndMinute;
  const majorEvery = axis.ticks.length > 5 ? 4 : 2;
  return axis.ticks.map((at, i) => {
    const isOdd = i % 2 === 1;
    // Times with seconds are too wide for a label at every tick.
    if (hasSeconds && isOdd) return undefined;
    const isMinor = i % majorEvery !== 0;
    const anchor = toShare(at, axis) > 0.96 ? 'end' : 'middle';
    return html`<text class="${isMinor && 'minor'}${isOdd && ' odd'}" x="${toX(at, axis)}" y="20" text-anchor="${anchor}">${formatTime(new Date(at), zone)}</text>`;
  });
}

function drawRow(row: TimelineRow, axis: TimeAxis, background: HtmlContent): Html {
  const { name, href, hasBadge, moved, from, to, bars } = row;
  const axisMs = axis.to - axis.from;
  const rects = bars.map(([mark, start, end]) => {
    const height = { looking: 2, drain: 12, aborted: 12 }[mark] ?? 18;
    // A check often fails within a moment, and must still be seen.
    const shortestMs = axisMs / (mark === 'check-failed' ? 80 : 400);
    const width = percent(Math.max(end - start, shortestMs), axisMs);
    return html`<rect class="${mark}" x="${toX(start, axis)}" y="${16 - height / 2}" width="${width}" height="${height}" rx="1.5"/>`;
  });
  return html`<li class="${!hasBadge && 'job'}">
      <span class="who-ran">${href ? link(href, name) : html`<b>${name}</b>`}${hasBadge && badge(row)}</span>
      <svg aria-hidden="true">${background}${rects}${drawNote(row, axis)}</svg>
      <span class="num" aria-hidden="true">${moved}</span><span class="num" aria-hidden="true">${formatDuration(to - from)}</span>
    </li>`;
}

/** The note stands after the bars, or else before them. It is left out if neither side has room. */
function drawNote({ note, tone, from, to }: TimelineRow, axis: TimeAxis): HtmlContent {
  if (!note) return undefined;
  const style = tone === 'failed' ? 'note failed' : 'note';
  const hasRoomAfter = toShare(to, axis) <= 0.7;
  const hasRoomBefore = toShare(from, axis) >= 0.3;
  if (hasRoomAfter)
    return html`<text class="${style}" x="${toX(to, axis)}" dx="14" y="20" text-anchor="start">${note}</text>`;
  return (
    hasRoomBefore &&
    html`<text class="${style}" x="${toX(from, axis)}" dx="-8" y="20" text-anchor="end">${note}</text>`
  );
}

function timelineTable({ zone }: Visit, rows: readonly TimelineRow[]): Html {
  const cells = rows.map((row) => {
    const { name, reboot, moved, from, to } = row;
    const took = (phase: 'drain' | 'reboot' | 'checks') =>
      reboot && timeBetween(reboot.phases[phase].from, reboot.phases[phase].to);
    return [
      name,
      badge(row),
      hourAndMinute(new Date(from), zone),
      moved,
      took('drain'),
      took('reboot'),
      took('checks'),
      row.tone !== 'running' && hourAndMinute(new Date(to), zone),
    ];
  });
  const titles = ['Hypervisor', 'Result', 'Started', 'Migrations', 'Drain', 'Reboot', 'Checks', 'Finished'];
  return html`<div class="tight">${table(titles, cells)}</div>`;
}
