/** A host whose servers go off for an outage gets its update then, so a campaign must not restart them shortly before. */

import { claimOn } from '../tables/claims.ts';
import { listHostsWithStops, type Maintenance } from '../tables/maintenances.ts';
import type { Exclusions } from './exclusions.ts';
import type { Urgencies } from './urgency.ts';

/** `planned` has the next outage of each host. Such a host counts as claimed until the end, unless it is due sooner. */
export function withOutageClaims(
  exclusions: Exclusions,
  planned: ReadonlyMap<string, Maintenance>,
  urgencies: Urgencies,
): Exclusions {
  const claims = { ...exclusions.claims };
  for (const row of new Set(planned.values())) {
    const { by, reason, until } = row;
    if (until === null) continue;
    for (const name of listHostsWithStops(row)) {
      const isDueSooner = (urgencies[name]?.dueAt ?? Infinity) < until;
      const isClaimedLonger = (claimOn(claims, name)?.until ?? 0) >= until;
      if (planned.get(name) === row && !isDueSooner && !isClaimedLonger)
        claims[name] = { by, reason, since: exclusions.now, until };
    }
  }
  return { ...exclusions, claims };
}
