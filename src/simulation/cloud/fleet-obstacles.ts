/** Reproduces the obstacles of a fleet file in the simulated cloud that is built from it. */

import type { FleetFile, FleetHypervisor, FleetServer } from '../../modules/openstack/fleet/fleet-file.ts';
import type { Sizes } from './scheduler.ts';
import type { SimulatedServer } from './state.ts';
import { leakAllocation, leaveResizeUnconfirmed, putInError, putInRescue } from './untidy.ts';
import type { World } from './world.ts';

/** `hasDevice` is optional in a fleet file. Without it, every reason but these is taken for a device. */
const BY_PREFERENCE = /\b(?:wish|prefer|owner|is only to be)/;
const BY_STATE = /^(?:is locked|is busy|its hypervisor is excluded)/;

const NOTHING: Sizes = { vcpus: 0, ramMb: 0, diskGb: 0 };

/** Whether the server is simulated as one with a PCI device. */
export function isDeviceServer({ status, pinned, hasDevice }: FleetServer): boolean {
  if (status !== 'ACTIVE' || pinned === undefined) return false;
  return hasDevice ?? !(BY_PREFERENCE.test(pinned) || BY_STATE.test(pinned));
}

/** A file that a person has written may have any name as an id, but ids appear in URLs and on command lines. */
export function simulatedIdOf({ id }: FleetServer): string {
  return id.replaceAll(/[^\w.-]/gu, (character) => `_${character.codePointAt(0)}_`);
}

export function metadataOf(server: FleetServer): SimulatedServer['metadata'] {
  const drain = server.drain ?? (staysByPreference(server) ? 'never' : undefined);
  return drain === undefined ? {} : { 'nightshift:drain': drain };
}

function staysByPreference({ movable, pinned = '', hasDevice, locked, status }: FleetServer): boolean {
  if (movable || locked || status !== 'ACTIVE' || hasDevice !== undefined) return false;
  return pinned === '' || BY_PREFERENCE.test(pinned);
}

/** What is allocated to no listed server belongs to the unconfirmed resizes off that hypervisor, and the rest has leaked. */
export function addObstacles(world: World, { hypervisors, servers }: FleetFile): void {
  const unlisted = new Map(hypervisors.map((row) => [row.name, releaseUnlisted(world, row)]));
  for (const row of servers) {
    const server = world.server(simulatedIdOf(row))!;
    if (row.status === 'ERROR') putInError(world, server, row.guest ?? 'shut off');
    if (row.status === 'RESCUE') putInRescue(world, server);
    if (row.status !== 'VERIFY_RESIZE') continue;
    const from = row.resizedFrom ?? row.hypervisor;
    const available = unlisted.get(from) ?? NOTHING;
    const kept = combine(available, row, Math.min);
    unlisted.set(from, combine(available, kept, subtract));
    leaveResizeUnconfirmed(world, server, from, kept);
  }
  for (const [host, sizes] of unlisted)
    if (sizes.vcpus + sizes.ramMb + sizes.diskGb > 0) leakAllocation(world, host, sizes);
}

/** Takes the unlisted amounts out of the reserve, and returns the allocations that they stand for. */
function releaseUnlisted(world: World, row: FleetHypervisor): Sizes {
  if (row.unlisted === undefined) return NOTHING;
  const reserved = { vcpus: row.reservedVcpus, ramMb: row.reservedRamMb, diskGb: row.reservedDiskGb };
  const released = combine(reserved, row.unlisted, Math.min);
  const { vcpus, ramMb, diskGb } = combine(reserved, released, subtract);
  const hypervisor = world.named(row.name);
  hypervisor.stock = {
    ...hypervisor.stock,
    reservedVcpus: vcpus,
    reservedRamMb: ramMb,
    reservedDiskGb: diskGb,
  };
  return { ...released, ramMb: Math.ceil(released.ramMb * row.ramRatio) };
}

function combine(a: Sizes, b: Sizes, by: (a: number, b: number) => number): Sizes {
  return { vcpus: by(a.vcpus, b.vcpus), ramMb: by(a.ramMb, b.ramMb), diskGb: by(a.diskGb, b.diskGb) };
}

function subtract(a: number, b: number): number {
  return a - b;
}
