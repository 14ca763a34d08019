/** Finds hypervisors with a free device like the one that a server uses, as targets for cold migration. */
import { formatCount, formatList } from '../../../../common/format.ts';
import type { DeviceStock, Fleet, Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { findRoom } from '../../../openstack/fleet/find-room.ts';
import { FleetDraft } from '../../../openstack/fleet/fleet-draft.ts';
import {
  canMigrateTo,
  type MigrationRules,
  whenCold,
} from '../../../openstack/fleet/migration-compatibility.ts';
import { plus } from '../../../openstack/fleet/resources.ts';
import type { ColdTargets } from '../../obstacles/servers/drain-policy.ts';
import { BARRED, placeGuests, type TargetPreferences } from './target-ranks.ts';

export interface ColdQuestion {
  readonly fleet: Fleet;
  readonly devices: readonly DeviceStock[];
  /** Their current hypervisor. Default: that of each in `fleet`. */
  readonly from?: Hypervisor;
  readonly reach: MigrationRules;
  readonly preferences: TargetPreferences;
}

/** Devices of one resource class that a server needs, with their traits if devices are listed individually. */
interface Need {
  readonly resourceClass: string;
  readonly traits: readonly string[];
  readonly amount: number;
}

/** Capacity left after the servers placed so far. */
interface Remaining {
  fleet: Fleet;
  /** By provider and class. */
  readonly devices: Map<string, number>;
}

/**
 * Finds a target for each of `servers`, one after the other, from Placement's inventory. A matching device has the same
 * resource class and at least the same traits, and its hypervisor is up, enabled and has room. Devices that Placement
 * does not track are not known to be free.
 */
export function findColdTargets(question: ColdQuestion, servers: readonly Server[]): ColdTargets {
  const devices = question.devices.map((stock) => [keyOf(stock), freeOf(stock)] as const);
  const left: Remaining = { fleet: question.fleet, devices: new Map(devices) };
  return Object.fromEntries(servers.map((server) => [server.id, placeFor(question, left, server)]));
}

function placeFor(question: ColdQuestion, left: Remaining, server: Server): ColdTargets[string] {
  const {
    fleet,
    from = fleet.hypervisors.find(({ name }) => name === server.hypervisor)!,
    preferences,
  } = question;
  const reach = whenCold(question.reach);
  const needs = needsOf(question.devices, server);
  if (needs.length === 0)
    return {
      why: 'Placement does not track the device of this server, so Nightshift cannot find a free one elsewhere',
    };
  const inService = left.fleet.hypervisors.filter(
    (one) => one.name !== from.name && one.up && one.disabled === undefined && canMigrateTo(from, one, reach),
  );
  const able = inService.filter(({ name }) =>
    needs.every((need) => freeFor(question.devices, left, { need, on: [name] }) >= need.amount),
  );
  if (able.length === 0) return { why: whyNoDevice(question.devices, left, { needs, inService }) };

  const names = able.map(({ name }) => name);
  const room = findRoom({ ...left.fleet, hypervisors: able }, from, [server], reach);
  if (!room.found) return { why: `a matching device is free on ${formatList(names, 3)}, but ${room.why}` };

  const rankFurther = ({ name }: Hypervisor): number => (names.includes(name) ? 0 : BARRED);
  const rules = { ...reach, ...preferences, cold: [server], rankFurther };
  // If a breaker bars all that have room, the drain stops and names it. The server must not count as one without a device.
  const places = placeGuests(new FleetDraft(left.fleet), from, [server], rules) ?? room.places;
  const to = places.get(server.id)!;
  take(question.devices, left, { server, needs, to });
  return { to };
}

function needsOf(devices: readonly DeviceStock[], { id }: Server): Need[] {
  const mine = devices.filter(({ bookedBy }) => (bookedBy[id] ?? 0) > 0);
  const alike = Map.groupBy(mine, ({ resourceClass, traits }) =>
    [resourceClass, ...traits.toSorted()].join(' '),
  );
  return [...alike.values()].map((rows) => ({
    resourceClass: rows[0]!.resourceClass,
    traits: rows[0]!.traits,
    amount: rows.reduce((sum, { bookedBy }) => sum + (bookedBy[id] ?? 0), 0),
  }));
}

function suits({ resourceClass, traits }: DeviceStock, need: Need): boolean {
  return resourceClass === need.resourceClass && need.traits.every((trait) => traits.includes(trait));
}

function freeFor(
  devices: readonly DeviceStock[],
  left: Remaining,
  { need, on }: { need: Need; on: readonly string[] },
): number {
  return devices
    .filter((stock) => on.includes(stock.hypervisor) && suits(stock, need))
    .reduce((sum, stock) => sum + (left.devices.get(keyOf(stock)) ?? 0), 0);
}

/** `no device of class VGPU is free elsewhere (0 of 6)`. */
function whyNoDevice(
  devices: readonly DeviceStock[],
  left: Remaining,
  { needs, inService }: { needs: readonly Need[]; inService: readonly Hypervisor[] },
): string {
  const names = inService.map(({ name }) => name);
  const counts = needs.map((need) => ({
    need,
    free: freeFor(devices, left, { need, on: names }),
    all: devices
      .filter((stock) => names.includes(stock.hypervisor) && suits(stock, need))
      .reduce((sum, { capacity }) => sum + capacity, 0),
  }));
  const none = counts.find(({ need, free }) => free < need.amount) ?? counts[0]!;
  const { resourceClass, amount } = none.need;
  if (amount === 1 && none.free === 0)
    return `no device of class ${resourceClass} is free elsewhere (0 of ${none.all})`;
  const what = `${formatCount(amount, 'device')} of class ${resourceClass}`;
  return `no other hypervisor has enough free devices: ${what} (${none.free} of ${none.all} free in total)`;
}

function take(
  devices: readonly DeviceStock[],
  left: Remaining,
  { server, needs, to }: { server: Server; needs: readonly Need[]; to: string },
): void {
  for (const need of needs) {
    let still = need.amount;
    for (const stock of devices.filter((one) => one.hypervisor === to && suits(one, need))) {
      const free = left.devices.get(keyOf(stock)) ?? 0;
      const taken = Math.min(free, still);
      left.devices.set(keyOf(stock), free - taken);
      still -= taken;
    }
  }
  const hypervisors = left.fleet.hypervisors.map((one) =>
    one.name === to ? { ...one, used: plus(one.used, server.size) } : one,
  );
  left.fleet = { ...left.fleet, hypervisors };
}

function keyOf({ provider, resourceClass }: DeviceStock): string {
  return `${provider} ${resourceClass}`;
}

/** Never negative, although an inventory may be smaller than its allocations. */
function freeOf({ capacity, bookedBy }: DeviceStock): number {
  return Math.max(0, capacity - Object.values(bookedBy).reduce((sum, amount) => sum + amount, 0));
}
