/** Runs the cloud contract against `FakeCloud`, without the tests that need an HTTP API or a shell. */
import { beforeAll, describe, expect } from 'vitest';
import type { Hypervisor, Server } from '../../../src/modules/openstack/fleet/cloud.ts';
import { group, hypervisor, server } from '../../support/builders.ts';
import { FakeCloud, type MigrationFault } from '../../support/fake-cloud.ts';
import { type CloudBench, observe } from './cloud-bench.ts';
import { CLOUD_PARTS } from './contract.ts';

const NAMES = ['hv01', 'hv02', 'hv03', 'hv04', 'hv05'] as const;

/** The cloud that `Side` describes. */
const SHARED = { vcpus: 128, ramMb: 126_976, diskGb: 2000 };
const RACK_A = { zone: 'az1', aggregates: ['rack-a'], traits: ['COMPUTE_NODE', 'CUSTOM_GENERAL'] };
const RACK_B = { zone: 'az2', aggregates: ['gpu', 'rack-b'], traits: ['COMPUTE_NODE', 'CUSTOM_GPU_A100'] };
const HYPERVISORS: readonly Hypervisor[] = NAMES.map((name, i) =>
  hypervisor(name, { ...(i < 3 ? RACK_A : RACK_B), capacity: i < 2 ? { ...SHARED, pcpus: 8 } : SHARED }),
);

const SMALL = { vcpus: 1, ramMb: 2048, diskGb: 10 };
const FLAVORS: Readonly<Record<string, Partial<Server>>> = {
  'm1.small': { size: SMALL },
  'm1.large': { size: { vcpus: 8, ramMb: 16_384, diskGb: 80 } },
  'g1.gpu': { size: SMALL, pinned: 'PCI device of class gpu' },
  'p1.dedicated': { size: { ...SMALL, vcpus: 0, pcpus: 4 } },
  'p1.mixed': { size: { ...SMALL, vcpus: 2, pcpus: 3 } },
  't1.vtpm': { size: SMALL, pinned: 'vTPM' },
};

/** The behaviours that the contract asks for, with what the lab's hypervisors then report. */
const FAULTS: Readonly<Record<string, readonly [MigrationFault, reason?: string]>> = {
  stuck: ['stuck'],
  fail: ['rolled back'],
  prefail: ['rolled back', 'Migration error: lab:migrate=prefail'],
  refuse: ['refused', 'Migration pre-check error: lab:migrate=refuse'],
};

const PATIENCE_SECONDS = 600;

function openFakeBench(): CloudBench {
  const cloud = new FakeCloud(HYPERVISORS);
  const host = (name: string) => cloud.hosts.get(name)!;
  let created = 0;
  cloud.offeredForTestServers = {
    images: [{ id: 'cirros', name: 'cirros', firmware: 'BIOS', ramMb: 0, diskGb: 1, sizeGb: 1 }],
    flavors: [{ id: 'm1.small', name: 'm1.small', vcpus: 1, ramMb: SMALL.ramMb, diskGb: SMALL.diskGb }],
  };

  async function until<T>(look: () => T | Promise<T>): Promise<T> {
    for (const deadline = cloud.now + PATIENCE_SECONDS; ; cloud.tick()) {
      try {
        return await look();
      } catch (error) {
        if (cloud.now > deadline) throw error;
      }
    }
  }

  return {
    ...observe(cloud, until),
    cloud,
    hv: NAMES,
    hostOf: (name) => name,
    side: {
      image: 'cirros',
      newestMinor: 93,
      agents: (name) => host(name).agents,
      crash: async (name) => void (host(name).isDead = true),
      start: async (name) => void (host(name).isDead = false),
    },
    dropAllocations: async (consumer) => (cloud.allocations.delete(consumer) ? 204 : 404),

    async create(name, { on, migrates = '', flavor = 'm1.small', group: groupId }) {
      const id = `${name}-${(created += 1)}`;
      cloud.add(server(name, on, { id, ...FLAVORS[flavor] }));
      const [fault, reason] = FAULTS[migrates] ?? [];
      if (fault !== undefined) cloud.faults.set(id, fault);
      if (reason !== undefined) cloud.faultReasons.set(id, reason);
      for (const [i, one] of cloud.groups.entries())
        if (one.id === groupId) cloud.groups[i] = { ...one, members: [...one.members, id] };
      return id;
    },

    async group(name, policy = 'anti-affinity') {
      cloud.groups.push(group(name, [], { policy }));
      return name;
    },

    async stop(id) {
      cloud.power(id, 'SHUTOFF', { ours: false });
      await until(async () => expect(await cloud.server(id)).toMatchObject({ status: 'SHUTOFF' }));
    },
  };
}

describe.each(Object.entries(CLOUD_PARTS))('FakeCloud: %s', (_, contract) => {
  let bench: CloudBench;
  beforeAll(() => {
    bench = openFakeBench();
  });
  contract(() => bench);
});
