/** Whether a deadline will be met, from the due date and the prospect of each machine. */

import { formatCount, formatDay, formatList } from '../../../common/format.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs, Present } from '../../../common/time/instant.ts';
import { localDay } from '../../../common/time/local-time.ts';
import type { HoldUp } from './hold-up.ts';

/**
 * When a machine should be patched. It is `stuck` if somebody has to act first, and `undated` if no forecast covers
 * it.
 */
export type Prospect = EpochMs | 'stuck' | 'undated';

export interface DueMachine {
  readonly name: string;
  readonly due: EpochMs;
  readonly prospect: Prospect;
  readonly isController?: boolean;
  /** No reboot would meet this deadline, for example because no mirror has the fix. */
  readonly needsMoreThanReboot?: boolean;
  readonly holdUp?: HoldUp;
}

/** The worst outlook comes first. */
const OUTLOOKS = ['overdue', 'late', 'stuck', 'undated', 'on-track'] as const;

const MAX_NAMED = 3;

export interface DeadlineOutlook {
  readonly kind: (typeof OUTLOOKS)[number];
  /** The earliest due date of the machines with the worst outlook. */
  readonly deadline: EpochMs;
  /** The machines that have missed their due date, or will as things stand. */
  readonly atRisk: readonly DueMachine[];
  /** The machines at risk that miss `deadline` itself, and not a later due date. */
  readonly missing: readonly DueMachine[];
  /** When the last machine that has a date should be patched. */
  readonly finish: EpochMs | undefined;
}

function judgeMachine({ due, prospect }: DueMachine, now: EpochMs): DeadlineOutlook['kind'] {
  if (due < now) return 'overdue';
  if (typeof prospect !== 'number') return prospect;
  return prospect > due ? 'late' : 'on-track';
}

/** Returns undefined if nothing is due. A machine may be listed with several due dates. */
export function judgeDeadline(machines: readonly DueMachine[], now: EpochMs): DeadlineOutlook | undefined {
  const byKind = Object.groupBy(machines, (machine) => judgeMachine(machine, now));
  const kind = OUTLOOKS.find((outlook) => outlook in byKind);
  if (kind === undefined) return undefined;
  const { overdue = [], late = [], stuck = [] } = byKind;
  const worst = byKind[kind] ?? [];
  const deadline = Math.min(...worst.map(({ due }) => due));
  const atRisk = [...overdue, ...late, ...stuck];
  // An hour of tolerance is needed, because the due dates from one survey differ by minutes.
  const missing = atRisk.filter(({ due }) => due < deadline + HOUR_MS);
  return {
    kind,
    deadline,
    atRisk: withoutDuplicates(atRisk),
    missing: withoutDuplicates(missing),
    finish: lastDate(machines.map(({ prospect }) => prospect)),
  };
}

/**
 * Judges the due dates that are still to come after one that has passed or needs somebody. One blocked machine can last
 * for months, and must not hide how the rounds after it are going.
 */
export function judgeNextDeadline(
  machines: readonly DueMachine[],
  { now, zone }: Present,
): DeadlineOutlook | undefined {
  const worst = judgeDeadline(machines, now);
  if (worst?.kind !== 'overdue' && worst?.kind !== 'stuck') return undefined;
  const worstDay = localDay(worst.deadline, zone);
  const later = machines.filter(({ due }) => due >= now && localDay(due, zone) > worstDay);
  return judgeDeadline(later, now);
}

export function lastDate(prospects: readonly Prospect[]): number | undefined {
  const dates = prospects.filter((prospect) => typeof prospect === 'number');
  return dates.length === 0 ? undefined : Math.max(...dates);
}

/** Returns `4 hypervisors`, or `4 machines` if there is a controller among them. */
export function countMachines(machines: readonly { readonly isController?: boolean }[]): string {
  return formatCount(
    machines.length,
    machines.some(({ isController }) => isController) ? 'machine' : 'hypervisor',
  );
}

/** `date` is the deadline as the reader should see it. */
export function describeOutlook(outlook: DeadlineOutlook, date: string): string {
  switch (outlook.kind) {
    case 'overdue':
      return `The deadline of ${date} has passed for ${nameMachines(outlook.missing)}.`;
    case 'late':
      return describeMiss(outlook, date);
    case 'stuck':
      return `The deadline of ${date} will be missed for ${nameMachines(outlook.missing)} unless somebody acts.`;
    case 'undated':
      return `The deadline is ${date}, and there is no forecast for it yet.`;
    case 'on-track':
      return `The deadline of ${date} should be met.`;
  }
}

/** Answers "will we make it?". */
export function describeDeadline(machines: readonly DueMachine[], { now, zone }: Present): string {
  const outlook = judgeDeadline(machines, now);
  if (outlook === undefined) return '';
  const day = (time: EpochMs): string => formatDay(time, zone, now);
  const sentences = [describeOutlook(outlook, day(outlook.deadline))];
  const earliestUndated = Math.min(
    ...machines.filter(({ prospect }) => prospect === 'undated').map(({ due }) => due),
  );
  if (earliestUndated < outlook.deadline && day(earliestUndated) !== day(outlook.deadline))
    sentences.push(`There is no forecast yet for the earlier deadline of ${day(earliestUndated)}.`);
  const next = judgeNextDeadline(machines, { now, zone });
  if (next !== undefined) sentences.push(describeOutlook(next, day(next.deadline)));
  const dated = withoutDuplicates(machines.filter(({ prospect }) => typeof prospect === 'number'));
  if (outlook.finish !== undefined)
    sentences.push(`${countMachines(dated)} should be done by ${day(outlook.finish)}.`);
  return sentences.join(' ');
}

/** Returns the earliest due date of each machine, by its name. */
export function earliestDueDates(machines: readonly DueMachine[]): Record<string, number> {
  const latestFirst = machines.toSorted((a, b) => b.due - a.due);
  return Object.fromEntries(latestFirst.map(({ name, due }) => [name, due]));
}

function describeMiss({ atRisk, missing }: DeadlineOutlook, date: string): string {
  const names = missing.map(({ name }) => name);
  const verdict = `The deadline of ${date} will be missed for ${nameMachines(missing)}.`;
  const others = atRisk.filter(({ name }) => !names.includes(name));
  return others.length === 0
    ? verdict
    : `${verdict} A later deadline is at risk for ${countMachines(others)}.`;
}

/** Names a few machines, and counts many. */
function nameMachines(machines: readonly DueMachine[]): string {
  return machines.length <= MAX_NAMED
    ? formatList(machines.map(({ name }) => name))
    : countMachines(machines);
}

function withoutDuplicates(machines: readonly DueMachine[]): DueMachine[] {
  return [...new Map(machines.map((machine) => [machine.name, machine])).values()];
}
