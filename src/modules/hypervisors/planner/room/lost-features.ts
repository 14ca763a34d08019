/** Tells a lack of room from a lost CPU feature, which keeps servers off hypervisors that would have room for them. */

import type { Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import { listMissingFeatures } from '../../../openstack/fleet/migration-compatibility.ts';
import { fits, freeOn } from '../../../openstack/fleet/resources.ts';
import { listPool } from '../../../openstack/fleet/shortage.ts';
import { roomRules } from '../../options/capacity-options.ts';
import type { DrainCheckInput } from '../reboot-plan.ts';

/** For `servers` of the hypervisor that fit nowhere. Undefined unless each would fit on a like host that lacks a feature. */
export function findLostFeatures(
  { fleet, rules, avoided }: Pick<DrainCheckInput, 'fleet' | 'rules' | 'avoided'>,
  name: string,
  servers: readonly Server[],
): string[] | undefined {
  const from = servers.length === 0 ? undefined : fleet.hypervisors.find((host) => host.name === name);
  if (from === undefined) return undefined;
  const reach = { ...roomRules(rules).reach, bindingFeatures: avoided.bindingFeatures };
  const lostBy = (to: Hypervisor): string[] => listMissingFeatures(from, to, reach);
  const losers = listPool(fleet.hypervisors, from, servers, { ...reach, cpuDirection: false }).filter(
    (to) => to.disabled === undefined && lostBy(to).length > 0 && kindOf(to) === kindOf(from),
  );
  const wouldFit = servers.every(({ size }) => losers.some((to) => fits(size, freeOn(to))));
  return wouldFit ? [...new Set(losers.flatMap(lostBy))] : undefined;
}
