/** Turns maintenances into the planner's question, and takes its answer into a row. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { OtherOutage, OutagePlan, OutageRequest } from '../../names/outage-plan.ts';
import { periodOf } from '../../tables/maintenance-periods.ts';
import {
  listMaintainedServers,
  listOpenHosts,
  type MaintainedServer,
  type Maintenance,
  type Outage,
} from '../../tables/maintenances.ts';
import { isUntouched, listOutgoing } from './due.ts';

const TRIES_TO_MOVE = 2;
const NOT_SHUT_DOWN = { statusAtShutdown: undefined, failedStarts: undefined };

export function toRequest(row: Maintenance, outage: Outage, now: EpochMs): OutageRequest {
  const { from, stopServers, ignoreLimits, outsideWindow, isFinal } = outage;
  const servers = listMaintainedServers(row);
  const hosts = listOutgoing(row, now);
  return {
    name: row.name,
    hosts,
    from,
    until: row.until ?? from,
    isFinal,
    stopServers,
    ignoreLimits,
    outsideWindow,
    closedAt: hosts.some((name) => row.hosts[name]!.stage !== 'planned') ? outage.closeAt : undefined,
    givenUp: servers.flatMap(({ id, failedMoves = 0 }) => (failedMoves >= TRIES_TO_MOVE ? id : [])),
    givenUpCold: servers.flatMap(({ id, coldFailures = [] }) =>
      coldFailures.length >= TRIES_TO_MOVE ? id : [],
    ),
    restartAt: Object.fromEntries(
      servers.flatMap(({ id, restartAt }) => (restartAt ? [[id, restartAt]] : [])),
    ),
  };
}

export function listOthers(rows: readonly Maintenance[], ownRun: string): OtherOutage[] {
  return rows
    .filter(({ run }) => run !== ownRun)
    .map((row) => ({
      name: row.name,
      hosts: listOpenHosts(row),
      from: row.outage?.from ?? null,
      until: row.until,
      reason: row.reason,
      period: periodOf(row),
      isFinal: row.outage?.isFinal,
      moving: listMaintainedServers(row).flatMap(({ id, fate, end }) =>
        fate.kind === 'moves' && !fate.way && !end ? id : [],
      ),
    }));
}

/** The servers keep the order of the plan, which is that of their moves. */
export function withPlan(row: Maintenance, outage: Outage, plan: OutagePlan, now: EpochMs): Maintenance {
  const { closeAt, lastCallAt, noticeBy, stopAt, lanes, arrivalsUntil } = plan;
  const servers: Record<string, MaintainedServer> = {};
  for (const { id, ...planned } of plan.servers) {
    const before = row.servers[id];
    // It has run again since its stop, because the start of the outage was put off.
    const isAhead = isUntouched(row.hosts[planned.host]!);
    const isAfresh = before?.end !== undefined && isAhead;
    const isOff = before?.off !== undefined && !isAfresh;
    const isCutOff = now >= stopAt && planned.fate.kind === 'left-to-you' && planned.fate.ban === 'host-down';
    const { fate } = planned;
    const restartAt =
      before?.restartAt ?? (fate.kind === 'moves' && fate.way === 'restart' ? fate.at : undefined);
    servers[id] =
      before !== undefined && (isOff || isCutOff)
        ? before
        : { ...before, ...planned, restartAt, off: undefined, end: undefined, ...(isAhead && NOT_SHUT_DOWN) };
  }
  for (const [id, server] of Object.entries(row.servers)) servers[id] ??= server;
  return {
    ...row,
    outage: { ...outage, closeAt, lastCallAt, noticeBy, stopAt, lanes, arrivalsUntil },
    servers,
  };
}
