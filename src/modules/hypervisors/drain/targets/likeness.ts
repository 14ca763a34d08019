/** Like goes to like: the ways in which a target can be unlike the host that a server leaves. */

import { memoizeWeakly } from '../../../../common/memoize.ts';
import type { Hypervisor } from '../../../openstack/fleet/cloud.ts';
import type { FleetDraft } from '../../../openstack/fleet/fleet-draft.ts';
import { differInCpu, hardwareOf, hasDevices } from '../../../openstack/fleet/host-kinds.ts';
import {
  hasNewerCpu,
  type MigrationRules,
  mayFailOnCpu,
} from '../../../openstack/fleet/migration-compatibility.ts';

/** Whether the target differs in none of these ways. */
export function isLikeTarget(from: Hypervisor, to: Hypervisor, rules: MigrationRules): boolean {
  return !hasOtherCpu(from, to, rules) && !mayFailOnCpu(from, to, rules) && !isMeantForOthers(from, to);
}

const likeNamesIn = memoizeWeakly<FleetDraft, Map<string, ReadonlySet<string>>>(() => new Map());

/** `isLikeTarget` for a whole plan. Moves do not change likeness, so each sort of host is compared with the others once. */
export function likeTargetsIn(
  draft: FleetDraft,
  from: Hypervisor,
  rules: MigrationRules,
): (to: Hypervisor) => boolean {
  const keys = [...keysOf(from.properties ?? NONE)];
  const sort = JSON.stringify([
    rules.cpuDirection,
    rules.bindingFeatures,
    from.traits,
    from.cpuInfo,
    hardwareOf(from).model,
    keys,
  ]);
  const known = likeNamesIn(draft);
  const names = known.getOrInsertComputed(
    sort,
    () => new Set([...draft.hosts].filter((to) => isLikeTarget(from, to, rules)).map(({ name }) => name)),
  );
  return ({ name }) => names.has(name);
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
