/** The timeline of a night: one row for each hypervisor, with its migrations, its reboot and its checks. */
import { formatCount, formatDuration, formatList } from '../../../common/format.ts';
import { shortName } from '../../../common/names.ts';
import { MINUTE_MS, SECOND_MS } from '../../../common/time/duration.ts';
import { wallClockAt } from '../../../common/time/local-time.ts';
import { type Badge, badge, link, table } from '../../../core/console/parts/blocks.ts';
import { asTable, legend, percent } from '../../../core/console/parts/charts.ts';
import { type Html, type HtmlContent, html } from '../../../core/console/parts/html.ts';
import { byUrgency } from '../../../core/console/parts/icons.ts';
import { pathTo } from '../../../core/console/parts/links.ts';
import { PAGE_SIZE, paged } from '../../../core/console/parts/lists.ts';
import { clockTime, hourAndMinute, timeBetween } from '../../../core/console/parts/times.ts';
import type { Visit } from '../../../core/console/visit.ts';
import type { CampaignEntry, DefragmentEntry, MoveSpan, RebootEntry } from '../history/night-record.ts';
import type { Phase } from '../history/reboot-story.ts';
import { hasMoved } from '../history/story-moves.ts';

/** More migrations than this in a row are drawn as one block. */
const MAX_BLOCKS = 60;
const TICK_STEPS_MS = [
  ...[1, 2, 5, 10, 15, 30].map((seconds) => seconds * SECOND_MS),
  ...[1, 2, 5, 10, 15, 30, 60, 120, 180, 360, 720, 1440].map((minutes) => minutes * MINUTE_MS),
];
const MAX_TICKS = 8;

const VERDICTS: Readonly<Record<RebootEntry['verdict'], Badge>> = {
  done: { tone: 'done', word: 'rebooted' },
  failed: { tone: 'failed', word: 'failed' },
  'given back': { tone: 'held', word: 'returned to service' },
  running: { tone: 'running', word: 'in progress' },
};

/** Times are in ms since 1970. */
type Bar = readonly [mark: string, from: number, to: number];

export interface TimelineRow extends Badge {
  readonly name: string;
  readonly href: string | undefined;
  readonly entry: RebootEntry | DefragmentEntry;
  readonly from: number;
  readonly to: number;
  readonly bars: readonly Bar[];
}

/** In the order in which they began. `keptRuns` are the runs that have not expired. */
export function timelineRows(
  entries: readonly (RebootEntry | DefragmentEntry)[],
  { now, keptRuns }: { readonly now: number; readonly keptRuns: ReadonlySet<string> },
): TimelineRow[] {
  const rows = entries.flatMap((entry): TimelineRow[] => {
    const bars = barsOf(entry, now);
    if (bars.length === 0) return [];
    const label =
      entry.kind === 'reboot'
        ? { name: shortName(entry.name), ...VERDICTS[entry.verdict] }
        : ({ name: 'Defragmentation', tone: 'done', word: 'finished' } as const);
    const href = keptRuns.has(entry.run) ? pathTo('runs', entry.run) : undefined;
    const [from, to] = [Math.min(...bars.map((bar) => bar[1])), Math.max(...bars.map((bar) => bar[2]))];
    return [{ ...label, href, entry, from, to, bars }];
  });
  return rows.toSorted((a, b) => a.from - b.from);
}

function barsOf(entry: RebootEntry | DefragmentEntry, now: number): Bar[] {
  const isOpen = entry.kind === 'reboot' && entry.verdict === 'running';
  const blocks = entry.moves.map(
    ([from, to, outcome]): Bar => [
      outcome === 'failed' ? 'aborted' : 'drain',
      from,
      to ?? (isOpen ? now : from),
    ],
  );
  const moves: Bar[] =
    blocks.length > MAX_BLOCKS
      ? [['drain', blocks[0]![1], Math.max(...blocks.map((bar) => bar[2]))]]
      : blocks;
  if (entry.kind === 'defragment') return moves;
  const phase = (mark: string, { state, from, to }: Phase): Bar[] => {
    if (from === undefined) return [];
    const end = state === 'running' ? now : Date.parse(to ?? from);
    return [[state === 'failed' && mark !== 'looking' ? 'check-failed' : mark, Date.parse(from), end]];
  };
  const { drain, reboot, checks } = entry.phases;
  return [...phase('looking', drain), ...moves, ...phase('reboot', reboot), ...phase('check', checks)];
}

/** The ends of the axis, and round times between them. It shows the whole window only if that leaves the bars readable. */
export function timeAxis(
  work: { readonly from: number; readonly to: number },
  window: CampaignEntry['window'],
  zone: string,
): { from: number; to: number; step: number; ticks: number[] } {
  const [opens, closes] = window
    ? [Date.parse(window.opensAt), Date.parse(window.backBy)]
    : [work.from, work.to];
  const isWide = 2 * (work.to - work.from) >= closes - opens;
  const [from, to] = isWide ? [Math.min(opens, work.from), Math.max(closes, work.to)] : [work.from, work.to];
  const step = TICK_STEPS_MS.find((ms) => ms * MAX_TICKS >= to - from) ?? Math.ceil((to - from) / MAX_TICKS);
  const first = from + ((step - (wallClockAt(from, zone) % step)) % step);
  const ticks = Array.from({ length: Math.floor((to - first) / step) + 1 }, (_, i) => first + i * step);
  return { from, to, step, ticks };
}

