/** Counts of findings in one small row, for metrics and pages. The row changes with the findings, not with time. */

import { memoize } from '../../../common/memoize.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { localDay } from '../../../common/time/local-time.ts';
import { dueInForce, type FindingState, findingStateAt } from '../findings/finding-dates.ts';
import type { EvaluatedFinding, EvaluatedServer } from '../findings/finding-history.ts';
import type { LimitShortfall } from '../notices/notice-types.ts';
import type { ComplianceState } from '../policy/policy.ts';
import { ruleName } from '../policy/policy-rules.ts';

type FindingGroup = {
  readonly rule: string;
  /** The day in UTC on which they were first seen. */
  readonly day: string;
  readonly due: string;
  readonly exemptUntil?: string;
  readonly notNotified?: true;
  readonly isUnknown?: true;
  readonly count: number;
};

export type FindingTotals = {
  /** From the latest run that decided for all owners. */
  readonly shortfall?: LimitShortfall | undefined;
  /** Findings that were closed before this instant are in no report. */
  readonly recordedSince: string;
  readonly servers: Readonly<Record<ComplianceState, number>>;
  readonly groups: readonly FindingGroup[];
};

export interface FindingCount {
  readonly rule: string;
  /** Days since they were first seen: `0-3d`, `4-14d`, `15-60d` or `61d+`. */
  readonly age: string;
  readonly state: FindingState;
  readonly count: number;
}

const AGES = [
  [3, '0-3d'],
  [14, '4-14d'],
  [60, '15-60d'],
] as const;

/** The word that people read for the state of a finding. */
export function nameOfState(state: string, { notNotified }: { readonly notNotified?: unknown }): string {
  return state === 'open' && notNotified ? 'not notified' : state;
}

export function groupFindings(servers: Iterable<Pick<EvaluatedServer, 'findings'>>): FindingGroup[] {
  // Equal findings share one object, so counting by identity first leaves few to compare.
  const counts = new Map<EvaluatedFinding, number>();
  for (const { findings } of servers)
    for (const one of findings) if (one.standing !== 'resolved') counts.set(one, (counts.get(one) ?? 0) + 1);
  return addUp(
    counts.entries().map(([one, count]) => ({
      rule: ruleName(one.rule),
      day: one.since.slice(0, 10),
      due: dueInForce(one),
      ...(one.exemptUntil !== undefined && { exemptUntil: one.exemptUntil }),
      ...(one.notNotified && { notNotified: true as const }),
      ...(one.isUnknown && { isUnknown: one.isUnknown }),
      count,
    })),
  );
}

export function countByRuleAndAge(groups: readonly FindingGroup[], now: Date): FindingCount[] {
  return addUp(
    groups.map((group) => {
      const days = Math.floor((now.getTime() - Date.parse(group.day)) / DAY_MS);
      const age = AGES.find(([most]) => days <= most)?.[1] ?? '61d+';
      return { rule: group.rule, age, state: findingStateAt(group, now), count: group.count };
    }),
  );
}

/** `open` includes the overdue and the unknown findings. Exempt findings count as neither. */
export type DailyCounts = {
  readonly open: number;
  readonly overdue: number;
  /** The numbers of servers with such findings. Absent if they were not counted on that day. */
  readonly servers?: { readonly open: number; readonly overdue: number };
  /** The finding that appeared on the most servers on that day. It explains a jump in the trend. */
  readonly mostCommonNew?: string;
};

/** `day` is a date in UTC. Undefined if no finding was first seen on it. */
export function mostCommonNewFinding(
  servers: Iterable<EvaluatedServer>,
  day: string,
  zone: string,
): string | undefined {
  const dayOf = memoize((time: string) => localDay(Date.parse(time), zone));
  const counts = new Map<string, number>();
  for (const { findings } of servers)
    for (const { id, since, standing } of findings)
      if (standing !== 'resolved' && dayOf(since) === day) counts.set(id, (counts.get(id) ?? 0) + 1);
  return [...counts].toSorted(([a, ofA], [b, ofB]) => ofB - ofA || compareText(a, b))[0]?.[0];
}

export function countServers(
  servers: Iterable<Pick<EvaluatedServer, 'findings'>>,
  now: Date,
): NonNullable<DailyCounts['servers']> {
  const counts = { open: 0, overdue: 0 };
  for (const { findings } of servers) {
    if (findings.some(({ standing }) => standing === 'open')) counts.open += 1;
    if (findings.some((one) => one.standing === 'open' && findingStateAt(one, now) === 'overdue'))
      counts.overdue += 1;
  }
  return counts;
}

export function dailyCounts(groups: readonly FindingGroup[], now: Date): DailyCounts {
  const sum = (state: FindingState): number =>
    groups.reduce((total, group) => total + (findingStateAt(group, now) === state ? group.count : 0), 0);
  return { open: sum('open') + sum('unknown') + sum('overdue'), overdue: sum('overdue') };
}

/** Merges rows that differ only in their count. The order does not depend on that of the input. */
function addUp<Row extends { readonly count: number }>(rows: Iterable<Row>): Row[] {
  const sums = new Map<string, Row>();
  for (const row of rows) {
    const key = JSON.stringify({ ...row, count: 0 });
    sums.set(key, { ...row, count: row.count + (sums.get(key)?.count ?? 0) });
  }
  return [...sums].toSorted(([a], [b]) => compareText(a, b)).map(([, row]) => row);
}
