/** The untidy states that the simulator can be put into, as the OpenStack client and a hypervisor show them. */

import { expect, it } from 'vitest';
import { z } from 'zod';
import { readFleetFile } from '../../../src/modules/defragment/actions/export-fleet.ts';
import {
  defragmentSettings,
  snapshotRules,
} from '../../../src/modules/defragment/steps/defragment-options.ts';
import { openStackCloud } from '../../../src/modules/openstack/api/cloud.ts';
import { readOpenStackSettings } from '../../../src/modules/openstack/api/settings/settings.ts';
import { anonymise } from '../../../src/modules/openstack/fleet/anonymise.ts';
import { parseFleet } from '../../../src/modules/openstack/fleet/fleet-file.ts';
import { kindOf } from '../../../src/modules/openstack/fleet/host-kinds.ts';
import { machineOf } from '../../../src/simulation/cloud/hosts/machine.ts';
import { isClaimRefused } from '../../../src/simulation/cloud/scheduler.ts';
import { openFleetSimulator } from '../../../src/simulation/cloud/simulator.ts';
import {
  leakAllocation,
  leaveResizeUnconfirmed,
  putInError,
  putInRescue,
} from '../../../src/simulation/cloud/untidy.ts';
import { fleetFile } from '../../support/fleet-file.ts';

function openCloud(fleet = fleetFile({ hypervisors: { hv1: {}, hv2: {} }, servers: { a: {} } })) {
  const { world, inProcess, env } = openFleetSimulator(fleet, { seed: 1, at: Date.UTC(2027, 0, 11) });
  const settings = readOpenStackSettings({ env, cwd: '/nonexistent', home: '/nonexistent' });
  return {
    world,
    server: world.server('a')!,
    cloud: openStackCloud(settings, (asked) => inProcess.exchange(asked)),
    domains: () => machineOf(world, world.named('hv1')).domains(),
  };
}

it.each([
  ['running', [{ running: true }]],
  ['shut off', [{ running: false }]],
  ['missing', []],
] as const)('a server in ERROR whose guest is %s keeps its allocation', async (guest, expected) => {
  const { world, server, cloud, domains } = openCloud();

  putInError(world, server, guest);

  expect(domains()).toMatchObject(expected);
  expect(await cloud.occupancy('hv1')).toMatchObject({
    servers: [{ status: 'ERROR' }],
    allocations: [{ consumer: 'a' }],
  });
});

it('a server in rescue has a running guest', async () => {
  const { world, server, cloud, domains } = openCloud();

  putInRescue(world, server);

  expect(await cloud.server('a')).toMatchObject({ status: 'RESCUE' });
  expect(domains()).toMatchObject([{ running: true }]);
});

it('confirming a resize frees its source, but not a leaked allocation', async () => {
  const { world, server, cloud } = openCloud();
  const consumer = leakAllocation(world, 'hv2', { vcpus: 1, ramMb: 512, diskGb: 0 });
  leaveResizeUnconfirmed(world, server, 'hv2');
  expect((await cloud.occupancy('hv2')).migrations).toMatchObject([{ kind: 'resize', to: 'hv1' }]);

  await cloud.confirmResize('a');
  world.advance(world.now + 60_000);

  expect(await cloud.occupancy('hv2')).toMatchObject({ migrations: [], allocations: [{ consumer }] });
});

it('a cloud that is built from an anonymised export has the obstacles of the original', async () => {
  const servers = { a: { locked: true }, b: {}, c: {}, d: {}, e: {}, f: { hypervisor: 'hv3' } };
  const { world, cloud } = openCloud(fleetFile({ hypervisors: { hv1: {}, hv2: {}, hv3: {} }, servers }));
  putInError(world, world.server('b')!, 'running');
  putInRescue(world, world.server('c')!);
  leaveResizeUnconfirmed(world, world.server('d')!, 'hv2');
  world.server('e')!.metadata['nightshift:drain'] = 'ask';
  leakAllocation(world, 'hv2', { vcpus: 1, ramMb: 512, diskGb: 0 });
  world.named('hv3').stock = { ...world.named('hv3').stock, ramMb: 4096 };

  const { fleet } = await readFleetFile(cloud, 'main', snapshotRules(z.object(defragmentSettings).parse({})));
  const copy = openCloud(parseFleet(JSON.stringify(anonymise(fleet)), 'fleet.json'));

  const copied = (await copy.cloud.serversOn('hv001')).toSorted((a, b) => a.id.localeCompare(b.id));
  expect(copied.map(({ status, locked, pinned, metadata }) => [status, locked, pinned, metadata])).toEqual([
    ['ACTIVE', true, undefined, {}],
    ['ERROR', false, undefined, {}],
    ['RESCUE', false, undefined, {}],
    ['VERIFY_RESIZE', false, undefined, {}],
    ['ACTIVE', false, undefined, { 'nightshift:drain': 'ask' }],
  ]);
  expect(copy.world.server('s0002')?.domain).toMatchObject({ running: true });
  expect((await copy.cloud.occupancy('hv002')).migrations).toMatchObject([{ serverId: 's0004' }]);
  expect(copy.world.bookings('hv002').map(([, { ramMb }]) => ramMb)).toEqual([4096, 512]);
  expect(isClaimRefused(copy.world, copy.world.server('s0006')!)).toBe(true);
});

it.each([1.1, 1.5])('keeps physical memory and a ratio of %d in a fleet file', async (ramRatio) => {
  const hypervisors = { hv1: { ramMb: 65_537, reservedRamMb: 4096, ramRatio }, hv2: {} };
  const { world, cloud } = openCloud(fleetFile({ hypervisors, servers: { a: {} } }));
  leakAllocation(world, 'hv1', { vcpus: 1, ramMb: 512, diskGb: 0 });

  const { fleet } = await readFleetFile(cloud, 'main', snapshotRules(z.object(defragmentSettings).parse({})));
  const copy = openCloud(parseFleet(JSON.stringify(fleet), 'fleet.json'));

  expect(fleet.hypervisors).toMatchObject([{ ramMb: 61_441, ramRatio }, { ramRatio: 1 }]);
  const { capacity, used, physicalRamMb } = (await cloud.fleet()).hypervisors[0]!;
  expect((await copy.cloud.fleet()).hypervisors[0]).toMatchObject({ capacity, used, physicalRamMb });
});

it('keeps the kinds of hosts in an anonymised export, but not the names that the site gave its devices', async () => {
  const rome = { ramMb: 500_000, cpuInfo: { vendor: 'AMD', model: 'EPYC-Rome', features: ['clwb'] } };
  const hypervisors = {
    hv1: rome,
    hv2: { ...rome, devices: ['SECRET', 'RESERVATION_1'] },
    hv3: { ramMb: 190_000 },
  };
  const { cloud } = openCloud(fleetFile({ hypervisors, servers: { a: { pinned: 'GPU', hasDevice: true } } }));

  const { fleet } = await readFleetFile(cloud, 'main', snapshotRules(z.object(defragmentSettings).parse({})));
  const copy = openCloud(parseFleet(JSON.stringify(anonymise(fleet)), 'fleet.json'));

  expect((await copy.cloud.fleet()).hypervisors.map(kindOf)).toEqual([
    'EPYC-Rome, 512 GiB, GPU',
    'EPYC-Rome, 512 GiB, DEVICE_1',
    '192 GiB',
  ]);
});
