/**
 * Waits for a server that cannot be moved without delaying other hypervisors, and manual recovery of everything that
 * Nightshift holds.
 */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { RunSummary } from '../../../src/core/engine/runs/runs.ts';
import { hostsBySection, itemsAbout } from './support/campaign.ts';
import { cloud, createServers, disabled, migrationOf, openstack, standing } from './support/cloud.ts';
import {
  HYPERVISORS,
  kernelOf,
  NEW_KERNEL,
  OLD_KERNEL,
  resetLab,
  setMigrations,
  until,
} from './support/lab.ts';
import { type Daemon, runOf, Site } from './support/site.ts';
import { type Seen, watch } from './support/watch.ts';

const [, , HV03, HV04, HV05] = HYPERVISORS;
const OPTIONS = { waitPollSeconds: 1, owners: { otherwise: 'wait' } };

describe('a hypervisor whose server cannot be moved', () => {
  let site: Site;
  let servers: Record<'gpu' | 'web', string>;
  let campaign: string;
  let seen: Seen;
  beforeAll(async () => {
    resetLab();
    servers = await createServers({
      gpu: { on: HV05, flavor: 'g1.gpu', owner: 'alice@alpha.example' },
      web: { on: HV05 },
    });
    site = new Site({ options: OPTIONS });
    await site.daemon();
  });
  afterAll(() => site.close());

  it('a campaign does not wait for a hypervisor with an unmovable server, but reboots all the others and finishes', async () => {
    campaign = await site.start('--option', `hosts=${HV04},${HV05}`);

    const run = await site.reached(campaign, 'succeeded');

    expect(hostsBySection(run)).toEqual({ rebooted: [HV04], blocked: [HV05], waits: [HV05] });
    expect([HV04, HV05].map(kernelOf)).toEqual([NEW_KERNEL, OLD_KERNEL]);
  });

  it('keeps a hypervisor with an unmovable server disabled without an open run, and says why', async () => {
    await site.reached(runOf(campaign, HV05), 'succeeded');

    expect(await site.ask<RunSummary[]>('runs', '--state', 'waiting')).toEqual([]);
    expect(await site.ask('hypervisor', 'list')).toContainEqual(
      expect.objectContaining({
        name: HV05,
        label: 'blocked',
        obstacles: [expect.objectContaining({ code: 'device' })],
      }),
    );
    expect(await disabled()).toEqual({ hv05: expect.stringContaining(runOf(campaign, HV05)) });
    expect(await standing()).toEqual({ gpu: `ACTIVE on ${HV05}`, web: `ACTIVE on ${HV05}` });
    expect(site.handback()).toEqual([expect.stringContaining(`hypervisor show ${HV05}`)]);
  });

  it('the next campaign skips a hypervisor with an unmovable server, because it is already waiting', async () => {
    const next = await site.start('--option', `hosts=${HV05}`);

    const run = await site.reached(next, 'succeeded');
    expect(hostsBySection(run)).toEqual({ blocked: [HV05] });
    expect(itemsAbout(HV05, run)).toMatchObject([
      { facts: { hypervisors: [HV05], obstacles: [{ code: 'device', who: 'owner' }] } },
    ]);
    expect((await site.show(next)).children).toEqual([]);
  });

  it('drains, reboots, verifies and enables a blocked hypervisor once its unmovable server is deleted', async () => {
    const watching = await watch();
    const latest = await site.latestCampaign();
    openstack(`openstack server delete ${servers.gpu}`);

    const next = await site.campaignAfter(latest);
    await site.reached(next, 'succeeded');
    const { result } = await site.reached(runOf(next, HV05), 'succeeded');

    seen = await watching.stop();
    expect(result).toMatchObject({ verdict: 'done', why: expect.stringContaining(NEW_KERNEL) });
    expect(seen).toMatchObject({ rebooted: [HV05], cutOff: [] });
    expect(kernelOf(HV05)).toBe(NEW_KERNEL);
    expect((await standing()).web).toMatch(/^ACTIVE on (?!hv05)/);
    expect(await disabled()).toEqual({});
    expect(site.handback()).toEqual([]);
    expect(await site.ask<RunSummary[]>('runs', '--state', 'waiting')).toEqual([]);
  });
});

describe('a cloud that loses Nightshift and its Redis during a drain', () => {
  let site: Site;
  let servers: Record<'gpu' | 'web', string>;
  let daemon: Daemon;
  beforeAll(async () => {
    resetLab();
    servers = await createServers({ gpu: { on: HV05, flavor: 'g1.gpu' }, web: { on: HV03 } });
    setMigrations({ [servers.web]: 'stuck' });
    site = new Site({ options: OPTIONS });
    daemon = await site.daemon();
  });
  afterAll(() => site.close());

  it('hypervisors stay disabled, with no run working on them, if Nightshift and its Redis are lost during a drain', async () => {
    await site.reached(await site.start('--option', `hosts=${HV05}`), 'succeeded');
    await until(async () => expect(Object.keys(await disabled())).toEqual(['hv05']));
    await site.start('--option', `hosts=${HV03}`);
    await migrationOf(servers.web);

    await daemon.kill();
    site.loseRedis();

    expect(Object.keys(await disabled()).toSorted()).toEqual(['hv03', 'hv05']);
  });

  it('the undo commands that were saved to disk restore the cloud using only the openstack client', async () => {
    openstack(site.handback().join(''));

    expect(await disabled()).toEqual({});
    expect([HV03, HV05].map(kernelOf)).toEqual([OLD_KERNEL, OLD_KERNEL]);
    expect((await standing()).gpu).toBe(`ACTIVE on ${HV05}`);
    const [migration] = await cloud.migrations(servers.web);
    await cloud.abortMigration(servers.web, migration?.id ?? '');
    await until(async () => expect((await standing()).web).toBe(`ACTIVE on ${HV03}`));
  });
});
