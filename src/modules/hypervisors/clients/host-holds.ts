/** The hypervisors that a site's jobs leave out: those on which the guards refuse a job's first change. */

import type { HostHold, ListHostHolds } from '../../../core/hosts/host-holds.ts';
import { describeHostRefusal } from '../obstacles/guards.ts';
import { findRefusal } from '../obstacles/may-do.ts';
import { CLAIMS, currentClaim } from '../tables/claims.ts';
import { isShutDown } from '../tables/maintenance-periods.ts';
import { listOpenHosts, MAINTENANCES } from '../tables/maintenances.ts';

const listHostHolds: ListHostHolds = async ({ table, now }, zone) => {
  const claims = Object.fromEntries(await table(CLAIMS).all());
  const rows = [...(await table(MAINTENANCES).all()).values()];
  const holds = new Map<string, HostHold>();
  for (const name of [...Object.keys(claims), ...rows.flatMap(listOpenHosts)]) {
    const facts = {
      claim: currentClaim(claims, name, now().getTime()),
      shutdown: rows.find((row) => isShutDown(row, name)),
    };
    const refusal = findRefusal('siteCommand', facts, 'unattended');
    if (refusal === undefined) continue;
    const why = describeHostRefusal(refusal, zone);
    holds.set(
      name,
      refusal.guard === 'claim' ? { heldBy: 'claim', why: `it is ${why}` } : { heldBy: 'outage', why },
    );
  }
  return holds;
};

export default listHostHolds;
