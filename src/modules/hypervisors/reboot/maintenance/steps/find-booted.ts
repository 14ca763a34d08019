/** Finds the hosts of an outage that have been through its power cut, without asking the daemon's clock. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { parseBootTime } from '../../../machine/probes/host-boot.ts';
import { askBoot } from '../../../machine/probes/steps/ask-host.ts';
import { listOpenHosts, type Maintenance } from '../../../tables/maintenances.ts';
import type { LastBoot } from '../../boot-checks/new-boot.ts';
import type { CheckingClients } from '../../boot-checks/steps/verify-host.ts';
import { isUntouched } from '../due.ts';
import { HOSTS_AT_ONCE } from './inspect-hosts.ts';

/** Hosts that are returning already, that wait for an operator, or that are retired, are left out. */
export async function findBootedHosts(
  clients: CheckingClients,
  row: Maintenance,
  signal: AbortSignal,
): Promise<string[]> {
  const { stopAt, from, isFinal } = row.outage!;
  if (isFinal) return [];
  const found = await mapWithLimit(listOpenHosts(row), HOSTS_AT_ONCE, async (name) => {
    const host = row.hosts[name]!;
    if (host.askedBack !== undefined || host.waitsForOperator) return [];
    const boot = await askBoot(clients, name, signal);
    if ('away' in boot) return [];
    const { lastBoot } = (host.expected ?? {}) as { readonly lastBoot?: LastBoot };
    const wasShutDown = !isUntouched(host) && (host.advancedAt ?? row.advancedAt ?? 0) >= stopAt;
    // Without a record of its shutdown, the host's own clock has to tell.
    const hasBooted =
      wasShutDown && lastBoot ? boot.bootId !== lastBoot.bootId : (parseBootTime(boot) ?? 0) >= from;
    return hasBooted ? [name] : [];
  });
  return found.flat();
}
