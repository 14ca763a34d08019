/** Chooses the targets of a parallel drain, among those that the network links still allow. */

import type { Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { findRoom, type Room } from '../../../openstack/fleet/find-room.ts';
import { hasNewerCpu } from '../../../openstack/fleet/migration-compatibility.ts';
import { linksBetween } from '../../drain/parallel-limits.ts';
import { mustMoveOnce, type SchedulerInput } from './commitments.ts';
import type { ParallelRules } from './parallel-state.ts';

/** The links between two hypervisors, with the number of further migrations that each can carry. */
export function listSpareLinks(
  from: Hypervisor,
  to: Hypervisor,
  { limits, migrationsByLink }: SchedulerInput,
): [string, number][] {
  return [...linksBetween(from, to, limits)].map(([link, limit]) => [
    link,
    limit - (migrationsByLink.get(link) ?? 0),
  ]);
}

/** Ranks the targets whose network links can carry another migration. A lower rank is better. */
function rankParallelTargets(from: Hypervisor, targets: readonly Hypervisor[], planning: SchedulerInput) {
  const { pending, lastChoices = [], reach, limits } = planning;
  const kind = schedulingLabelsOf(from, planning);
  // A migration that needs more links than one within the same rack crosses an uplink.
  const localLinks = linksBetween(from, from, limits).size;
  return targets.flatMap((to) => {
    const spare = listSpareLinks(from, to, planning).map(([, count]) => count);
    if (spare.some((count) => count <= 0)) return [];
    // The drawbacks are the binary digits of the rank, so each outweighs all that follow it.
    const drawbacks = {
      isLastChoice: lastChoices.includes(to.name),
      breaksMoveOnce: limits.moveOnce === true && pending.has(to.name),
      isInOtherZone: to.zone !== from.zone,
      mayBeRefusedByNova: schedulingLabelsOf(to, planning) !== kind,
      needsReboot: pending.has(to.name),
      hasNewerCpu: hasNewerCpu(to, from, reach),
      lacksBandwidth: spare.some((count) => count < limits.servers),
      needsUplinks: spare.length > localLinks,
    };
    return [{ to, rank: Object.values(drawbacks).reduce((rank, applies) => 2 * rank + Number(applies), 0) }];
  });
}

/** Begins with the best targets, and adds worse ones until all servers fit. */
export function chooseParallelTargets(
  from: Hypervisor,
  { live, cold }: Record<'live' | 'cold', readonly Server[]>,
  planning: SchedulerInput,
): Room {
  const { futureFleet, pending, reach } = planning;
  const guests = [...live, ...cold];
  if (guests.length === 0) return { found: true, places: new Map() };
  const roomOn = (hypervisors: readonly Hypervisor[], ranks?: ReadonlyMap<string, number>): Room =>
    findRoom({ ...futureFleet, hypervisors }, from, guests, {
      ...reach,
      cold,
      rankOf: (to) => ranks?.get(to) ?? 0,
    });
  const allowed = mustMoveOnce(planning)
    ? futureFleet.hypervisors.filter(({ name }) => !pending.has(name))
    : futureFleet.hypervisors;
  const ranked = rankParallelTargets(from, allowed, planning);
  const ranks = new Map(ranked.map(({ to, rank }) => [to.name, rank]));
  for (const worst of [...new Set(ranked.map(({ rank }) => rank))].toSorted((a, b) => a - b)) {
    const room = roomOn(
      ranked.filter(({ rank }) => rank <= worst).map(({ to }) => to),
      ranks,
    );
    if (room.found) return room;
  }

  // The servers do not fit. The remaining searches only find out why.
  if (mustMoveOnce(planning) && !roomOn(allowed).found)
    return {
      found: false,
      why: 'its servers do not fit on the hypervisors that need no reboot (parallel.moveOnce)',
    };
  const anywhere = roomOn(futureFleet.hypervisors);
  return anywhere.found ? { found: false, why: 'the network links to its targets are in use' } : anywhere;
}

/** Returns a key made of the hypervisor's aggregates and custom traits, except those that only describe its location. */
export function schedulingLabelsOf(
  { aggregates, traits }: Hypervisor,
  { rackPrefixes, limits }: Pick<ParallelRules, 'rackPrefixes' | 'limits'>,
): string {
  const locationPrefixes = [...rackPrefixes, ...limits.links.map(({ prefix }) => prefix)];
  return [...aggregates, ...traits.filter((trait) => trait.startsWith('CUSTOM_'))]
    .filter((label) => !locationPrefixes.some((prefix) => label.startsWith(prefix)))
    .toSorted()
    .join(' ');
}
