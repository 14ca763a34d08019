/** Says when the precautions of a maintenance are renewed, and when the faults that endanger an outage are looked at again. */

import { HOUR_MS, MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { listOpenHosts, type Maintenance, type Outage } from '../../tables/maintenances.ts';

/** A renewal that a run had to leave out is not tried again sooner. */
const RETRY_MS = 5 * MINUTE_MS;

/** Infinity if the host has nothing to renew. */
export function findRenewalTime(row: Maintenance, name: string): EpochMs {
  const { precautions, askedBack, refusal } = row.hosts[name]!;
  if (precautions === undefined || askedBack !== undefined) return Infinity;
  const { silenced, roles, commands, pending = [], renewal, until } = precautions;
  if (until !== (row.until ?? undefined)) return row.changedAt;
  // A shutdown that has a refusal is repeated, with all its precautions.
  if (refusal !== undefined || (!silenced && roles.length + commands.length + pending.length === 0))
    return Infinity;
  const due =
    renewal === undefined && row.outage ? row.outage.stopAt : (renewal?.at ?? row.changedAt) + HOUR_MS;
  return due < (row.until ?? Infinity) ? due : Infinity;
}

export function hasFaults({ roles, faults = [] }: Outage): boolean {
  return faults.length > 0 || (roles?.refusals.length ?? 0) > 0;
}

/** `last` is the time of the last run. A fault is looked at hourly, so that `status` soon shows its repair. */
export function listRenewalTimes(row: Maintenance, last: EpochMs): EpochMs[] {
  const { outage, until } = row;
  if (until !== null && last >= until) return [];
  return [
    ...listOpenHosts(row).map((name) => Math.max(findRenewalTime(row, name), last + RETRY_MS)),
    ...(outage && last < outage.stopAt && hasFaults(outage) ? [last + HOUR_MS] : []),
  ];
}
