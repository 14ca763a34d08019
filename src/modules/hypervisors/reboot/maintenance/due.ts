/** Says what is due for a maintenance, and when it needs its next run. */

import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { findNextStartTry } from '../../drain/stop-and-start/start-tries.ts';
import type { Who } from '../../names/hypervisor-work.ts';
import { DRAIN_JOB } from '../../names/jobs.ts';
import {
  listMaintainedServers,
  listOpenHosts,
  type MaintainedHost,
  type Maintenance,
  type Outage,
} from '../../tables/maintenances.ts';
import { listRenewalTimes } from './renewals.ts';

export const LATE_AFTER_MS = HOUR_MS;
/** How long before the servers are stopped the updates are installed. */
export const UPDATE_LEAD_MS = 4 * HOUR_MS;
/** Servers that are off already stay off if the start is put off by less than this. */
const WORTH_STARTING_MS = 2 * HOUR_MS;
const STOP_RETRY_MS = 5 * MINUTE_MS;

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

/** On whose word the servers of a host are started, and the host is enabled. */
export function whoReturns({ hosts, outage }: Maintenance, name: string): Who {
  const { askedBack } = hosts[name]!;
  if (askedBack !== undefined && !askedBack.isIndirect) return 'person';
  return outage === undefined ? 'unattended' : 'outage';
}

export function isOutagePutOff({ outage }: Maintenance, now: EpochMs): boolean {
  return outage !== undefined && now < outage.stopAt - WORTH_STARTING_MS;
}

/** The hosts that are going out, or are out and not due back. */
export function listOutgoing(row: Maintenance, now: EpochMs): string[] {
  return listOpenHosts(row).filter((name) => findReturnTime(row, name, now) === undefined);
}

/** The hosts for which something before the outage is still to be done, or to be tried again. */
export function listUnprepared(row: Maintenance, now: EpochMs): string[] {
  return listOutgoing(row, now).filter((name) => {
    const host = row.hosts[name]!;
    return isUntouched(host) || host.refusal !== undefined;
  });
}

/** News from the hosts themselves can make a run due earlier. Infinity if nothing else will. */
export function findNextRun(row: Maintenance): EpochMs {
  const { advancedAt: last, outage } = row;
  if (last === undefined) return row.changedAt;
  const times = [
    row.remindAt,
    ...listRenewalTimes(row, last),
    row.until,
    ...listOpenHosts(row).flatMap((name) => listReturnTimes(row, name, last)),
    ...(outage === undefined ? [] : listOutageTimes(row, outage, last)),
  ];
  return Math.min(...times.filter((at): at is EpochMs => typeof at === 'number' && at > last));
}

function listReturnTimes(row: Maintenance, name: string, last: EpochMs): (EpochMs | undefined)[] {
  const { stage, failedStartAt } = row.hosts[name]!;
  const since = findReturnTime(row, name, last);
  return [
    since !== undefined && stage !== 'late' ? since + LATE_AFTER_MS : undefined,
    failedStartAt && findNextStartTry(failedStartAt, last),
  ];
}

function listOutageTimes(row: Maintenance, outage: Outage, last: EpochMs): EpochMs[] {
  const { closeAt, lastCallAt, noticeBy, stopAt, from } = outage;
  const fixed = [closeAt, lastCallAt, noticeBy, from - DAY_MS, stopAt - UPDATE_LEAD_MS, stopAt, from];
  const unprepared = listUnprepared(row, last).map((name) => row.hosts[name]!);
  if (unprepared.length === 0) return [from];
  if (last >= stopAt) return [from, last + (last < from + HOUR_MS ? STOP_RETRY_MS : HOUR_MS)];
  const nights = listMaintainedServers(row).flatMap(({ fate, end }) =>
    fate.kind === 'moves' && !end ? fate.at : [],
  );
  const isBehind =
    nights.some((at) => at <= last) ||
    unprepared.some(
      ({ stage, refusal }) => refusal !== undefined || (stage === 'planned' && closeAt <= last),
    );
  return [...fixed, ...new Set(nights), last + (isBehind ? HOUR_MS : DAY_MS)];
}

/** The run that does what is due. */
export function describeNextRun({ run, name, reason }: Maintenance) {
  return {
    job: DRAIN_JOB,
    options: { hypervisor: name, reason, maintenance: run },
    trigger: { kind: 'run', by: run },
  } as const;
}
