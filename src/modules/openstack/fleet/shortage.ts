/** The capacity that a cloud lacks for the guests of a hypervisor, however its servers are arranged. */

import type { Fleet, Hypervisor, Resources, Server } from './cloud.ts';
import type { RoomQuestion } from './find-room.ts';
import { bindingTypeOf, listHostTypes } from './host-types.ts';
import type { MigrationRules } from './migration-compatibility.ts';
import {
  canMigrateTo,
  enclosuresOf,
  formatQemu,
  hasOlderQemu,
  listMissingFeatures,
  requiredZone,
  whenCold,
} from './migration-compatibility.ts';
import { dedicated, fits, freeOn, minus, NOTHING, plus } from './resources.ts';

/** The amounts that are missing, and the kind of hypervisor on which more capacity would help. */
export type Shortage = Readonly<Resources> & {
  /** Absent if the servers may go to any zone. */
  readonly zone?: string;
  /** The CPU features that the servers need and that other hypervisors there lack. */
  readonly cpu: readonly string[];
  /** The cell, the isolated aggregates and the host type that the servers cannot leave. */
  readonly aggregates: readonly string[];
  /** The isolated aggregates there that they cannot enter. */
  readonly outside: readonly string[];
  /** Hypervisors of that kind that have free capacity, but are disabled or down. */
  readonly outOfService: readonly string[];
};

/**
 * Returns the largest shortage, or undefined if the free capacity that the guests can reach is enough in total. It
 * compares the guests that must stay in their zone with that zone, and all guests with the whole cloud. It does the
 * same within each host type that they cannot leave.
 */
export function findShortage(
  fleet: Fleet,
  from: Hypervisor,
  guests: readonly Server[],
  question: RoomQuestion,
): Shortage | undefined {
  const { cold = [], isolatedAggregates = [] } = question;
  const others = fleet.hypervisors.filter(({ name }) => name !== from.name);
  const zoneBound = guests.filter((guest) => requiredZone(guest, from, question) !== undefined);
  const enclosures = enclosuresOf(from, question);
  const areas = [
    { zone: from.zone, servers: zoneBound, hosts: others.filter(({ zone }) => zone === from.zone) },
    { zone: undefined, servers: guests, hosts: others },
  ];
  const typeOf = (server: Server) => bindingTypeOf(server, from, question);
  const types = listHostTypes(guests, from, typeOf);
  const pools = areas.flatMap(({ zone, servers, hosts }) => [
    ...types.map(({ name, includes }) => ({
      zone,
      servers: servers.filter((server) => typeOf(server)?.name === name),
      hosts: hosts.filter(includes),
      aggregates: [...enclosures, name],
    })),
    { zone, servers, hosts, aggregates: enclosures },
  ]);
  const shortages = pools.flatMap(({ zone, servers, hosts, aggregates }): Shortage[] => {
    const coldTargets = hosts.filter((to) => canMigrateTo(from, to, whenCold(question)));
    const { liveTargets = [], coldOnlyTargets = [] } = Object.groupBy(coldTargets, (to) =>
      canMigrateTo(from, to, question) ? 'liveTargets' : 'coldOnlyTargets',
    );
    const missingFeatures = [
      ...new Set(coldOnlyTargets.flatMap((to) => listMissingFeatures(from, to, question))),
    ];
    if (coldOnlyTargets.some((to) => hasOlderQemu(to, from))) missingFeatures.push(formatQemu(from.version));
    const isEnclosed = enclosures.length > 0;
    const outside = isEnclosed
      ? []
      : isolatedAggregates.filter((name) => hosts.some((to) => to.aggregates.includes(name)));
    const live = servers.filter((server) => !cold.includes(server));
    // The live migrations must fit on the compatible hypervisors, and all migrations together on those with any CPU.
    const demands = [
      { movers: live, targets: liveTargets, cpu: missingFeatures },
      { movers: servers, targets: coldTargets, cpu: [] },
    ];
    return demands.flatMap(({ movers, targets, cpu }) => {
      const missing = missingFor(movers, targets.filter(isServing));
      if (missing === undefined) return [];
      const outOfService = targets
        .filter((to) => !isServing(to) && freeOn(to).ramMb > 0)
        .map(({ name }) => name);
      return [{ ...missing, ...(zone && { zone }), cpu, aggregates, outside, outOfService }];
    });
  });
  return shortages.toSorted((a, b) => b.ramMb - a.ramMb)[0];
}

/** The pool of these guests of `from`: it and the hypervisors of its zone to which all of them can live-migrate. */
export function listPool(
  hypervisors: readonly Hypervisor[],
  from: Hypervisor,
  guests: readonly Server[],
  rules: MigrationRules,
): Hypervisor[] {
  const types = listHostTypes(guests, from);
  return hypervisors.filter(
    (to) =>
      to.up &&
      to.zone === from.zone &&
      canMigrateTo(from, to, rules) &&
      types.every(({ includes }) => includes(to)),
  );
}

function isServing({ up, disabled }: Hypervisor): boolean {
  return up && disabled === undefined;
}

function missingFor(servers: readonly Server[], hosts: readonly Hypervisor[]): Resources | undefined {
  const needed = servers.map(({ size }) => size).reduce(plus, NOTHING);
  const free = hosts.map(freeOn).reduce(plus, NOTHING);
  if (fits(needed, free)) return undefined;
  const { vcpus, pcpus = 0, ramMb, diskGb } = minus(needed, free);
  return {
    vcpus: Math.max(0, vcpus),
    ramMb: Math.max(0, ramMb),
    diskGb: Math.max(0, diskGb),
    ...dedicated(Math.max(0, pcpus)),
  };
}

/** The servers of any hypervisor fit on the others if as much memory is free in the pool as the largest one has. */
export function memoryToKeepFree(pool: readonly Hypervisor[]): number {
  return Math.max(0, ...pool.map(({ capacity }) => capacity.ramMb));
}
