/** Which hypervisors still have to meet a deadline of the option `by`. A later kernel does not make one due again. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { Verdict } from '../../names/verdict.ts';
import type { WatchedDeadline } from '../../tables/deadlines.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import type { RebootRecord } from '../../tables/reboots.ts';

export interface CheckedFleet {
  /** All hypervisors of the cloud. */
  readonly names: readonly string[];
  /** The answers of those that were asked. */
  readonly needs: Readonly<Record<string, Pick<RebootNeed, 'need'>>>;
  readonly reboots: ReadonlyMap<string, Pick<RebootRecord, 'verdict' | 'at'>>;
  /** Those that still have the system that the option `reinstall` replaces. No other reboot finishes them. */
  readonly withOldSystem?: readonly string[];
  readonly now: EpochMs;
}

/** A hypervisor whose update arrives late becomes due too, unless all others are done by then or the date has passed. */
export function advanceDeadline(
  deadline: WatchedDeadline,
  { names, needs, reboots, withOldSystem = [], now }: CheckedFleet,
): WatchedDeadline {
  const wasDue = new Set(deadline.due);
  const isDone = (name: string): boolean => {
    if (withOldSystem.includes(name)) return false;
    const reboot = reboots.get(name);
    const wasRebooted = reboot?.verdict === Verdict.rebooted && reboot.at >= deadline.since;
    return wasRebooted || !names.includes(name) || (wasDue.has(name) && needs[name]?.need === 'no');
  };
  if (wasDue.size > 0 && deadline.due.every(isDone)) return { ...deadline, hosts: [], due: [], isDone: true };
  if (wasDue.size === 0 && now > deadline.at) return { ...deadline, hosts: [] };
  const hosts = deadline.hosts.filter((name) => !isDone(name));
  const due = hosts.filter((name) => wasDue.has(name) || (needs[name]?.need ?? 'no') !== 'no');
  return { ...deadline, hosts, due };
}
