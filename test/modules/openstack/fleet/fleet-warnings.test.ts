/** Warnings about rules that a fleet already breaks, and none for a valid fleet. */
import { expect, it } from 'vitest';
import { parseFleet } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { fleetWarnings } from '../../../../src/modules/openstack/fleet/fleet-warnings.ts';

type Given = Readonly<Record<string, unknown>>;

const cell = { vcpus: 8, ramMb: 32_768 };
const hypervisor = (name: string, more: Given = {}): Given => ({
  name,
  vcpus: 16,
  ramMb: 65_536,
  diskGb: 500,
  az: 'a',
  numa: [cell, cell],
  ...more,
});
const server = (id: string, home: string, more: Given = {}): Given => ({
  id,
  hypervisor: home,
  vcpus: 4,
  ramMb: 16_384,
  diskGb: 10,
  ...more,
});

const names = ['hv1', 'hv2', 'hv3'];

function warnings(given: {
  hypervisors?: Given[];
  servers?: Given[];
  groups?: Given[];
  [key: string]: unknown;
}) {
  const fleet = {
    format: 'fleet/1',
    name: 'small',
    hypervisors: names.map((name) => hypervisor(name)),
    servers: [server('s1', 'hv1', { numa: 1, cells: [0] }), server('s2', 'hv1'), server('s3', 'hv2')],
    ...given,
  };
  return fleetWarnings(parseFleet(JSON.stringify(fleet), 'small.json'));
}

it('gives no warnings for a fleet that follows all placement rules', () => {
  expect(warnings({})).toEqual([]);
});

it.each<[string, Parameters<typeof warnings>[0], string]>([
  [
    'a hypervisor that is over capacity',
    { servers: [server('s1', 'hv2', { vcpus: 20, ramMb: 65_537 })] },
    'hypervisors over capacity: hv2 by 0.1 GiB of memory, 4 vCPU',
  ],
  [
    'an extra resource that is over capacity',
    { extraResources: ['PGPU'], servers: [server('s1', 'hv2', { extra: [1] })] },
    'hypervisors over capacity: hv2 by 1 PGPU',
  ],
  [
    'a NUMA cell that is over capacity',
    { servers: ['s1', 's2', 's3'].map((id) => server(id, 'hv3', { numa: 1, cells: [1] })) },
    'NUMA cells over capacity: cell 1 of hv3',
  ],
  [
    'servers whose NUMA cells are unknown',
    { servers: [server('s1', 'hv1', { numa: 1 }), server('s2', 'hv1', { numa: 1 })] },
    'the NUMA cells of 2 servers on hv1 are unknown',
  ],
  [
    'a server outside its zone',
    { servers: [server('s1', 'hv1', { az: 'b' })] },
    'servers that violate placement rules: s1 must stay in zone b, but hv1 is in a',
  ],
  [
    'a server that does not belong in its isolated aggregate',
    {
      isolatedAggregates: ['gpu'],
      hypervisors: names.map((name) => hypervisor(name, { aggregates: name === 'hv2' ? ['gpu'] : [] })),
    },
    'servers that violate placement rules: hv2 is in the isolated aggregate gpu, which s3 is not assigned to',
  ],
  [
    'an affinity group that is split across hypervisors',
    { groups: [{ id: 'g', policy: 'affinity', members: ['s1', 's3'] }] },
    'server group g (affinity) is split across hv1 and hv2',
  ],
  [
    'an anti-affinity group with too many members on one hypervisor',
    { groups: [{ id: 'g', policy: 'anti-affinity', members: ['s1', 's2', 's3'] }] },
    'server group g (anti-affinity) has 2 members on hv1, but allows only 1',
  ],
])('warns about a problem in a fleet file: %s', (_, given, warning) => {
  expect(warnings(given)).toEqual([warning]);
});

it.each([
  [
    'a disabled hypervisor with servers',
    { hypervisors: names.map((name) => hypervisor(name, { enabled: false })) },
  ],
  ['a broken soft group', { groups: [{ id: 'g', policy: 'soft-anti-affinity', members: ['s1', 's2'] }] }],
])('gives no warning about a fleet file in this case: %s', (_, given) => {
  expect(warnings(given)).toEqual([]);
});

it('names the first hypervisors that are over capacity, and counts the rest', () => {
  const hypervisors = Array.from({ length: 9 }, (_, i) => hypervisor(`hv${i}`, { ramMb: 0 }));
  const servers = hypervisors.map((_, i) => server(`s${i}`, `hv${i}`));

  const [line] = warnings({ hypervisors, servers });

  expect(line).toMatch(/^hypervisors over capacity: hv0 by 16 GiB of memory, hv1 .* and 4 more$/);
});
