/** Whether a deadline will be met, from the due date and the estimate of each machine. */

import { formatCount, formatDay, formatList } from '../../../../common/format.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import { SAME_DATE_MS } from '../../planner/urgency.ts';
import { countAwaitedServers, lastDate, type PatchEstimate } from '../forecast/patch-estimate.ts';
import type { PatchDelay } from './patch-delay.ts';

export interface DueMachine {
  readonly name: string;
  readonly dueAt: EpochMs;
  readonly estimate: PatchEstimate;
  readonly isController?: boolean;
  /** No reboot would meet this deadline, for example because no mirror has the fix. */
  readonly needsMoreThanReboot?: boolean;
  readonly delay?: PatchDelay;
  /** Only owners who have been asked are in the way. Until this time, no operator has to act. */
  readonly ownersHaveUntil?: EpochMs;
  /** It was patched at its last successful check, and is due only because that check is too old. */
  readonly hasExpiredProof?: boolean;
}

/** The worst outlook comes first. The values are stored in the record of what operators were told. */
export const Outlook = {
  overdue: 'overdue',
  late: 'late',
  needsSomebody: 'stuck',
  awaitsOwners: 'waiting',
  noForecast: 'undated',
  onTrack: 'on-track',
} as const;

const OUTLOOKS = Object.values(Outlook);

const MAX_NAMED = 3;

export interface DeadlineOutlook {
  readonly kind: (typeof OUTLOOKS)[number];
  /** The earliest due date of the machines with the worst outlook. */
  readonly deadline: EpochMs;
  /** The machines that have missed their due date, or will as things stand. */
  readonly atRisk: readonly DueMachine[];
  /** The machines at risk that miss `deadline` itself, and not a later due date. */
  readonly missingDeadline: readonly DueMachine[];
  /** The machines that have missed any due date. */
  readonly overdue: readonly DueMachine[];
  /** The machines whose owners still have time. They are not at risk. */
  readonly awaitingOwners: readonly DueMachine[];
}

/** Whether the machine has a date, and that date misses its deadline. */
export function isExpectedLate({ dueAt, estimate }: DueMachine): boolean {
  return estimate.kind === 'dated' && estimate.at > dueAt;
}

export function isAwaitingOwners({ ownersHaveUntil = 0 }: DueMachine, now: EpochMs): boolean {
  return now < ownersHaveUntil;
}

function judgeMachine(machine: DueMachine, now: EpochMs): DeadlineOutlook['kind'] {
  if (machine.dueAt < now) return Outlook.overdue;
  if (isAwaitingOwners(machine, now)) return Outlook.awaitsOwners;
  if (machine.estimate.kind === 'needs-somebody') return Outlook.needsSomebody;
  if (machine.estimate.kind === 'no-forecast') return Outlook.noForecast;
  return isExpectedLate(machine) ? Outlook.late : Outlook.onTrack;
}

