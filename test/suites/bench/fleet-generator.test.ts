/** Generated benchmark fleets are reproducible by seed, valid, and shaped like a real cloud. */
import { describe, expect, it } from 'vitest';
import type { FleetHypervisor } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { fleetWarnings } from '../../../src/modules/openstack/fleet/fleet-warnings.ts';
import { allocatableCapacity } from '../../../src/modules/openstack/fleet/host-usage.ts';
import { generateFleet } from './fleet-generator.ts';

const fleet = generateFleet({ seed: 3, hypervisors: 200 });

function share(isOf: (one: FleetHypervisor) => boolean): number {
  return fleet.hypervisors.filter(isOf).length / fleet.hypervisors.length;
}

describe('a generated fleet', () => {
  it('generates the same fleet for the same seed, and a different fleet for another seed', () => {
    expect(generateFleet({ seed: 3, hypervisors: 200 })).toEqual(fleet);
    expect(generateFleet({ seed: 4, hypervisors: 200 }).servers).not.toEqual(fleet.servers);
  });

  it('generates a fleet that violates no placement rule', () => {
    expect(fleetWarnings(fleet)).toEqual([]);
  });

  it('generates a fleet that looks like a cloud in which servers were created and deleted over time', () => {
    const ramMb = fleet.servers.reduce((sum, server) => sum + server.ramMb, 0);
    const capacity = fleet.hypervisors.reduce((sum, one) => sum + (allocatableCapacity(one)[1] ?? 0), 0);

    expect(ramMb / capacity).toBeCloseTo(0.6, 1);
    expect(share(({ aggregates }) => aggregates.includes('pinned'))).toBe(0.1);
    expect(share(({ aggregates }) => aggregates.includes('gpu'))).toBe(0.05);
    expect(share(({ enabled }) => !enabled)).toBeLessThan(0.05);
    expect(new Set(fleet.hypervisors.map(({ az }) => az))).toEqual(new Set(['az1', 'az2', 'az3']));
    expect(fleet.servers.some(({ pinned }) => pinned === 'sriov')).toBe(true);
    expect(fleet.servers.some(({ numa, cells }) => numa === 2 && cells?.length === 2)).toBe(true);
    expect(new Set(fleet.groups.map(({ policy }) => policy))).toEqual(new Set(['affinity', 'anti-affinity']));
  });
});
