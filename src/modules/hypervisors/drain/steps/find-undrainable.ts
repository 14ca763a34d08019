/** Finds the hypervisors whose drain would be futile for a reason that lies with the hypervisor and not with a server. */

import type { Context, StepScope } from '../../../../core/context.ts';
import { commandToRaise, findExcess } from '../../../openstack/fleet/above-capacity.ts';
import type { Fleet, Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { readResizeSources } from '../../../openstack/fleet/resize-sources.ts';
import type { Reason } from '../../names/reason.ts';
import { type DrainPolicy, decideDrain, preferenceOf } from '../../obstacles/servers/drain-policy.ts';
import { hasVeto } from '../../obstacles/servers/drain-preference.ts';
import { ownerRulesOf } from '../../options/owner-options.ts';
import { readFailedDepartures } from '../failed-migrations/steps/record-departures.ts';

type ByHypervisor = Record<string, Reason>;

interface Search {
  readonly fleet: Fleet;
  /** The hypervisors that are to be drained. */
  readonly isWanted: (name: string) => boolean;
  readonly policy: DrainPolicy;
}

/**
 * Finds the hypervisors whose usage exceeds their capacity, so that Nova refuses to migrate their servers. A newer
 * Placement may allow those migrations, so there a hypervisor counts only once Nova has refused one.
 */
export async function findAboveCapacity(
  { cloud }: Context<unknown>,
  scope: StepScope,
  { fleet, isWanted, policy }: Search,
): Promise<ByHypervisor> {
  const overfull = fleet.hypervisors.filter((host) => isWanted(host.name) && findExcess(host).length > 0);
  if (overfull.length === 0) return {};
  const isAlwaysRefused = await cloud.refusesMigrationsAboveCapacity();
  const refusals = Object.values(await readFailedDepartures(scope)).filter(
    (failed) => failed.isSourceAtFault,
  );
  const found: ByHypervisor = {};
  for (const host of overfull) {
    const isRefused = isAlwaysRefused || refusals.some(({ from }) => from === host.name);
    if (!isRefused) continue;
    const excess = findExcess(host, sizesToMigrate(host, fleet, policy));
    if (excess.length === 0) continue;
    const inventory = await cloud.inventory(host.name);
    const command = inventory && commandToRaise(excess, inventory);
    found[host.name] = { code: 'above-capacity', facts: { excess, command } };
  }
  return found;
}

function sizesToMigrate({ name }: Hypervisor, { servers }: Fleet, policy: DrainPolicy) {
  return servers
    .filter(
      (server) => server.hypervisor === name && ['live', 'cold'].includes(decideDrain(server, policy).does),
    )
    .map(({ size }) => size);
}

/** Finds the hypervisors to which a server may return, because nobody has confirmed its resize. */
export async function findResizedAway(
  { cloud }: Context<unknown>,
  { fleet, isWanted, policy }: Search,
): Promise<ByHypervisor> {
  const sources = await readResizeSources(cloud, fleet);
  const away = fleet.servers.filter(
    ({ id, hypervisor }) => sources.has(id) && sources.get(id) !== hypervisor,
  );
  const found: ByHypervisor = {};
  for (const [name, resized] of Map.groupBy(away, ({ id }) => sources.get(id)!)) {
    const servers = resized.map((server) => ({
      id: server.id,
      name: server.name,
      to: server.hypervisor,
      isOwnerAsked: ownerRulesOf(policy)?.ask === true && !hasVeto(preferenceOf(server, policy)),
    }));
    if (isWanted(name)) found[name] = { code: 'resized-away', facts: { servers } };
  }
  return found;
}
