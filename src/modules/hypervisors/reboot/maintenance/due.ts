/** Says what is due for a maintenance, and when it needs its next run. */

import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { findNextStartTry } from '../../drain/stop-and-start/start-tries.ts';
import type { Who } from '../../names/hypervisor-work.ts';
import { DRAIN_JOB } from '../../names/jobs.ts';
import { isOutagePutOff } from '../../tables/maintenance-periods.ts';
import {
  listMaintainedServers,
  listOpenHosts,
  type MaintainedHost,
  type MaintainedServer,
  type Maintenance,
  type Outage,
} from '../../tables/maintenances.ts';
import { listRenewalTimes } from './renewals.ts';

export const LATE_AFTER_MS = HOUR_MS;
/** How long before the servers are stopped the updates are installed. */
export const UPDATE_LEAD_MS = 4 * HOUR_MS;
/** For how long before its date a maintenance looks every hour at the servers that it leaves to operators. */
const WATCHED_BEFORE_MS = 3 * DAY_MS;
const STOP_RETRY_MS = 5 * MINUTE_MS;
/** How long the mail about readiness waits for a host that is still shutting down. */
const READY_GRACE_MS = 2 * MINUTE_MS;

/** Whether nothing has been shut down or paused on the host yet. */
export function isUntouched({ stage }: MaintainedHost): boolean {
  return stage === 'planned' || stage === 'draining';
}

/** Since when the host should be returning. Undefined unless that is due. */
export function findReturnTime(row: Maintenance, name: string, now: EpochMs): EpochMs | undefined {
  const host = row.hosts[name]!;
  const dueAt = findDueTime(row, host, now);
  return dueAt === undefined ? undefined : Math.max(dueAt, host.claimEndedAt ?? dueAt);
}

function findDueTime(row: Maintenance, host: MaintainedHost, now: EpochMs): EpochMs | undefined {
  if (host.askedBack !== undefined) return host.askedBack.at;
  if (isOutagePutOff(row, now) && !isUntouched(host)) return row.changedAt;
  const end = row.until ?? row.changedAt;
  return end <= now ? end : undefined;
}

/** When a host whose return is due counts as late. */
export function findLateTime({ graceUntil = 0 }: MaintainedHost, since: EpochMs): EpochMs {
  return Math.max(since + LATE_AFTER_MS, graceUntil);
}

/** From when a host of an outage is judged ready or not. */
export function findReadinessTime({ from }: Outage, host: MaintainedHost): EpochMs {
  const isShuttingDown = isUntouched(host) || host.advancingRun !== undefined;
  return isShuttingDown ? from + READY_GRACE_MS : from;
}

/** On whose word the servers of a host are started, and the host is enabled. */
export function whoReturns({ hosts, outage }: Maintenance, name: string): Who {
  const { askedBack } = hosts[name]!;
  if (askedBack !== undefined && !askedBack.isIndirect) return 'person';
  return outage === undefined ? 'unattended' : 'outage';
}

/** The hosts that are going out, or are out and not due back. */
export function listOutgoing(row: Maintenance, now: EpochMs): string[] {
  return listOpenHosts(row).filter((name) => findReturnTime(row, name, now) === undefined);
}

/** The hosts that an outage keeps disabled, from their closing until they are due back. */
export function listClosedHosts(row: Maintenance, now: EpochMs): string[] {
  if (row.outage === undefined) return [];
  return listOutgoing(row, now).filter((name) => row.hosts[name]!.stage !== 'planned');
}

/** The hosts for which something before the outage is still to be done, or to be tried again. */
export function listUnprepared(row: Maintenance, now: EpochMs): string[] {
  return listOutgoing(row, now).filter((name) => {
    const host = row.hosts[name]!;
    return isUntouched(host) || host.refusal !== undefined;
  });
}

/** The next run of any kind. News from the hosts themselves can make one due earlier. Infinity if nothing else will. */
export function findNextRun(row: Maintenance): EpochMs {
  const ofHosts = listOpenHosts(row).flatMap((name) => [
    findNextHostRun(row, name),
    findNextMoves(row, name),
    findPendingReturn(row, name),
  ]);
  return Math.min(findNextSetRun(row), ...ofHosts);
}

/** The watch starts the run of a host that has been found sound, as soon as it has looked at the host itself. */
function findPendingReturn(row: Maintenance, name: string): EpochMs {
  const { stage, problem, advancedAt = 0 } = row.hosts[name]!;
  const isSound = row.outage !== undefined && stage === 'returning' && problem === undefined;
  const since = isSound ? findReturnTime(row, name, row.advancedAt ?? 0) : undefined;
  return since !== undefined && advancedAt < since ? since : Infinity;
}

/** The next run that plans and mails. Without a date, it also works on the one host. */
export function findNextSetRun(row: Maintenance): EpochMs {
  const { advancedAt: last, outage } = row;
  if (last === undefined) return row.changedAt;
  const times = [
    row.remindAt,
    ...listRenewalTimes(row, last),
    row.until,
    ...listOpenHosts(row).flatMap((name) => listReturnTimes(row, name, last)),
    ...(outage === undefined ? [] : listOutageTimes(row, outage, last)),
  ];
  const next = Math.min(...times.filter((at): at is EpochMs => typeof at === 'number' && at > last));
  return Math.min(next, row.unreported?.at ?? Infinity);
}

