/** What it costs that no server is moved to a claimed hypervisor, as far as the stored loads show that. */

import { formatBytes, formatList } from '../../../../common/format.ts';
import { mayBeSameHost } from '../../../../common/names.ts';
import { sum } from '../../../../common/totals.ts';
import type { HypervisorLoad } from '../../tables/servers.ts';
import type { StoredFacts } from './stored-facts.ts';

type Observed = ReadonlyMap<
  string,
  Pick<StoredFacts, 'claim'> & { readonly seen: Pick<StoredFacts['seen'], 'up' | 'disabled' | 'zone'> }
>;

/** Undefined if the servers of each other hypervisor fit into the free memory of its zone as well as before. */
export function describeMissingRoom(
  key: string,
  observed: Observed,
  loads: ReadonlyMap<string, HypervisorLoad>,
): string | undefined {
  const inService = [...observed].flatMap(([name, { seen, claim }]) => {
    const load = loads.get(name);
    if (load === undefined || !seen.up || seen.disabled !== undefined) return [];
    const { used, capacity } = load;
    return {
      name,
      claim,
      zone: seen.zone,
      usedMb: used.ramMb,
      freeMb: Math.max(0, capacity.ramMb - used.ramMb),
    };
  });
  const claimed = inService.find(({ name }) => mayBeSameHost(name, key));
  if (claimed === undefined) return undefined;
  const others = inService.filter(
    (host) => host !== claimed && host.zone === claimed.zone && host.claim === undefined,
  );
  const freeMb = sum(others.map((host) => host.freeMb));
  const short = others.filter((host) => {
    const missingMb = host.usedMb - (freeMb - host.freeMb);
    return missingMb > 0 && missingMb <= claimed.freeMb;
  });
  if (short.length === 0) return undefined;
  const names = formatList(
    short.map(({ name }) => name),
    3,
  );
  return `No server is moved to a claimed hypervisor. Without the ${formatBytes(claimed.freeMb * 2 ** 20)} of free memory on ${claimed.name}, the servers of ${names} fit nowhere else. So their reboots wait for the end of the claim, and an outage would shut some of them down.`;
}
