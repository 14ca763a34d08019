/** The timeline of a night: one row for each hypervisor, with its migrations, its reboot and its checks. */

import { formatDuration } from '../../../../common/format.ts';
import { badge, link, remark, table } from '../../../../core/console/parts/blocks.ts';
import { asTable, legend, percent } from '../../../../core/console/parts/charts.ts';
import { type Html, type HtmlContent, html } from '../../../../core/console/parts/html.ts';
import { hereWith, PAGE_SIZE, paged } from '../../../../core/console/parts/lists.ts';
import { hourAndMinute, timeBetween } from '../../../../core/console/parts/times.ts';
import type { Visit } from '../../../../core/console/visit.ts';
import type { NightWindow } from '../../tables/nights.ts';
import { createAggregateFinder } from '../fleet-map.ts';
import { drawAxisLabels, positionOnAxis, shareOfAxis, type TimeAxis, timeAxis } from './time-axis.ts';
import { BarMark, foldRows, overallSpan, type TimelineRow } from './timeline-rows.ts';

const MARK_LABELS = {
  [BarMark.migration]: 'Migration',
  [BarMark.failedMigration]: 'Failed migration',
  [BarMark.reboot]: 'Reboot',
  [BarMark.checks]: 'Checks',
  [BarMark.failedRebootOrChecks]: 'Failed reboot or checks',
  [BarMark.takeover]: 'Takeover after a crash',
};

/** In pixels. */
const BAR_HEIGHTS: Readonly<Record<BarMark, number>> = {
  [BarMark.wholeDrain]: 2,
  [BarMark.migration]: 12,
  [BarMark.failedMigration]: 12,
  [BarMark.reboot]: 18,
  [BarMark.checks]: 18,
  [BarMark.failedRebootOrChecks]: 18,
  [BarMark.takeover]: 28,
};

/** `rows` must not be empty. If they would need several pages, they are grouped as on the map of the fleet. */
export function nightTimeline(
  visit: Visit,
  rows: readonly TimelineRow[],
  window: NightWindow | undefined,
): HtmlContent {
  if (rows.length <= PAGE_SIZE) return drawTimeline(visit, rows, window);
  const { hypervisors } = visit.overview;
  const findAggregate = createAggregateFinder(hypervisors);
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
  const axis = timeAxis(overallSpan(rows), window, visit.zone);
  const lastStartAt = window ? window.startBy : Number.POSITIVE_INFINITY;
  const isLastStartShown = lastStartAt < axis.to;
  const background = [
    isLastStartShown &&
      html`<rect class="closed" x="${positionOnAxis(lastStartAt, axis)}" width="${percent(axis.to - lastStartAt, axis.to - axis.from)}" height="100%"/>`,
    axis.ticks.map(
      (at) =>
        html`<line class="grid" x1="${positionOnAxis(at, axis)}" x2="${positionOnAxis(at, axis)}" y2="100%"/>`,
    ),
  ];
  const chartLegend = legend({
    ...labelUsedMarks(rows),
    'closed edge': isLastStartShown && `No new work starts after ${hourAndMinute(lastStartAt, visit.zone)}`,
  });
  return paged(visit, 'timeline', rows, (page) => [
    html`<div><ol class="gantt">
      <li class="axis" aria-hidden="true"><span></span><svg>${drawAxisLabels(axis, visit.zone)}</svg><span class="num">Migrations</span><span class="num">Duration</span></li>
      ${page.map((row) => drawRow(row, axis, background))}</ol><div class="under">${chartLegend}</div></div>`,
    asTable(timelineTable(visit, page)),
  ]);
}

function labelUsedMarks(rows: readonly TimelineRow[]): Record<string, string> {
  const used = new Set<string>(rows.flatMap(({ bars }) => bars.map(({ mark }) => mark)));
  return Object.fromEntries(Object.entries(MARK_LABELS).filter(([mark]) => used.has(mark)));
}

function drawRow(row: TimelineRow, axis: TimeAxis, background: HtmlContent): Html {
  const { name, href, hasBadge, moved, from, to, bars } = row;
  const axisMs = axis.to - axis.from;
  const rects = bars.map(({ mark, from: start, to: end }) => {
    const height = BAR_HEIGHTS[mark];
    // A check often fails within a moment, and must still be seen.
    const shortestMs = axisMs / (mark === BarMark.failedRebootOrChecks ? 80 : 400);
    const width = percent(Math.max(end - start, shortestMs), axisMs);
    return html`<rect class="${mark}" x="${positionOnAxis(start, axis)}" y="${16 - height / 2}" width="${width}" height="${height}" rx="1.5"/>`;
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
  const hasRoomAfter = shareOfAxis(to, axis) <= 0.7;
  const hasRoomBefore = shareOfAxis(from, axis) >= 0.3;
  if (hasRoomAfter)
    return html`<text class="${style}" x="${positionOnAxis(to, axis)}" dx="14" y="20" text-anchor="start">${note}</text>`;
  return (
    hasRoomBefore &&
    html`<text class="${style}" x="${positionOnAxis(from, axis)}" dx="-8" y="20" text-anchor="end">${note}</text>`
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
      hourAndMinute(from, zone),
      moved,
      took('drain'),
      took('reboot'),
      took('checks'),
      row.tone !== 'running' && hourAndMinute(to, zone),
    ];
  });
  const titles = ['Hypervisor', 'Result', 'Started', 'Migrations', 'Drain', 'Reboot', 'Checks', 'Finished'];
  return html`<div class="tight">${table(titles, cells)}</div>`;
}
