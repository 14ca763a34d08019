/** The trend of servers with open and overdue findings, with the advisories behind its largest jumps. Missed checks leave gaps. */
import { captioned, card, link, remark, table } from '../../../core/console/parts/blocks.ts';
import { addDays, asTable, dayPlot, legend, shortDay } from '../../../core/console/parts/charts.ts';
import { csvDownload } from '../../../core/console/parts/csv-download.ts';
import { type Html, html } from '../../../core/console/parts/html.ts';
import type { ConsoleDownload, Visit } from '../../../core/console/visit.ts';
import type { DailyCounts } from '../reports/finding-counts.ts';
import { PATCH_DAILY_COUNTS } from '../tables.ts';

const DAYS = 90;
const MAX_JUMPS = 3;
/** A smaller increase is ordinary noise, and gets no label. */
const JUMP_FACTOR = 1.2;
/** Labels that are closer together than this share of the axis would overlap. */
const LABEL_SHARE = 1 / 6;
/** An interval that is this much longer than the usual one means that a check was missed. */
const GAP_FACTOR = 1.5;

type Day = DailyCounts & { readonly day: string };

function inOrder(counts: ReadonlyMap<string, DailyCounts>): Day[] {
  return [...counts].map(([day, count]) => ({ ...count, day })).toSorted((a, b) => (a.day < b.day ? -1 : 1));
}

function msBetween(a: Day, b: Day): number {
  return Math.abs(Date.parse(b.day) - Date.parse(a.day));
}

export function trendCard(counts: ReadonlyMap<string, DailyCounts>, now: Date): Html {
  const oldest = addDays(now.toISOString().slice(0, 10), -DAYS);
  const recent = inOrder(counts).filter(({ day }) => day > oldest);
  // One advisory with hundreds of CVEs would flatten a chart of findings, so that is shown only while servers are uncounted.
  const byServer = recent.flatMap((one) => (one.servers ? { ...one, ...one.servers } : []));
  const [days, unit] = byServer.length > 1 ? [byServer, 'Servers'] : [recent, 'Findings'];
  const title = unit === 'Servers' ? 'Servers with open and overdue findings' : 'Open and overdue findings';
  const [first, last] = [days[0], days.at(-1)];
  if (first === undefined || last === undefined || first === last)
    return card(title, remark('The trend will appear after two days of checks.'));
  const stretches = withoutGaps(days);
  const pointOf = (kind: 'open' | 'overdue') => (one: Day) => [one.day, one[kind]] as const;
  const [open, overdue] = [pointOf('open'), pointOf('overdue')];
  const plot = dayPlot({
    description: `${unit} went from ${first.open} to ${last.open}, and the overdue ones from ${first.overdue} to ${last.overdue}.`,
    lines: stretches.flatMap((some) => [
      { mark: 'actual', area: 'area', points: some.map(open) },
      { mark: 'overdue', area: 'overdue-area', points: some.map(overdue) },
    ]),
    dots: [
      // A single day makes no line.
      ...stretches
        .filter((some) => some.length === 1)
        .flat()
        .flatMap((one) => [
          { point: open(one), mark: 'latest' },
          { point: overdue(one), mark: 'late' },
        ]),
      ...largestJumps(days).map((one) => ({ point: open(one), note: one.mostCommonNew ?? '' })),
      { point: open(last), mark: 'latest', label: `${last.open} open` },
      { point: overdue(last), mark: 'late', label: `${last.overdue} overdue` },
    ],
  });
  const keys = legend({ actual: 'Open, including overdue', overdue: 'Overdue' }, 'line');
  const rows = days.toReversed().map((one) => [shortDay(one.day), one.open, one.overdue, one.mostCommonNew]);
  return card(
    captioned(title, `${shortDay(first.day)} to ${shortDay(last.day)}`),
    [
      html`<div>${plot}<div class="under">${keys}</div></div>`,
      asTable(table(['Day', 'Open', 'Overdue', 'Most common new finding'], rows)),
    ],
    link('/compliance/trend.csv', 'Export CSV'),
  );
}

export async function trendCsv({ control }: Visit): Promise<ConsoleDownload> {
  const rows = inOrder(await control.rows(PATCH_DAILY_COUNTS)).map(
    ({ day, open, overdue, mostCommonNew = '' }) => [day, String(open), String(overdue), mostCommonNew],
  );
  const columns = ['day', 'open', 'overdue', 'most common new finding'];
  return csvDownload('findings-trend.csv', columns, async () => ({ rows, next: undefined }));
}

/** Splits the days where a check was missed. Sites check at different intervals, so the median counts as the usual one. */
function withoutGaps(days: readonly Day[]): Day[][] {
  const intervals = days.slice(1).map((one, i) => msBetween(days[i]!, one));
  const usual = intervals.toSorted((a, b) => a - b)[Math.floor(intervals.length / 2)] ?? 0;
  const stretches: Day[][] = [];
  for (const [i, one] of days.entries())
    if (i === 0 || intervals[i - 1]! > GAP_FACTOR * usual) stretches.push([one]);
    else stretches.at(-1)!.push(one);
  return stretches;
}

function largestJumps(days: readonly Day[]): Day[] {
  const room = LABEL_SHARE * msBetween(days[0]!, days.at(-1)!);
  const jumps = days
    .slice(1)
    .map((one, i) => ({ one, before: days[i]!.open }))
    .filter(({ one, before }) => one.mostCommonNew !== undefined && one.open > JUMP_FACTOR * before)
    .toSorted((a, b) => b.one.open - b.before - (a.one.open - a.before));
  const labelled: Day[] = [];
  for (const { one } of jumps)
    if (labelled.every((other) => msBetween(one, other) > room)) labelled.push(one);
  return labelled.slice(0, MAX_JUMPS);
}
