/** An anonymised fleet has none of the site's names, keeps its structure, and is independent of input order. */

import { expect, it } from 'vitest';
import { withObstacles } from '../../../../src/modules/defragment/fleet-obstacles.ts';
import { snapshotOf } from '../../../../src/modules/defragment/fleet-snapshot.ts';
import { anonymise } from '../../../../src/modules/openstack/fleet/anonymise.ts';
import type { Server } from '../../../../src/modules/openstack/fleet/cloud.ts';
import type { FleetFile } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { group, hypervisor, server } from '../../../support/builders.ts';

const SECRET = /acme|kim|zeta/i;

function fleet(): FleetFile {
  const { fleet } = snapshotOf(
    {
      takenAt: '2026-11-24T22:00:00.000Z',
      hypervisors: [
        hypervisor('hv10.acme', {
          zone: 'acme-az',
          aggregates: ['acme-licensed', 'rack-acme', 'cell-acme'],
          traits: ['HW_CPU_X86_AVX2', 'CUSTOM_ACME'],
        }),
        hypervisor('hv2.acme', { zone: 'acme-az', disabled: 'disk swap, ask kim' }),
        hypervisor('hv3.acme', { aggregates: ['acme-other'] }),
      ],
      servers: [
        server('zeta-a', 'hv10.acme', { zone: 'acme-az', projectId: 'zeta' }),
        server('zeta-b', 'hv2.acme', { pinned: 'PCI device of class acme-gpu', projectId: 'acme' }),
        server('zeta-c', 'hv3.acme', {
          projectId: 'zeta',
          metadata: { 'nightshift:drain': 'kim says no' },
        }),
      ],
      groups: [group('zeta-quorum', ['zeta-a', 'zeta-b'])],
    },
    'acme',
    {
      reach: { cpuDirection: true, cellPrefixes: ['cell-'], crossAzAttach: true },
      policy: { projects: {}, classes: [], allow: { cold: false, stop: false } },
      isolatedAggregates: ['acme-licensed'],
      rackPrefixes: ['rack-'],
      mbPerSecond: 125,
      whyLeft: ({ name }) => (name === 'hv3.acme' ? 'claimed by kim: acme' : undefined),
    },
  );
  return {
    ...fleet,
    extraResources: ['PGPU', 'CUSTOM_ACME_FPGA'],
    hypervisors: fleet.hypervisors.map((one) => ({
      ...one,
      extra: [1, 0],
      kernel: { running: '6.1-acme', next: '6.2-acme' },
    })),
    servers: fleet.servers.map((one) => ({ ...one, requiredTraits: ['CUSTOM_ACME'] })),
  };
}

it.each<[string, Partial<Server>, RegExp]>([
  ['has a device', { pinned: 'PCI device of class acme-gpu' }, /^device/],
  ['is locked', { locked: true }, /lock/],
  ['is being built', { status: 'BUILD' }, /BUILD/],
  ['may only be migrated cold', { metadata: { 'nightshift:drain': 'cold' } }, /cold.*prefer/],
  ['may only be stopped', { metadata: { 'nightshift:drain': 'stop' } }, /stopped.*prefer/],
  ['has an invalid policy', { metadata: { 'nightshift:drain': 'kim says no' } }, /policy never$/],
])(
  'an anonymized fleet file keeps the reason why a server cannot be moved (the server %s)',
  (_, traits, reason) => {
    const live = {
      takenAt: '2026-11-24T22:00:00.000Z',
      hypervisors: [hypervisor('hv1')],
      servers: [server('a', 'hv1', traits)],
      groups: [],
    };
    const policy = { projects: {}, classes: [], allow: { cold: true, stop: true } };
    const { fleet: snapshot } = snapshotOf(live, 'acme', {
      reach: { cpuDirection: true, cellPrefixes: [], crossAzAttach: true },
      policy,
      isolatedAggregates: [],
      rackPrefixes: [],
      mbPerSecond: 125,
    });
    const exported = withObstacles(snapshot, { live, policy, resizedFrom: new Map() });

    expect(anonymise(exported).servers[0]?.pinned).toMatch(reason);
  },
);

it('removes all site-specific names from an anonymized file', () => {
  expect(JSON.stringify(fleet())).toMatch(SECRET);

  expect(JSON.stringify(anonymise(fleet()))).not.toMatch(SECRET);
});

it('replaces equal names with equal placeholders, numbered in natural sort order', () => {
  const { hypervisors, servers, groups, isolatedAggregates, extraResources } = anonymise(fleet());

  expect(hypervisors.map(({ name, az }) => `${name} ${az}`)).toEqual(['hv003 az1', 'hv001 az1', 'hv002 az2']);
  expect(servers.map(({ id, hypervisor, project }) => `${id} ${hypervisor} ${project}`)).toEqual([
    's0001 hv003 p2',
    's0002 hv001 p1',
    's0003 hv002 p2',
  ]);
  expect(groups).toMatchObject([{ id: 'g1', members: ['s0001', 's0002'] }]);
  expect(isolatedAggregates).toEqual([hypervisors[0]?.aggregates[0]]);
  expect(servers[0]).toMatchObject({ az: 'az1', aggregate: isolatedAggregates[0] });
  expect(servers[0]?.requiredTraits).toEqual([hypervisors[0]?.traits[1]]);
  expect(extraResources).toEqual(['PGPU', 'CUSTOM_RESOURCE_1']);
});

it('keeps sizes, states, standard traits and the type of migration obstacle in an anonymized file', () => {
  const { hypervisors, servers } = anonymise(fleet());

  expect(hypervisors[0]).toMatchObject({
    vcpus: 32,
    ramMb: 131_072,
    cpu: ['HW_CPU_X86_AVX2'],
    enabled: true,
  });
  expect(hypervisors[0]?.kernel).toEqual({ running: 'kernel-1', next: 'kernel-2' });
  expect(hypervisors[1]).toMatchObject({ enabled: false, disabledReason: 'disabled' });
  expect(servers.map(({ movable, pinned }) => [movable, pinned])).toEqual([
    [true, undefined],
    [false, 'cannot be moved'],
    [false, 'cannot be moved'],
  ]);
});

it('produces the same anonymized file regardless of the order of the input', () => {
  const { servers, ...rest } = fleet();

  const turned = anonymise({ ...rest, servers: servers.toReversed() });

  expect(turned.servers.toReversed()).toEqual(anonymise(fleet()).servers);
});
