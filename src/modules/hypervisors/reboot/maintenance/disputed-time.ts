/**
 * Decides what an outage may do while the clocks of the daemon and Redis disagree, as they often do after a power cut.
 * Nobody knows which is right, so a date counts only once both have passed it. Until then, hosts only return.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { isOutagePutOff } from '../../tables/maintenance-periods.ts';
import {
  type HostUpdate,
  listOpenHosts,
  type Maintenance,
  withHostUpdates,
} from '../../tables/maintenances.ts';

export type Dispute = { readonly earlier: EpochMs; readonly later: EpochMs };

/** `other` is the time of Redis, if it differs. Undefined if both clocks put the outage into the same stage. */
export function findDispute(row: Maintenance, now: EpochMs, other: EpochMs | undefined): Dispute | undefined {
  const { outage, until } = row;
  if (outage === undefined || other === undefined) return undefined;
  // Both clocks may have fallen behind the last run.
  const [earlier, later] = [Math.min(now, other), Math.max(now, other, row.advancedAt ?? 0)];
  const restarts = Object.values(row.servers).flatMap(({ restartAt, end }) => (end ? [] : (restartAt ?? [])));
  const dates = [outage.closeAt, outage.lastCallAt, outage.stopAt, until ?? Infinity, ...restarts];
  const isSplit =
    dates.some((at) => earlier < at && at <= later) ||
    isOutagePutOff(row, earlier) !== isOutagePutOff(row, later);
  return isSplit ? { earlier, later } : undefined;
}

/** The hosts that go on in a dispute. */
export function listAskedBack(row: Maintenance): string[] {
  return listOpenHosts(row).filter((name) => row.hosts[name]!.askedBack !== undefined);
}

/** Lets the hosts return that have `booted`, and keeps a wrong time from holding up an operator's request. */
export function withUndatedReturns(
  row: Maintenance,
  booted: readonly string[],
  { earlier, later }: Dispute,
): Maintenance {
  const at = Math.min(later, row.until ?? later);
  const afterBoot = { by: 'nightshift', at, acceptChanges: false, isIndirect: true } as const;
  const updates = listOpenHosts(row).flatMap((name): HostUpdate[] => {
    const asked = row.hosts[name]!.askedBack ?? (booted.includes(name) ? afterBoot : undefined);
    return asked === undefined ? [] : [[name, { askedBack: { ...asked, isUndated: true } }]];
  });
  const changedAt = Math.max(row.since, Math.min(row.changedAt, earlier));
  return withHostUpdates({ ...row, changedAt }, updates);
}