/** When a host of an outage needs its own run, apart from its moves and its return. Infinity while it waits for a plan. */
export function findNextHostRun(row: Maintenance, name: string): EpochMs {
  const plan = findPlanFor(row, name);
  if (plan === undefined) return Infinity;
  const { plannedAt, closeAt, lastCallAt, noticeBy, stopAt, from, commands } = plan;
  const host = row.hosts[name]!;
  const { advancedAt: last = -Infinity, refusal } = host;
  const after = (ms: number): EpochMs => (last < row.changedAt ? row.changedAt : last + ms);
  if (plannedAt >= stopAt) {
    if (isUntouched(host)) return stopAt;
    if (refusal !== undefined) return after(last < from + HOUR_MS ? STOP_RETRY_MS : HOUR_MS);
    return host.stage === 'ready' && commands.length > 0 && host.commandsAt === undefined ? from : Infinity;
  }
  if (!isUntouched(host)) return Infinity;
  if (host.stage === 'planned') return refusal === undefined ? closeAt : Math.max(closeAt, after(HOUR_MS));
  if (host.update !== undefined) return plannedAt;
  // Somebody may have enabled it, or a kernel may have been stopped.
  const checks = [lastCallAt, noticeBy, from - DAY_MS, stopAt - UPDATE_LEAD_MS].filter((at) => at > last);
  return Math.min(after(refusal === undefined ? DAY_MS : HOUR_MS), ...checks);
}

/** From when the host should be moving servers. */
export function findNextMoves(row: Maintenance, name: string): EpochMs {
  const plan = findPlanFor(row, name);
  const { stage, refusal, stalledAt = -Infinity } = row.hosts[name]!;
  const mayMove = stage === 'draining' || (stage === 'planned' && refusal === undefined);
  if (plan === undefined || plan.plannedAt >= plan.stopAt || !mayMove) return Infinity;
  const nights = Object.values(row.servers).flatMap(({ host, fate, end }) =>
    host === name && fate.kind === 'moves' && !end ? fate.at : [],
  );
  return Math.max(Math.min(...nights), stalledAt < row.changedAt ? -Infinity : stalledAt + HOUR_MS);
}

/** Undefined unless the host is going out, and its outage has been planned since the last change. */
export function findPlanFor(row: Maintenance, name: string): (Outage & { plannedAt: EpochMs }) | undefined {
  const { outage, plannedAt = row.advancedAt } = row;
  if (outage === undefined || plannedAt === undefined || row.hosts[name]!.stage === 'back') return undefined;
  return findReturnTime(row, name, plannedAt) === undefined ? { ...outage, plannedAt } : undefined;
}

function listReturnTimes(row: Maintenance, name: string, last: EpochMs): (EpochMs | undefined)[] {
  const host = row.hosts[name]!;
  const { stage, failedStartAt } = host;
  const since = findReturnTime(row, name, last);
  return [
    since !== undefined && stage !== 'late' ? findLateTime(host, since) : undefined,
    failedStartAt && findNextStartTry(failedStartAt, last),
  ];
}

function listOutageTimes(row: Maintenance, outage: Outage, last: EpochMs): EpochMs[] {
  const { closeAt, lastCallAt, noticeBy, stopAt, from, planEndedAt = last } = outage;
  const fixed = [lastCallAt, noticeBy, from - DAY_MS, stopAt - UPDATE_LEAD_MS, stopAt, from];
  const unprepared = listUnprepared(row, last).map((name) => row.hosts[name]!);
  const readiness = listOutgoing(row, last).map((name) => findReadinessTime(outage, row.hosts[name]!));
  if (unprepared.length === 0) return [from, ...readiness];
  if (last >= stopAt) return [from, ...readiness, last + (last < from + HOUR_MS ? STOP_RETRY_MS : HOUR_MS)];
  const nights = listMaintainedServers(row).flatMap(({ fate, end }) =>
    fate.kind === 'moves' && !end ? fate.at : [],
  );
  // What a plan wants at once needs no further plan. Hosts wait while one is due, so they would never begin.
  const isAhead = (at: EpochMs): boolean => at > Math.max(last, planEndedAt);
  const isBehind =
    !nights.every(isAhead) ||
    unprepared.some(
      ({ stage, refusal }) => refusal !== undefined || (stage === 'planned' && !isAhead(closeAt)),
    );
  const starts = [closeAt, ...new Set(nights)].filter(isAhead);
  const isNear = from - WATCHED_BEFORE_MS <= last && last < from;
  const mayChange = isBehind || listMaintainedServers(row).some((server) => staysForNow(server, isNear));
  return [...fixed, ...starts, last + (mayChange ? HOUR_MS : DAY_MS)];
}

/** A claim or a stop can end at any time. And when the date is near, operators work on what has been left to them. */
function staysForNow({ fate, end }: MaintainedServer, isNear: boolean): boolean {
  const code = fate.kind === 'was-off' ? undefined : fate.cause?.code;
  const isHeld = code === 'room-claimed' || code === 'no-safe-target';
  return end === undefined && (isHeld || (isNear && fate.kind === 'left-to-you'));
}

export type HostTask = { readonly hypervisor: string; readonly task: 'host' | 'moves' };

/** The run that does what is due for the whole maintenance, or for one host of an outage. */
export function describeNextRun({ run, name, reason }: Maintenance, ofHost?: HostTask) {
  return {
    job: DRAIN_JOB,
    options: { hypervisor: name, reason, maintenance: run, ...ofHost },
    trigger: { kind: 'run', by: run },
  } as const;
}
