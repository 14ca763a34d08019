/** Statistics of findings over a period. Open at the start + found - closed = open at the end. */

import { z } from 'zod';
import type { RecordOf } from '../../../common/record-type.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { OverdueTime } from '../findings/finding-history.ts';
import { type FindingSpan, overdueTimesIn } from '../findings/finding-records.ts';
import type { ReportPeriod } from './report-period.ts';
import { parseFindingTime } from './report-times.ts';

const Days = z.number().nullable();

export const PatchStatisticsSchema = z.object({
  openAtStart: z.int(),
  found: z
    .int()
    .describe(
      'The number of findings that were opened during the reporting period, including reopened findings',
    ),
  patched: z.int(),
  patchedLate: z
    .int()
    .describe('The number of findings that were patched, but that a scan still showed after their due date'),
  closedOtherwise: z
    .int()
    .describe(
      'The number of findings that were closed without proof of a patch, because they were withdrawn or no longer listed, or their server was deleted or started reporting again',
    ),
  open: z
    .int()
    .describe(
      'The number of findings that were open at the end of the reporting period, including exempt and overdue findings',
    ),
  overdue: z.int().describe('The number of findings that were overdue at the end of the reporting period'),
  medianDays: Days.describe(
    'The median number of days that it took to patch a finding. Null if nothing was patched',
  ),
  p90Days: Days.describe('The 90th percentile of the number of days that it took to patch a finding'),
  maxDays: Days,
});
export type PatchStatistics = RecordOf<typeof PatchStatisticsSchema>;

/** The statistics that add up, and how long each patched finding took, in milliseconds. */
export type SpanTally = Omit<PatchStatistics, 'patched' | `${string}Days`> & { readonly times: number[] };

export function tallySpans(spans: readonly FindingSpan[], period: ReportPeriod): SpanTally {
  const [from, to] = [period.from.getTime(), period.to.getTime()];
  const counts = { openAtStart: 0, found: 0, patchedLate: 0, closedOtherwise: 0, open: 0, overdue: 0 };
  const times: number[] = [];
  for (const span of spans) {
    if (!wasOpenWithin(span, period)) continue;
    const [start, end] = [parseFindingTime(span.since), endOf(span)];
    if (start >= from) counts.found += 1;
    else counts.openAtStart += 1;
    if (end > to) {
      counts.open += 1;
      if (missedDueAt(span, period.to) !== undefined) counts.overdue += 1;
    } else if (span.kind !== 'silence' && span.outcome === 'fixed') {
      times.push(end - start);
      if (overdueTimesIn(span).length > 0) counts.patchedLate += 1;
    } else counts.closedOtherwise += 1;
  }
  return { times, ...counts };
}

/** The statistics of all tallies together. */
export function patchStatistics(tallies: readonly SpanTally[]): PatchStatistics {
  const sum = (field: Exclude<keyof SpanTally, 'times'>) =>
    tallies.reduce((total, tally) => total + tally[field], 0);
  const times = new Float64Array(tallies.flatMap((tally) => tally.times)).toSorted();
  const rank = (index: number) => times[index]!;
  const middle = (times.length - 1) / 2;
  const isEmpty = times.length === 0;
  return {
    openAtStart: sum('openAtStart'),
    found: sum('found'),
    patched: times.length,
    patchedLate: sum('patchedLate'),
    closedOtherwise: sum('closedOtherwise'),
    open: sum('open'),
    overdue: sum('overdue'),
    medianDays: isEmpty ? null : inDays((rank(Math.floor(middle)) + rank(Math.ceil(middle))) / 2),
    p90Days: isEmpty ? null : inDays(rank(Math.ceil((times.length * 9) / 10) - 1)),
    maxDays: isEmpty ? null : inDays(rank(times.length - 1)),
  };
}

/** The due date that the finding is past at this instant. Undefined unless it is overdue then. */
export function missedDueAt(span: FindingSpan, instant: Date): string | undefined {
  return endOf(span) <= instant.getTime() ? undefined : firstMissedDue(span, { from: instant, to: instant });
}

/** The due date that was in force when the finding was first overdue within the period. */
export function firstMissedDue(span: FindingSpan, { from, to }: ReportPeriod): string | undefined {
  return overdueTimesIn(span).find(
    (time) => parseFindingTime(time.from) <= to.getTime() && untilOf(time) > from.getTime(),
  )?.due;
}

/** Whether the finding was open at this instant, and its owner's period had not begun. */
export function wasUnnotifiedAt(span: FindingSpan, instant: Date): boolean {
  const { unnotified } = span;
  if (unnotified === undefined || Math.min(endOf(span), untilOf(unnotified)) <= instant.getTime())
    return false;
  return parseFindingTime(unnotified.from) <= instant.getTime();
}

function untilOf({ until }: Pick<OverdueTime, 'until'>): number {
  return until === undefined ? Number.POSITIVE_INFINITY : parseFindingTime(until);
}

/** For how long any of the findings was overdue within the period, also if it has been closed since. In milliseconds. */
export function timeOverdue(spans: readonly FindingSpan[], { from, to }: ReportPeriod): number {
  const overdue: { start: number; end: number }[] = [];
  for (const span of spans)
    for (const time of overdueTimesIn(span))
      overdue.push({ start: parseFindingTime(time.from), end: Math.min(untilOf(time), to.getTime()) });
  if (overdue.length > 1) overdue.sort((a, b) => a.start - b.start);
  let [total, countedUntil] = [0, from.getTime()];
  for (const { start, end } of overdue) {
    if (end <= Math.max(start, countedUntil)) continue;
    total += end - Math.max(start, countedUntil);
    countedUntil = end;
  }
  return total;
}

export function wasOpenWithin(span: FindingSpan, { from, to }: ReportPeriod): boolean {
  return parseFindingTime(span.since) <= to.getTime() && endOf(span) >= from.getTime();
}

/** Rounded to a tenth. */
export function inDays(ms: number): number {
  return Math.round((10 * ms) / DAY_MS) / 10;
}

function endOf({ closedAt }: FindingSpan): number {
  return closedAt === undefined ? Number.POSITIVE_INFINITY : parseFindingTime(closedAt);
}
