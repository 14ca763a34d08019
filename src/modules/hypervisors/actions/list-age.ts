/** How old the stored lists of servers are, and what they are worth on a host that does not answer. */

import { MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import { stateOfMachine } from '../harm/crashed-machines/crashes.ts';
import { HYPERVISOR_LOADS, LATEST_LOOK, LOOK_EVERY_MS, SERVER_LOOKS } from '../tables/servers.ts';
import { WATCHED_MACHINES } from '../tables/watched-machines.ts';

const LATE_AFTER_MS = LOOK_EVERY_MS + 15 * MINUTE_MS;

/** When the list of the hypervisor was last compared with Nova. Undefined if it has none. */
export async function readListTime(control: RunControl, hypervisor: string): Promise<EpochMs | undefined> {
  const load = await control.row(HYPERVISOR_LOADS, hypervisor);
  return load && Math.max(load.at, (await control.row(SERVER_LOOKS, LATEST_LOOK)) ?? 0);
}

/** For a site at which the daemon looks at Nova. */
export function isLookLate(listedAt: EpochMs, now: EpochMs): boolean {
  return now - listedAt >= LATE_AFTER_MS;
}

/** Nova keeps the last state of the servers of such a host, whatever has become of them. */
export async function isSilent(control: RunControl, hypervisor: string, now: EpochMs): Promise<boolean> {
  const state = stateOfMachine(await control.row(WATCHED_MACHINES, hypervisor), now);
  return state === 'silent' || state === 'down';
}
