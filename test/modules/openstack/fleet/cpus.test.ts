/** Dedicated CPUs and CPU generations in the search for room, in headroom and in fleet files. */
import { describe, expect, it } from 'vitest';
import { snapshotOf, withoutResting } from '../../../../src/modules/defragment/fleet-snapshot.ts';
import type { Fleet, Hypervisor, Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import { findRoom } from '../../../../src/modules/openstack/fleet/find-room.ts';
import { parseFleet } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { whyNoHeadroom } from '../../../../src/modules/openstack/fleet/headroom.ts';
import { ANYWHERE } from '../../../../src/modules/openstack/fleet/migration-compatibility.ts';
import { HANDLERS } from '../../../../src/simulation/cloud/event-handlers.ts';
import { worldOf } from '../../../../src/simulation/cloud/from-fleet.ts';
import { hypervisor, server, size } from '../../../support/builders.ts';
import { fleetOf } from '../../../support/to-fleet.ts';

function fleet(hypervisors: Hypervisor[], servers: Server[]): Fleet {
  return { takenAt: '2026-11-24T22:00:00.000Z', hypervisors, servers, groups: [] };
}

describe('dedicated CPUs', () => {
  const only = (pcpus: number) => ({ vcpus: 0, pcpus, ramMb: pcpus * 1024, diskGb: 0 });
  const host = (name: string, used: number) =>
    hypervisor(name, { capacity: { ...only(64), pcpus: 16 }, used: only(used) });
  const from = host('hv1', 8);
  const guest = server('nfv', 'hv1', { size: only(8) });

  it('finds room for dedicated CPUs on a hypervisor that has no shared CPUs', () => {
    expect(findRoom(fleet([from, host('hv2', 8)], [guest]), from, [guest]).found).toBe(true);
  });

  it('does not use shared CPUs for a server that needs dedicated CPUs', () => {
    expect(findRoom(fleet([from, host('hv2', 9), hypervisor('hv3')], [guest]), from, [guest])).toEqual({
      found: false,
      why: 'no other hypervisor has 8 GiB of memory, 8 dedicated CPUs free for nfv',
    });
  });

  it('includes dedicated CPUs in the headroom check', () => {
    const question = { headroom: { hypervisors: 1, pools: [] }, places: new Map([['nfv', 'hv2']]) };
    const why = (spare: Hypervisor) =>
      whyNoHeadroom(fleet([from, host('hv2', 0), spare], [guest]), from, question);

    expect(why(hypervisor('hv3'))).toContain('8 dedicated CPUs');
    expect(why(host('hv3', 0))).toBeUndefined();
  });

  it('exports available dedicated CPUs as an extra resource in the fleet file, and simulates them', () => {
    const stopped = server('off', 'hv2', { size: only(4), status: 'SHUTOFF' });
    const policy = { projects: {}, classes: [], allow: { cold: false, stop: false } };
    const rules = { reach: ANYWHERE, policy, isolatedAggregates: [], rackPrefixes: [], mbPerSecond: 125 };
    const expected = {
      extraResources: ['PCPU'],
      hypervisors: [{ extra: [16] }, { extra: [14] }],
      servers: [{ vcpus: 0, extra: [8] }, { extra: [4] }],
    };

    const file = snapshotOf(fleet([from, host('hv2', 6)], [guest, stopped]), 'main', rules).fleet;

    expect(file).toMatchObject(expected);
    expect(parseFleet(JSON.stringify(file), 'file')).toEqual(file);
    expect(withoutResting(file).hypervisors[1]?.extra).toEqual([10]);
    expect(fleetOf(worldOf(file, { seed: 1, at: 0 }, HANDLERS), 'main')).toMatchObject(expected);
  });
});

describe('a hypervisor with an older CPU', () => {
  const traits = ['HW_CPU_X86_AVX2', 'HW_CPU_X86_AVX512F'];
  const from = hypervisor('hv1', { traits });
  const older = hypervisor('older', { traits: ['HW_CPU_X86_AVX2'] });
  const [cold, live] = [server('cold', 'hv1'), server('live', 'hv1')];
  const roomOn = (...others: Hypervisor[]) =>
    findRoom(fleet([from, ...others], [cold, live]), from, [cold, live], {
      ...ANYWHERE,
      cpuDirection: true,
      cold: [cold],
    });

  it('allows cold migration to a hypervisor with an older CPU', () => {
    const places = new Map(Object.entries({ cold: 'older', live: 'same' }));

    expect(roomOn(older, hypervisor('same', { traits, capacity: size(8) }))).toEqual({ found: true, places });
  });

  it('does not allow live migration to a hypervisor with an older CPU', () => {
    expect(roomOn(older)).toMatchObject({
      why: expect.stringContaining(
        'for live. Some hypervisors have room, but the CPU of older lacks AVX512F',
      ),
    });
  });
});
