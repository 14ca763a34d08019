/**
 * What the daily limit costs the owners who have to wait for a warning, which is the first notice of a deadline. They get
 * their time back, and operators learn which limit would do.
 */
import { type EvaluatedFinding, steadyDue } from '../findings/finding-history.ts';
import type { NoticeClock } from './notice-clock.ts';
import type { Draft } from './notice-draft.ts';
import { askedSince, changedAt, findNoticeTimes, type NoticeRow } from './notice-log.ts';
import type { LimitShortfall, NoticeDecision } from './notice-types.ts';

export const DEFAULT_OWNERS_PER_DAY = 5000;

/** Extends the owner's deadline if the limit has left her less than half of her time. The due date stays. */
export function withTimeToAct(
  finding: EvaluatedFinding,
  { row, server }: { readonly row: NoticeRow; readonly server: string },
  clock: NoticeClock,
): EvaluatedFinding {
  const notified = findNoticeTimes(row, server, finding);
  const isWarned = notified !== undefined && notified.at >= changedAt(finding);
  const isDelayed = isWarned ? notified.isDelayed : (row.heldAt ?? '') >= deadlineSetAt(finding);
  const extendedTo = isDelayed && clock.extension(finding, askedSince(notified, finding, clock.at));
  return extendedTo ? { ...finding, extendedTo } : finding;
}

/** The deadline that her notices give the owner, or that a notice would give her now. */
export function ownersDeadline(
  finding: EvaluatedFinding,
  told: { readonly row: NoticeRow; readonly server: string },
  clock: NoticeClock,
): string {
  const since = askedSince(findNoticeTimes(told.row, told.server, finding), finding, clock.at);
  return clock.askedBy(withTimeToAct(finding, told, clock), since);
}

/** Forgets that a warning was held back. Returns the row itself if none was. */
export function withoutHold(row: NoticeRow): NoticeRow {
  const { heldAt, ...rest } = row;
  return heldAt === undefined ? row : rest;
}

interface Limit {
  readonly limit: number;
  /** The number of owners, including those of this run. */
  readonly mailedToday: number;
  readonly clock: NoticeClock;
}

/**
 * Undefined if every waiting owner will be warned within the first half of her time. It assumes a run at each digest.
 * `decisions` are in the order in which owners get their turn.
 */
export function forecastShortfall(
  drafts: readonly Draft[],
  decisions: readonly NoticeDecision[],
  { limit, mailedToday, clock }: Limit,
): LimitShortfall | undefined {
  const warnings = new Map(drafts.map(({ key, warnsOf }) => [key, warnsOf]));
  const waiting = decisions.flatMap((decision) => {
    const finding = warnings.get(decision.key);
    if (finding === undefined || !('hold' in decision)) return [];
    const due = steadyDue(finding);
    const halfway = (Date.parse(deadlineSetAt(finding)) + Date.parse(due)) / 2;
    const turns = clock.digestsUntil(halfway);
    if (decision.hold === 'too many') return [{ due, turns }];
    // The wait for the next hour at which mail is sent is not the fault of the limit.
    return decision.until === undefined ? [] : [{ due, turns: Math.max(turns, 1) }];
  });
  const late = waiting.flatMap(({ due, turns }, ahead) =>
    // Today's owners count, so that the value also holds after a dry run, which has mailed none of them.
    ahead < limit * turns ? [] : { due, needed: Math.ceil((mailedToday + ahead + 1) / Math.max(turns, 1)) },
  );
  if (late.length === 0) return undefined;
  return {
    limit,
    owners: late.length,
    due: late.map(({ due }) => due).toSorted()[0]!,
    needed: late.reduce((most, { needed }) => Math.max(most, needed), 0),
  };
}

function deadlineSetAt(finding: EvaluatedFinding): string {
  const changed = changedAt(finding);
  return changed > finding.since ? changed : finding.since;
}
