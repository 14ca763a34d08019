/** The hypervisors that a site's jobs leave out: those with a claim, and those of an outage from their shutdown to their return. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { HostHold, ListHostHolds } from '../../../core/hosts/host-holds.ts';
import { describeHostRefusal } from '../obstacles/guards.ts';
import { CLAIMS, hasClaimEnded } from '../tables/claims.ts';
import { listOpenHosts, MAINTENANCES, type Maintenance } from '../tables/maintenances.ts';

const listHostHolds: ListHostHolds = async ({ table, now: clock }, zone) => {
  const [claims, maintenances] = await Promise.all([table(CLAIMS).all(), table(MAINTENANCES).all()]);
  const now = clock().getTime();
  const holds = new Map<string, HostHold>();
  for (const row of maintenances.values())
    for (const name of listShutDown(row, now))
      holds.set(name, { heldBy: 'outage', why: describeHostRefusal({ guard: 'outage', name: row.name }) });
  for (const [name, claim] of claims)
    if (!hasClaimEnded(claim, now))
      holds.set(name, {
        heldBy: 'claim',
        why: `it is ${describeHostRefusal({ guard: 'claim', claim }, zone)}`,
      });
  return holds;
};

export default listHostHolds;

/** The power goes at the date, even if a freeze has kept the shutdown from beginning. */
function listShutDown(row: Maintenance, now: EpochMs): string[] {
  const { outage, hosts } = row;
  if (outage === undefined || outage.isFinal) return [];
  return listOpenHosts(row).filter(
    (name) => outage.from <= now || !['planned', 'draining'].includes(hosts[name]!.stage),
  );
}
