/** Patch statistics by period: time to patch, carried-over findings, and nothing counted twice. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { FindingSpan } from '../../../../src/modules/patching/findings/finding-records.ts';
import {
  inDays,
  patchStatistics,
  tallySpans,
  timeOverdue,
} from '../../../../src/modules/patching/reports/patch-statistics.ts';
import { parsePeriod } from '../../../../src/modules/patching/reports/report-period.ts';
import { dayAfter } from '../support/polls.ts';

const HERE = { now: new Date('2026-11-20T23:30:00Z'), zone: 'Europe/Berlin' };

/** Due after seven days. */
function span(found: number, took?: number, outcome: FindingSpan['outcome'] = 'fixed'): FindingSpan {
  const at = (days: number) => dayAfter(found + days).toISOString();
  return {
    id: 'CVE-1',
    kind: 'advisory',
    since: at(0),
    due: at(7),
    ...(took !== undefined && { closedAt: at(took), outcome }),
  };
}

const days = (first: number, end: number) => ({
  from: dayAfter(first),
  to: new Date(dayAfter(end).getTime() - 1),
});

/** Each span has a tally of its own, as if it were of another project. */
const statisticsOf = (...[spans, period]: Parameters<typeof tallySpans>) =>
  patchStatistics(spans.map((one) => tallySpans([one], period)));

it('calculates the time to patch only from patched findings', () => {
  const patched = [1, 2, 3, 4, 5, 6, 7, 8, 9, 20].map((took) => span(0, took));
  const others = [
    span(0, 1, 'withdrawn'),
    span(0, 1, 'deleted'),
    span(-5, 60),
    span(29),
    span(-9, 2),
    span(30),
  ];

  expect(statisticsOf([...patched, ...others], days(0, 30))).toEqual({
    openAtStart: 1,
    found: 13,
    patched: 10,
    patchedLate: 3,
    closedOtherwise: 2,
    open: 2,
    overdue: 1,
    medianDays: 5.5,
    p90Days: 9,
    maxDays: 20,
  });
});

it('starts each report period with the findings that the previous period left open, and counts nothing twice', async () => {
  const spans = fc.array(
    fc.tuple(fc.nat(20), fc.option(fc.nat(10), { nil: undefined })).map(([found, took]) => span(found, took)),
  );
  await fc.assert(
    fc.property(spans, (all) => {
      const [first, second] = [statisticsOf(all, days(5, 10)), statisticsOf(all, days(10, 15))];
      expect(second.openAtStart).toBe(first.open);
      expect(statisticsOf(all, days(5, 15))).toMatchObject({
        found: first.found + second.found,
        patched: first.patched + second.patched,
      });
    }),
  );
});

it.each([
  ['1d', '2026-11-20T23:00Z', '2026-11-20T23:30Z'],
  ['2026-10', '2026-09-30T22:00Z', '2026-10-31T22:59:59.999Z'],
  ['2026-Q4', '2026-09-30T22:00Z', '2026-11-20T23:30Z'],
  ['2025', '2024-12-31T23:00Z', '2025-12-31T22:59:59.999Z'],
  ['2026-11-01..2026-11-15', '2026-10-31T23:00Z', '2026-11-15T22:59:59.999Z'],
])('reads the report period %s as whole days in the local time zone', (text, from, to) => {
  expect(parsePeriod(text, HERE)).toEqual({ from: new Date(from), to: new Date(to) });
});

it.each([
  ['', 'not a valid period'],
  ['2026-13', 'not a valid period'],
  ['2026-02-30', 'not a valid period'],
  ['2026-11-15..2026-11-01', 'ends before it begins'],
  ['2026-12', 'is in the future'],
])('rejects the report period "%s"', (text, fault) => {
  expect(parsePeriod(text, HERE)).toEqual({ fault: expect.stringContaining(fault) });
});

it.each<[string, FindingSpan[], number]>([
  ['was patched in time', [span(10, 6)], 0],
  ['was patched late, but before the end', [span(10, 10)], 3],
  ['may have been patched in time', [{ ...span(10, 10), mayBeInTime: true }], 0],
  ['was late only before the period', [span(0, 9)], 0],
  ['is late from before its start until after its end', [span(0)], 30],
  ['was late for two findings at once, and again later', [span(10, 10), span(11, 10), span(25, 9)], 6],
])('counts the days on which a server was overdue if it %s', (_, spans, late) => {
  expect(inDays(timeOverdue(spans, days(10, 40)))).toBe(late);
});
