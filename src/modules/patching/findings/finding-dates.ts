/** The state, the due date and the delay of an evaluated finding, as every list, page and mail to operators shows them. */
import { DAY_MS } from '../../../common/time/duration.ts';
import { timeOverdue } from '../reports/patch-statistics.ts';
import { parseFindingTime } from '../reports/report-times.ts';
import type { EvaluatedFinding } from './finding-history.ts';

export const FINDING_STATES = ['overdue', 'open', 'exempt', 'unknown'] as const;
export type FindingState = (typeof FINDING_STATES)[number];

export type DatedFinding = Pick<
  EvaluatedFinding,
  'due' | 'lateFrom' | 'missedDue' | 'exemptUntil' | 'isUnknown'
> & {
  readonly notNotified?: unknown;
};

/** The date after which the finding is overdue. */
export function dueInForce({ due, lateFrom = due }: DatedFinding): string {
  return lateFrom;
}

export function findingStateAt(finding: DatedFinding, now: Date): FindingState {
  const { exemptUntil, isUnknown, notNotified } = finding;
  if (exemptUntil !== undefined && parseFindingTime(exemptUntil) > now.getTime()) return 'exempt';
  if (isUnknown) return 'unknown';
  return !notNotified && parseFindingTime(dueInForce(finding)) <= now.getTime() ? 'overdue' : 'open';
}

/** The one date that people read. For an overdue finding, that is the first one that it has missed. */
export function shownDue(finding: DatedFinding, now: Date): string {
  return (findingStateAt(finding, now) === 'overdue' && finding.missedDue) || dueInForce(finding);
}

/** The whole days for which the finding has been overdue, counted as the report for auditors counts them. */
export function daysOverdue({ id, kind, since, due, overdue }: EvaluatedFinding, now: Date): number {
  const ms = timeOverdue([{ id, kind, since, due, overdue }], { from: new Date(0), to: now });
  return Math.floor(ms / DAY_MS);
}
