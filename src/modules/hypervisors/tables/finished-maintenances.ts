/** The maintenances that are over. They have a table of their own, so that nothing can take one of them for an open one. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import type { MaintainedHost, MaintainedServer, Maintenance, Outage } from './maintenances.ts';

/** By `run`. The campaign's option `keepDays` removes them. */
export const FINISHED_MAINTENANCES = defineTable<FinishedMaintenance>('finished-maintenances');

/** What the history needs of a maintenance. An open one has all of this too. */
export type MaintenanceFacts = Pick<Maintenance, 'run' | 'name' | 'by' | 'reason' | 'since' | 'until'> & {
  readonly outage?: Pick<Outage, 'from' | 'stopAt' | 'isFinal'> | undefined;
  readonly hosts: Readonly<Record<string, HostResult>>;
  readonly servers: Readonly<Record<string, ServerResult>>;
};

export type HostResult = Pick<
  MaintainedHost,
  'stage' | 'closedAt' | 'putOff' | 'endedAt' | 'askedBack' | 'outcome' | 'wasChecked' | 'disabledByOthers'
>;
export type ServerResult = Pick<MaintainedServer, 'name' | 'host' | 'off' | 'end'>;

export type FinishedMaintenance = MaintenanceFacts & {
  readonly endedAt: EpochMs;
  /** Why it has ended before its hypervisors were back. */
  readonly givenUp?: string | undefined;
};

/** Leaves out the plan, and the servers to which nothing has happened. */
export function toFinished(row: Maintenance, now: EpochMs, givenUp?: string): FinishedMaintenance {
  const { run, name, by, reason, since, until, outage } = row;
  const hosts = Object.entries(row.hosts).map(([hypervisor, host]): [string, HostResult] => {
    const { stage, closedAt, putOff, askedBack, outcome, wasChecked, disabledByOthers } = host;
    const end = { endedAt: host.endedAt ?? now, askedBack, outcome, wasChecked, disabledByOthers };
    return [hypervisor, { stage, closedAt, putOff, ...end }];
  });
  const servers = Object.entries(row.servers)
    .filter(([, { off, end }]) => off !== undefined || (end !== undefined && end.kind !== 'running'))
    .map(([id, { name: server, host, off, end }]): [string, ServerResult] => [
      id,
      { name: server, host, off, end },
    ]);
  return {
    run,
    name,
    by,
    reason,
    since,
    until,
    outage: outage && { from: outage.from, stopAt: outage.stopAt, isFinal: outage.isFinal },
    hosts: Object.fromEntries(hosts),
    servers: Object.fromEntries(servers),
    endedAt: Math.max(...Object.values(row.hosts).map(({ endedAt = now }) => endedAt)),
    givenUp,
  };
}

/** Whether the host has left an outage before anything was shut down for it, or a retirement by `undrain`. */
export function wasCalledOff(
  { outage }: MaintenanceFacts,
  { stage, endedAt, wasChecked, askedBack }: HostResult,
): boolean {
  if (outage?.isFinal) return stage === 'back' && askedBack !== undefined;
  return outage !== undefined && stage === 'back' && !wasChecked && (endedAt ?? Infinity) < outage.stopAt;
}
