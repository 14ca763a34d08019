/**
 * When a finding is overdue: after its due date, and outside its exemptions. That follows from stored rows alone.
 * A change of a row that would alter the answer for the past first stores that answer.
 */
import { compareText } from '../../../common/text/compare-text.ts';
import type { GrantLookup } from '../policy/exemptions.ts';
import { latestTime } from '../reports/report-times.ts';
import {
  awaitsNotice,
  type OverdueTime,
  type ServerHistory,
  type TrackedFinding,
  unknownSince,
} from './finding-history.ts';
import { toIsoSeconds } from './finding-lifecycle.ts';

/** The row of a server, and the stored exemptions that apply to it. */
export interface StoredFindings {
  readonly history: ServerHistory;
  readonly grantOf: GrantLookup;
}

/** The due date that is in force, and all times for which the finding is overdue if nothing changes. */
export function overdueTimesOf(
  known: TrackedFinding,
  stored: StoredFindings,
): { due: string; overdue: OverdueTime[] } {
  const { due, overdue } = timesIfOpen(known, stored);
  const unknown = unknownSince(known);
  if (unknown === undefined) return { due, overdue };
  return { due, overdue: overdueBefore(overdue, latestTime([unknown, known.settled?.at])!) };
}

function timesIfOpen(
  known: TrackedFinding,
  { history: { pausedAt }, grantOf }: StoredFindings,
): { due: string; overdue: OverdueTime[] } {
  const since = known.reopenedAt ?? known.since;
  const overdue = (known.settled?.overdue ?? []).filter(({ from }) => from >= since);
  const exempt = (grantOf(known, { isUrgent: known.hasUrgentRule === true })?.all ?? [])
    .map(({ exemption: { from = 0, promisedUntil }, endsAt }) => ({
      start: toIsoSeconds(new Date(from)),
      end: toIsoSeconds(endsAt),
      promised: promisedUntil === undefined ? undefined : toIsoSeconds(new Date(promisedUntil)),
    }))
    .toSorted((a, b) => compareText(a.start, b.start));
  let { due } = known;
  if (awaitsNotice(known)) return { due, overdue };
  let from = latestTime([due, since, known.settled?.at, known.unnotified?.until])!;
  // The next poll postpones the due date of a stopped server, so it cannot be missed until then.
  if (pausedAt !== undefined && due > pausedAt)
    return { due: latestTime([due, ...exempt.map(({ end }) => end)])!, overdue };
  for (const { start, end: realEnd, promised } of exempt) {
    if (start > from) overdue.push({ due, from, until: start });
    const wasInTime = realEnd >= since && overdue.every((time) => time.from > latestTime([start, realEnd])!);
    const end = promised !== undefined && wasInTime ? endForOwner(known, realEnd, promised) : realEnd;
    // An end is cut to the minute, so it may lie just before its start.
    [due, from] = [latestTime([due, end])!, latestTime([from, start, end])!];
  }
  return { due, overdue: [...overdue, { due, from }] };
}

/** An early end holds from the deadline in the notice of it. Without a notice, the end that she was promised holds. */
function endForOwner({ warnings = [] }: TrackedFinding, end: string, promised: string): string {
  const { due = promised } = warnings.find(({ at }) => at >= end) ?? {};
  return due < promised ? due : promised;
}

/** The part of these times that lies before `end`. */
export function overdueBefore(times: readonly OverdueTime[], end: string): Required<OverdueTime>[] {
  return times
    .filter(({ from }) => from < end)
    .map(({ due, from, until = end }) => ({ due, from, until: until < end ? until : end }));
}

/** The row to store for a change at `now`. Returns `after.history` itself if the change leaves the past alone. */
export function keepPast(before: StoredFindings, after: StoredFindings, now: string): ServerHistory {
  const earlier = new Map(before.history.cases.map((known) => [known.id, known]));
  const cases = after.history.cases.map((known) => {
    const old = earlier.get(known.id);
    if (old === undefined || !isSameSpan(old, known) || (old.due >= now && known.due >= now)) return known;
    const was = overdueBefore(overdueTimesOf(old, before).overdue, now);
    const is = overdueBefore(overdueTimesOf(known, after).overdue, now);
    return JSON.stringify(was) === JSON.stringify(is)
      ? known
      : { ...known, settled: { at: now, overdue: was } };
  });
  return cases.every((known, i) => known === after.history.cases[i])
    ? after.history
    : { ...after.history, cases };
}

/** A finding that was closed or renewed has its past in the archive. */
function isSameSpan(old: TrackedFinding, known: TrackedFinding): boolean {
  return old.resolvedAt === undefined && known.resolvedAt === undefined && old.since === known.since;
}
