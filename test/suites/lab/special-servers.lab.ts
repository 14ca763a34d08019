/** A campaign on a cloud with dedicated CPUs, a vTPM and a soft-deleted server. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { OWNER_NOTICES } from '../../../src/modules/hypervisors/tables/owner-notices.ts';
import { hostsBySection } from './support/campaign.ts';
import { cloud, createServers, disabled, setMetadata, softDelete, standing } from './support/cloud.ts';
import { HYPERVISORS, kernelOf, NEW_KERNEL, resetLab, until } from './support/lab.ts';
import { runOf, Site } from './support/site.ts';
import { type Watch, watch } from './support/watch.ts';

const [HV01, HV02, HV03, HV04, HV05] = HYPERVISORS;
const OWNER = 'alice@alpha.example';

let site: Site;
let servers: Record<'nfv' | 'windows' | 'deleted', string>;
let watching: Watch;
let campaign: string;
beforeAll(async () => {
  resetLab();
  servers = await createServers({
    nfv: { on: HV01, flavor: 'p1.dedicated' },
    windows: { on: HV03, image: 'vtpm' },
    deleted: { on: HV04 },
  });
  await setMetadata(servers.windows, { 'nightshift:owner': OWNER });
  await softDelete(servers.deleted);
  site = new Site({
    options: {
      waitPollSeconds: 1,
      movable: ['secret of a vTPM'],
      owners: { ask: true, noticeHours: 0, gatherMinutes: 0 },
    },
  });
  watching = await watch();
  await site.daemon();
});
afterAll(async () => {
  await watching.stop();
  await site.close();
});

it('reboots four hypervisors, and asks the owner of a server with a vTPM for permission to restart that server', async () => {
  campaign = await site.start();

  const run = await site.reached(campaign, 'succeeded');

  expect(hostsBySection(run)).toEqual({ rebooted: [HV01, HV02, HV04, HV05], blocked: [HV03], waits: [HV03] });
  await until(() =>
    expect(site.mailsTo(OWNER)).toMatchObject([{ text: expect.stringContaining(servers.windows) }]),
  );
  expect(await site.row(OWNER_NOTICES, servers.windows)).toMatchObject({
    entry: { kind: 'question', why: expect.stringContaining('vTPM') },
  });
  expect((await cloud.actions(servers.windows)).map(({ action }) => action)).toEqual(['create']);
});

it('reboots the hypervisor of a vTPM server once the owner agrees, and loses no server', async () => {
  await setMetadata(servers.windows, { 'nightshift:drain': 'stop' });

  const next = await site.campaignAfter(campaign);
  await site.reached(next, 'succeeded');
  await site.reached(runOf(next, HV03), 'succeeded');

  const { rebooted, cutOff } = await watching.stop();
  expect(rebooted.toSorted()).toEqual(HYPERVISORS);
  expect(cutOff).toEqual([]);
  expect(HYPERVISORS.map(kernelOf)).toEqual(HYPERVISORS.map(() => NEW_KERNEL));
  expect(await disabled()).toEqual({});
  expect(await standing()).toEqual({ nfv: `ACTIVE on ${HV02}`, windows: `ACTIVE on ${HV03}` });
  expect(await cloud.server(servers.deleted)).toMatchObject({ status: 'SOFT_DELETED', hypervisor: HV04 });
});
