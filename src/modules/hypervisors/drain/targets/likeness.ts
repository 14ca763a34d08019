/** Like goes to like: the ways in which a target can be unlike the host that a server leaves. */

import { memoizeWeakly } from '../../../../common/memoize.ts';
import type { Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { differInCpu, hasDevices } from '../../../openstack/fleet/host-kinds.ts';
import {
  hasNewerCpu,
  type MigrationRules,
  mayFailOnCpu,
} from '../../../openstack/fleet/migration-compatibility.ts';

/** Whether the target differs in none of these ways. */
export function isLikeTarget(from: Hypervisor, to: Hypervisor, rules: MigrationRules): boolean {
  return !hasOtherCpu(from, to, rules) && !mayFailOnCpu(from, to, rules) && !isMeantForOthers(from, to);
}

export function hasOtherCpu(from: Hypervisor, to: Hypervisor, rules: MigrationRules): boolean {
  return hasNewerCpu(to, from, rules) || (rules.cpuDirection && differInCpu(from, to, 'model'));
}

/**
 * Whether the target has devices for guests, or a key in the metadata of its aggregates that the source lacks. Nova's
 * filters set hosts aside by such keys. A key that both have, such as one for the rack, sets nothing aside.
 */
export function isMeantForOthers({ properties: own = NONE }: Hypervisor, to: Hypervisor): boolean {
  return hasDevices(to) || (to.properties !== undefined && !keysOf(to.properties).isSubsetOf(keysOf(own)));
}

const NONE: readonly string[] = [];

const keysOf = memoizeWeakly(
  (properties: readonly string[]) => new Set(properties.map((property) => property.split('=')[0])),
);
