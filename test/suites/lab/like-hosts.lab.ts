/** What Nova and Placement show of a host's kind, and an aggregate that is reserved for another project. */
import { randomUUID } from 'node:crypto';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import { kindOf } from '../../../src/modules/openstack/fleet/host-kinds.ts';
import { cloud, createServers, openstack, session } from './support/cloud.ts';
import {
  HYPERVISORS,
  kernelOf,
  NEW_KERNEL,
  resetLab,
  restartCompute,
  serviceHost,
  setExtraFilters,
} from './support/lab.ts';
import { Site } from './support/site.ts';

/** The first three share a zone, and the third is reserved. */
const [HV01, HV02, HV03, HV04] = HYPERVISORS;
const OWNER = 'silent@example.org';

beforeAll(() => {
  openstack(`
    openstack aggregate create --property filter_tenant_id=another-project reserved
    openstack aggregate add host reserved ${serviceHost(HV03)}
    openstack flavor create --id huge --vcpus 1 --disk 1 --ram 81920 huge`);
  setExtraFilters('AggregateMultiTenancyIsolation');
});

afterAll(() => {
  setExtraFilters();
  resetLab();
  openstack(`
    openstack aggregate remove host reserved ${serviceHost(HV03)}
    openstack aggregate delete reserved
    openstack flavor delete huge`);
});

it.each([
  ['keeps off an empty reserved hypervisor', 'm1.small', 0],
  ['offers it one server if the others are full, and then restarts them in place', 'huge', 1],
])('%s', async (_, flavor, refusedServers) => {
  resetLab();
  const ids = await createServers({
    one: { on: HV01, zone: 'az1', flavor, owner: OWNER },
    two: { on: HV02, zone: 'az1', flavor, owner: OWNER },
  });
  const owners = { ask: true, otherwise: 'restart', noticeHours: 0 };
  const site = new Site({ options: { hosts: [HV01, HV02], by: '7d', owners } });
  onTestFinished(() => site.close());
  await site.daemon();

  await site.reached(await site.start(), 'succeeded');
  await site.reached(await site.start(), 'succeeded');

  expect([HV01, HV02].map(kernelOf)).toEqual([NEW_KERNEL, NEW_KERNEL]);
  const migrations = (await Promise.all(Object.values(ids).map((id) => cloud.migrations(id)))).flat();
  const refused = migrations.filter(({ status }) => status === 'error');
  expect(new Set(refused.map(({ serverId }) => serverId)).size).toBe(refusedServers);
  expect(migrations.map(({ to }) => to)).not.toContain(HV03);
});

it('reads the CPU from Nova, and a device from a provider below the hypervisor', async () => {
  const uuid = randomUUID();
  const path = `/resource_providers/${uuid}`;
  const child = { uuid, name: uuid, parent_provider_uuid: (await cloud.service(HV04)).hypervisorId };
  const body = { resource_provider_generation: 0, inventories: { VGPU: { total: 1 } } };
  await session(
    { service: 'placement', method: 'POST', path: '/resource_providers', body: child },
    z.unknown(),
  );
  onTestFinished(async () => {
    await session({ service: 'placement', method: 'DELETE', path }, z.unknown());
    // nova-compute may have cached the provider.
    await restartCompute(HV04);
  });
  await session({ service: 'placement', method: 'PUT', path: `${path}/inventories`, body }, z.unknown());

  const host = (await cloud.fleet()).hypervisors.find(({ name }) => name === HV04)!;

  expect(host.cpuInfo).toEqual({ vendor: 'Intel', model: 'Nehalem', features: ['clflush', 'pge'] });
  expect(kindOf(host)).toMatch(/^Nehalem, \d+ GiB, VGPU$/);
});
