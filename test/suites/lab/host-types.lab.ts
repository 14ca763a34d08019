/** Flavors that are tied to a host type by aggregate metadata, with and without the filter that makes Nova enforce that. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { OWNER_NOTICES } from '../../../src/modules/hypervisors/tables/owner-notices.ts';
import { cloud, createServers, openstack, standing } from './support/cloud.ts';
import { HYPERVISORS, kernelOf, NEW_KERNEL, resetLab, serviceHost, setExtraFilters } from './support/lab.ts';
import { Site } from './support/site.ts';

/** The first two are of the type, and the third is the other hypervisor of their zone. */
const [HV01, HV02, HV03] = HYPERVISORS;
const OWNER = 'silent@example.org';
const TIE = '--property aggregate_instance_extra_specs:hosttype=fast';

beforeAll(() => {
  openstack(`
    openstack aggregate create --property hosttype=fast fast
    for host in ${serviceHost(HV01)} ${serviceHost(HV02)}; do openstack aggregate add host fast $host; done
    openstack flavor create --id fast.small --vcpus 1 --disk 1 --ram 4096 ${TIE} fast.small
    openstack flavor create --id fast.large --vcpus 1 --disk 1 --ram 81920 ${TIE} fast.large`);
});

afterAll(() => {
  setExtraFilters();
  resetLab();
  openstack(`
    for host in ${serviceHost(HV01)} ${serviceHost(HV02)}; do openstack aggregate remove host fast $host; done
    openstack aggregate delete fast
    openstack flavor delete fast.small fast.large`);
});

/** The small server fits on the other hypervisor of its type. The large ones fit only on the empty one of no type. */
async function openSite(...filters: string[]) {
  resetLab();
  setExtraFilters(...filters);
  const ids = await createServers({
    small: { on: HV01, flavor: 'fast.small', owner: OWNER },
    large1: { on: HV01, flavor: 'fast.large', owner: OWNER },
    large2: { on: HV02, flavor: 'fast.large', owner: OWNER },
  });
  const owners = { ask: true, otherwise: 'restart', noticeHours: 0 };
  const site = new Site({ options: { hosts: [HV01, HV02], by: '7d', owners } });
  onTestFinished(() => site.close());
  await site.daemon();
  return {
    ids,
    campaign: async () => site.reached(await site.start(), 'succeeded'),
    ownerMails: () => site.mailsTo(OWNER),
    noticeOf: (id: string) => site.row(OWNER_NOTICES, id),
    async migrations() {
      const ofServers = Object.entries(ids).map(async ([name, id]) =>
        (await cloud.migrations(id)).map(({ status, to }) => ({ name, status, to })),
      );
      return (await Promise.all(ofServers)).flat();
    },
  };
}

it('asks a Nova with the filter about one server, and then restarts those that fit nowhere in their type', async () => {
  const site = await openSite('AggregateInstanceExtraSpecsFilter');

  await site.campaign();
  await site.campaign();

  expect([HV01, HV02].map(kernelOf)).toEqual([NEW_KERNEL, NEW_KERNEL]);
  expect(await standing()).toMatchObject({ large1: `ACTIVE on ${HV01}`, large2: `ACTIVE on ${HV02}` });
  const { refused = [], moved = [] } = Object.groupBy(await site.migrations(), ({ status }) =>
    status === 'error' ? 'refused' : 'moved',
  );
  expect([...new Set(refused.map(({ name }) => name))]).toEqual([expect.stringMatching(/^large/)]);
  expect([...new Set(moved.map(({ name }) => name))]).toEqual(['small']);
  for (const id of [site.ids.large1, site.ids.large2]) {
    expect(await site.noticeOf(id)).toMatchObject({ email: OWNER, entry: { kind: 'restart' } });
    expect(
      site
        .ownerMails()
        .map(({ text }) => text)
        .join(),
    ).toContain(id);
  }
});

it('restarts nothing if Nova has the keys without the filter, and lets only one server leave its type', async () => {
  const site = await openSite();

  await site.campaign();

  expect([HV01, HV02].map(kernelOf)).toEqual([NEW_KERNEL, NEW_KERNEL]);
  const migrations = await site.migrations();
  expect(migrations.filter(({ status }) => status !== 'completed')).toEqual([]);
  expect(migrations.filter(({ to }) => to === HV03)).toMatchObject([
    { name: expect.stringMatching(/^large/) },
  ]);
  expect(site.ownerMails()).toEqual([]);
});