/** Returns undefined if nothing is due. A machine may be listed with several due dates. */
export function judgeDeadline(machines: readonly DueMachine[], now: EpochMs): DeadlineOutlook | undefined {
  const byKind = Object.groupBy(machines, (machine) => judgeMachine(machine, now));
  const kind = OUTLOOKS.find((outlook) => outlook in byKind);
  if (kind === undefined) return undefined;

  const worst = byKind[kind] ?? [];
  const deadline = Math.min(...worst.map(({ dueAt }) => dueAt));
  const atRisk = [Outlook.overdue, Outlook.late, Outlook.needsSomebody].flatMap((risk) => byKind[risk] ?? []);
  const missingDeadline = atRisk.filter(({ dueAt }) => dueAt < deadline + SAME_DATE_MS);
  return {
    kind,
    deadline,
    atRisk: withoutDuplicates(atRisk),
    missingDeadline: withoutDuplicates(missingDeadline),
    overdue: withoutDuplicates(byKind[Outlook.overdue] ?? []),
    awaitingOwners: byKind[Outlook.awaitsOwners] ?? [],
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
  if (worst?.kind !== Outlook.overdue && worst?.kind !== Outlook.needsSomebody) return undefined;
  const worstDay = localDay(worst.deadline, zone);
  const later = machines.filter(({ dueAt }) => dueAt >= now && localDay(dueAt, zone) > worstDay);
  return judgeDeadline(later, now);
}

/** Returns `4 hypervisors`, or `4 machines` if there is a controller among them. */
export function countMachines(machines: readonly { readonly isController?: boolean }[]): string {
  return formatCount(
    machines.length,
    machines.some(({ isController }) => isController) ? 'machine' : 'hypervisor',
  );
}

/** Whether the machines at risk are not known to be late, and only need a new check. */
export function isOnlyUnconfirmed({ atRisk }: DeadlineOutlook): boolean {
  return atRisk.length > 0 && atRisk.every(({ hasExpiredProof }) => hasExpiredProof);
}

/** `date` is the deadline as the reader should see it. */
export function describeOutlook(outlook: DeadlineOutlook, date: string): string {
  return [describeVerdict(outlook, date), ...describeOthersAtRisk([outlook])].join(' ');
}

function describeVerdict(outlook: DeadlineOutlook, date: string): string {
  if (isOnlyUnconfirmed(outlook))
    return `The last successful check of ${nameMachines(outlook.atRisk)} found the fix, but is too old to count.`;
  switch (outlook.kind) {
    case Outlook.overdue:
      return describePassed(outlook, date);
    case Outlook.late:
      return `The deadline of ${date} will be missed for ${nameMachines(outlook.missingDeadline)}.`;
    case Outlook.needsSomebody:
      return describeCondition(outlook.missingDeadline, date);
    case Outlook.awaitsOwners:
      return describeWait(outlook, date);
    case Outlook.noForecast:
      return `The deadline is ${date}, and there is no forecast for it yet.`;
    case Outlook.onTrack:
      return `The deadline of ${date} should be met.`;
  }
}

/** Answers "will we make it?". `subject` stands for all of these machines, as in "The other 2". */
export function describeDeadline(
  machines: readonly DueMachine[],
  present: Present,
  subject?: string,
): string {
  const { now, zone } = present;
  const outlook = judgeDeadline(machines, now);
  if (outlook === undefined) return '';
  if (outlook.kind === Outlook.onTrack) return describeOnTrack(machines, present, subject);
  const day = (time: EpochMs): string => formatDay(time, zone, now);
  const sentences =
    outlook.atRisk.length > 0
      ? describeDangers(machines, present)
      : [describeVerdict(outlook, day(outlook.deadline))];
  const earliestUndated = Math.min(
    ...machines.filter(({ estimate }) => estimate.kind === 'no-forecast').map(({ dueAt }) => dueAt),
  );
  if (earliestUndated < outlook.deadline && day(earliestUndated) !== day(outlook.deadline))
    sentences.push(`There is no forecast yet for the earlier deadline of ${day(earliestUndated)}.`);
  const next = judgeNextDeadline(machines, present);
  if (next?.atRisk.length === 0) sentences.push(describeVerdict(next, day(next.deadline)));
  return [...sentences, ...describeFinish(machines, present)].join(' ');
}

/** Accounts for every machine at risk, in a sentence each for the worst deadline, the next one, and all others. */
export function describeDangers(machines: readonly DueMachine[], present: Present): string[] {
  const { now, zone } = present;
  const outlooks = [judgeDeadline(machines, now), judgeNextDeadline(machines, present)].flatMap((outlook) =>
    outlook?.atRisk.length ? outlook : [],
  );
  return [
    ...outlooks.map((outlook) => describeVerdict(outlook, formatDay(outlook.deadline, zone, now))),
    ...describeOthersAtRisk(outlooks),
  ];
}

/** The machines at risk that the verdicts on these outlooks leave out. The worst outlook comes first. */
function describeOthersAtRisk(outlooks: readonly DeadlineOutlook[]): string[] {
  const told = outlooks.flatMap((outlook) =>
    isOnlyUnconfirmed(outlook) ? outlook.atRisk : [...outlook.missingDeadline, ...outlook.overdue],
  );
  const others = except(outlooks[0]?.atRisk ?? [], told);
  if (others.length === 0) return [];
  return [`${nameOthers(others)} ${others.every(isExpectedLate) ? 'will' : 'may'} miss another deadline.`];
}

/** The last machine can be done after the first deadline, if its own is later. */
function describeOnTrack(machines: readonly DueMachine[], { now, zone }: Present, subject?: string): string {
  const day = (time: EpochMs): string => formatDay(time, zone, now);
  const deadline = Math.min(...machines.map(({ dueAt }) => dueAt));
  const finish = lastDate(machines.map(({ estimate }) => estimate))!;
  const done = `${subject ?? countMachines(withoutDuplicates(machines))} should be done by ${day(finish)}`;
  if (finish <= deadline) return `${done}, in time for the deadline of ${day(deadline)}.`;
  const first = withoutDuplicates(machines.filter(({ dueAt }) => day(dueAt) === day(deadline)));
  return `${done}. Every deadline should be met; the next is ${day(deadline)}, for ${first.length} of them.`;
}

/** Follows sentences about the machines that are not on track, so it says whether it means those or others. */
function describeFinish(machines: readonly DueMachine[], { now, zone }: Present): string[] {
  const finish = lastDate(machines.map(({ estimate }) => estimate));
  if (finish === undefined) return [];
  const dated = withoutDuplicates(machines.filter(({ estimate }) => estimate.kind === 'dated'));
  const offTrack = new Set(
    machines.filter((machine) => judgeMachine(machine, now) !== Outlook.onTrack).map(({ name }) => name),
  );
  const by = `should be done by ${formatDay(finish, zone, now)}.`;
  if (!dated.some(({ name }) => offTrack.has(name))) return [`${formatCount(dated.length, 'other')} ${by}`];
  if (dated.length === 1) return [`${dated[0]!.name} ${by}`];
  return [`In all, ${countMachines(dated)} ${by}`];
}

/** Returns the earliest due date of each machine, by its name. */
export function earliestDueDates(machines: readonly DueMachine[]): Record<string, number> {
  const latestFirst = machines.toSorted((a, b) => b.dueAt - a.dueAt);
  return Object.fromEntries(latestFirst.map(({ name, dueAt }) => [name, dueAt]));
}

export function lackOnlyCorrectedKernel(machines: readonly DueMachine[]): boolean {
  return machines.every(({ estimate }) => estimate.kind === 'needs-somebody' && estimate.awaitsKernel);
}

function describeWait({ awaitingOwners }: DeadlineOutlook, date: string): string {
  const machines = withoutDuplicates(awaitingOwners);
  const [is, it] = machines.length === 1 ? ['is', 'it'] : ['are', 'the first'];
  return `${nameMachines(machines)} ${is} waiting for owners. If that lasts, ${it} will be late after ${date}.`;
}

function describeCondition(machines: readonly DueMachine[], date: string): string {
  const names = nameMachines(machines);
  if (lackOnlyCorrectedKernel(machines))
    return `The deadline of ${date} will be missed for ${names} unless a corrected kernel comes in time.`;
  const awaited = countAwaitedServers(machines.map(({ estimate }) => estimate));
  if (awaited === undefined)
    return `The deadline of ${date} will be missed for ${names} unless somebody acts.`;
  const wait = `${names} ${machines.length === 1 ? 'is' : 'are'} waiting for ${formatCount(awaited, 'server')} to end`;
  return `${wait}. If that takes until ${date}, the deadline will be missed.`;
}

/** Whether the deadline is at risk only because servers that cannot be migrated have yet to end. */
export function isOnlyWaiting({ kind, atRisk }: DeadlineOutlook): boolean {
  return (
    kind === Outlook.needsSomebody &&
    countAwaitedServers(atRisk.map(({ estimate }) => estimate)) !== undefined
  );
}

/**
 * Whether the machine is at risk, and an operator has to act. She need not while there is time for its servers to end, or
 * for a corrected kernel to come. Mails and `status` both ask here.
 */
export function isUpToOperators(machine: DueMachine, now: EpochMs): boolean {
  const outlook = judgeDeadline([machine], now)!;
  if (outlook.kind === Outlook.overdue) return true;
  return outlook.atRisk.length > 0 && !isOnlyWaiting(outlook) && !lackOnlyCorrectedKernel([machine]);
}

function describePassed({ missingDeadline, overdue }: DeadlineOutlook, date: string): string {
  const passed = `The deadline of ${date} has passed for ${nameMachines(missingDeadline)}`;
  const others = except(overdue, missingDeadline);
  return others.length === 0 ? `${passed}.` : `${passed}, and a later one for ${nameOthers(others)}.`;
}

/** Names a few machines, and counts many. */
function nameMachines(machines: readonly DueMachine[]): string {
  return machines.length <= MAX_NAMED
    ? formatList(machines.map(({ name }) => name))
    : countMachines(machines);
}

function nameOthers(machines: readonly DueMachine[]): string {
  return machines.length <= MAX_NAMED ? nameMachines(machines) : `${machines.length} more`;
}

function except(machines: readonly DueMachine[], excluded: readonly DueMachine[]): DueMachine[] {
  const names = new Set(excluded.map(({ name }) => name));
  return machines.filter(({ name }) => !names.has(name));
}

function withoutDuplicates(machines: readonly DueMachine[]): DueMachine[] {
  return [...new Map(machines.map((machine) => [machine.name, machine])).values()];
}