/** `rows` must not be empty. If they need several pages, failures come first. */
export function nightTimeline(
  visit: Visit,
  rows: readonly TimelineRow[],
  window: CampaignEntry['window'],
): HtmlContent {
  const work = { from: rows[0]!.from, to: Math.max(...rows.map(({ to }) => to)) };
  const { ticks, ...axis } = timeAxis(work, window, visit.zone);
  const [start, span] = [axis.from, axis.to - axis.from];
  const x = (at: number): string => percent(at - start, span);
  const lateFrom = window ? Date.parse(window.startBy) : Number.POSITIVE_INFINITY;
  const isLateShown = lateFrom < start + span;
  const background = [
    isLateShown &&
      html`<rect class="closed" x="${x(lateFrom)}" width="${percent(start + span - lateFrom, span)}" height="100%"/>`,
    ticks.map((at) => html`<line class="grid" x1="${x(at)}" x2="${x(at)}" y2="100%"/>`),
  ];
  const hasSeconds = axis.step < MINUTE_MS;
  const timeOf = hasSeconds ? clockTime : hourAndMinute;
  const labels = ticks.map((at, i) => {
    // Times with seconds are too wide for a label at every tick.
    if (hasSeconds && i % 2 === 1) return undefined;
    const isMinor = i % (ticks.length > 5 ? 4 : 2) !== 0;
    const anchor = at - start > 0.96 * span ? 'end' : 'middle';
    return html`<text class="${isMinor && 'minor'}${i % 2 === 1 && ' odd'}" x="${x(at)}" y="20" text-anchor="${anchor}">${timeOf(new Date(at), visit.zone)}</text>`;
  });
  const item = (row: TimelineRow): Html => {
    const { name, href, entry, from, to, bars } = row;
    const rects = bars.map(([mark, begin, end]) => {
      const height = { looking: 2, drain: 12, aborted: 12 }[mark] ?? 18;
      return html`<rect class="${mark}" x="${x(begin)}" y="${16 - height / 2}" width="${percent(Math.max(end - begin, span / 400), span)}" height="${height}" rx="1.5"/>`;
    });
    const isRight = to - start > 0.7 * span;
    const note = noteOn(entry);
    const text =
      note &&
      !(isRight && from - start < 0.3 * span) &&
      html`<text class="note${row.tone === 'failed' && ' failed'}" x="${x(isRight ? from : to)}" dx="${isRight ? -8 : 8}" y="20" text-anchor="${isRight ? 'end' : 'start'}">${note}</text>`;
    return html`<li class="${entry.kind === 'defragment' && 'job'}">
      <span class="who-ran">${href ? link(href, name) : html`<b>${name}</b>`}${entry.kind === 'reboot' && badge(row)}</span>
      <svg aria-hidden="true">${background}${rects}${text}</svg>
      <span class="num" aria-hidden="true">${countMoved(entry.moves)}</span><span class="num" aria-hidden="true">${formatDuration(to - from)}</span>
    </li>`;
  };
  const marks = new Set(rows.flatMap(({ bars }) => bars.map(([mark]) => mark)));
  const keys = legend({
    drain: marks.has('drain') && 'Migration',
    aborted: marks.has('aborted') && 'Failed migration',
    reboot: marks.has('reboot') && 'Reboot',
    check: marks.has('check') && 'Checks',
    'check-failed': marks.has('check-failed') && 'Failed reboot or checks',
    'closed edge': isLateShown && `No new work starts after ${hourAndMinute(new Date(lateFrom), visit.zone)}`,
  });
  return paged(visit, 'timeline', rows.length > PAGE_SIZE ? rows.toSorted(byUrgency) : rows, (some) => [
    html`<div><ol class="gantt">
      <li class="axis" aria-hidden="true"><span></span><svg>${labels}</svg><span class="num">Migrations</span><span class="num">Duration</span></li>
      ${some.map(item)}</ol><div class="under">${keys}</div></div>`,
    asTable(timelineTable(visit, some)),
  ]);
}

function countMoved(moves: readonly MoveSpan[]): number {
  return moves.filter(([, , outcome]) => hasMoved(outcome)).length;
}

function noteOn(entry: RebootEntry | DefragmentEntry): string | false {
  if (entry.kind === 'defragment')
    return entry.emptied.length > 0 && `Emptied ${formatList(entry.emptied.map(shortName), 2)}`;
  const { drain, reboot, checks } = entry.phases;
  if (checks.state === 'failed') return 'A check failed';
  if (reboot.state === 'failed') return 'The reboot failed';
  if (drain.state === 'failed') return 'The drain was not completed';
  const retried = entry.moves.filter(([, , outcome]) => outcome === 'retried').length;
  return retried > 0 && `${formatCount(retried, 'migration was', 'migrations were')} retried`;
}

function timelineTable({ zone }: Visit, rows: readonly TimelineRow[]): Html {
  const cells = rows.map((row) => {
    const { name, entry, from, to } = row;
    const took = (phase: 'drain' | 'reboot' | 'checks') =>
      entry.kind === 'reboot' && timeBetween(entry.phases[phase].from, entry.phases[phase].to);
    return [
      name,
      badge(row),
      hourAndMinute(new Date(from), zone),
      countMoved(entry.moves),
      took('drain'),
      took('reboot'),
      took('checks'),
      row.tone !== 'running' && hourAndMinute(new Date(to), zone),
    ];
  });
  const titles = ['Hypervisor', 'Result', 'Started', 'Migrations', 'Drain', 'Reboot', 'Checks', 'Finished'];
  return html`<div class="tight">${table(titles, cells)}</div>`;
}
