/**
 * A cloud with the usual mess ends fully rebooted if the owners agree and the operator does what the reports say. No
 * server is shut down in vain.
 */
import { statSync } from 'node:fs';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { z } from 'zod';
import type { RunSummary } from '../../../src/core/engine/runs/runs.ts';
import type { HypervisorStatus } from '../../../src/modules/hypervisors/outlook/fleet/hypervisor-status.ts';
import { newsKey, OWNER_NEWS } from '../../../src/modules/hypervisors/tables/owner-notices.ts';
import { WAITING_HYPERVISORS } from '../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';
import { freePort } from '../../support/ports.ts';
import { hostsBySection } from './support/campaign.ts';
import {
  act,
  cloud,
  createGroup,
  createServers,
  disabled,
  openstack,
  session,
  standing,
} from './support/cloud.ts';
import {
  editHost,
  fileOf,
  HYPERVISORS,
  kernelOf,
  NEW_KERNEL,
  OLD_KERNEL,
  RELEASE,
  resetLab,
  setMigrations,
  until,
} from './support/lab.ts';
import { ofKind } from './support/mail-kinds.ts';
import { Site } from './support/site.ts';
import { type Watch, watch } from './support/watch.ts';

/** The first three are in the zone az1, and the others in az2. */
const [HV01, HV02, HV03, HV04, HV05] = HYPERVISORS;
/** The servers that cannot leave their hypervisors. */
const BLOCKING = {
  locked: HV01,
  'pair-1': HV01,
  'pair-2': HV01,
  'old-ci': HV02,
  rescued: HV03,
  'etcd-1': HV04,
  'etcd-2': HV05,
} as const;
const MOST_CAMPAIGNS = 6;
const [FULL_MEMORY_MB, REDUCED_MEMORY_MB] = [131_072, 16_384];
/**
 * Later releases may allow migrations off a hypervisor above its capacity, so Nightshift tries one drain there. The second
 * wait would then take a day, because nobody is asked twice within a day.
 */
const IS_OVERFULL = RELEASE === 'zed';

let site: Site;
let servers: Record<keyof typeof BLOCKING | 'web' | 'crashed' | 'big' | 'doomed' | 'asleep', string>;
let watching: Watch;
const usedLinks = new Set<string>();

beforeAll(async () => {
  resetLab();
  const [pair, etcd] = [await createGroup('pair', 'affinity'), await createGroup('etcd')];
  // Nobody gets two questions within a day, so each hypervisor has another owner.
  servers = await createServers({
    locked: { on: HV01, owner: 'alice@alpha.example' },
    'pair-1': { on: HV01, group: pair, owner: 'alice@alpha.example' },
    'pair-2': { on: HV01, group: pair, owner: 'alice@alpha.example' },
    web: { on: HV01 },
    'old-ci': { on: HV02, owner: 'bob@beta.example' },
    crashed: { on: HV02, owner: 'bob@beta.example' },
    asleep: { on: HV02 },
    rescued: { on: HV03, owner: 'carol@gamma.example' },
    big: { on: HV03, flavor: 'm1.large' },
    'etcd-1': { on: HV04, group: etcd, zone: 'az2', owner: 'dave@delta.example' },
    'etcd-2': { on: HV05, group: etcd, zone: 'az2', owner: 'erin@epsilon.example' },
    doomed: { on: HV04 },
  });
  await act(servers.locked, 'lock', 'ACTIVE');
  await act(servers.rescued, 'rescue', 'RESCUE', {});
  await act(servers.asleep, 'suspend', 'SUSPENDED');
  for (const id of [servers['old-ci'], servers.crashed])
    await act(id, 'os-resetState', 'ERROR', { state: 'error' });
  await editHost(HV02, 'guests.json', ({ guests }) => {
    delete guests[servers.crashed];
  });
  if (IS_OVERFULL) await setMemory(HV03, REDUCED_MEMORY_MB);
  await until(async () => expect((await cloud.server(servers.crashed))?.poweredOff).toBe(true));
  setMigrations({ [servers.doomed]: 'stuck' });

  const address = `127.0.0.1:${await freePort()}`;
  site = new Site({
    options: { waitPollSeconds: 5, maxWaiting: 5, owners: { ask: true, noticeHours: 0, gatherMinutes: 0 } },
    sections: { http: { listen: address, publicUrl: `http://${address}` } },
  });
  watching = await watch();
  await site.daemon();
});

afterAll(async () => {
  await watching?.stop();
  await site?.close();
  resetLab();
  for (const consumer of await consumersOn(HV04))
    await session({ service: 'placement', method: 'DELETE', path: `/allocations/${consumer}` }, z.unknown());
  await setMemory(HV03, FULL_MEMORY_MB);
});

it('names an obstacle for every hypervisor before it changes anything', async () => {
  expect(await site.nightshift('run', 'reboot-hypervisors')).toMatchObject({ exit: 0 });

  const obstacles = (await listHypervisors()).flatMap(({ obstacles }) => obstacles);
  const named = new Set(obstacles.flatMap(({ server }) => server?.name ?? []));
  expect(named).toEqual(new Set(Object.keys(BLOCKING)));
  const overfull = IS_OVERFULL ? [{ code: 'above-capacity' }] : [];
  expect(obstacles.filter(({ who }) => who === 'operator')).toMatchObject(overfull);
});

it('reboots every hypervisor once', async () => {
  for (let campaign = 1; campaign <= MOST_CAMPAIGNS && !isAllRebooted(); campaign += 1) {
    await site.start();
    await until(async () => {
      await site.forgetWhenOwnersWereMailed();
      await actAsOwners();
      // The daemon starts a campaign of its own for the hypervisors whose owners have agreed.
      const waits = await Promise.all(HYPERVISORS.map((name) => site.row(WAITING_HYPERVISORS, name)));
      expect(waits.filter(Boolean)).toEqual([]);
      const runs = await site.ask<RunSummary[]>('runs');
      expect(runs.filter(({ state }) => ['queued', 'running', 'waiting'].includes(state))).toEqual([]);
    });
    await actAsOperator();
  }

  const { rebooted, cutOff } = await watching.stop();
  expect(rebooted.toSorted()).toEqual(HYPERVISORS);
  expect(cutOff).toEqual([]);
  expect(isAllRebooted()).toBe(true);
  expect(await disabled()).toEqual({});
  expect(site.handback()).toEqual([]);
});

it('was not stopped by the allocation that Nova leaked when an owner deleted a server during its migration', async () => {
  const ids: string[] = Object.values(servers);

  expect(await cloud.server(servers.doomed)).toBeUndefined();
  expect((await consumersOn(HV04)).filter((consumer) => !ids.includes(consumer))).toHaveLength(1);
});

it('has shut down only the servers that could not leave, each once and for a reboot that took place', async () => {
  const hosts: Readonly<Record<string, string>> = BLOCKING;
  const { doomed: _, ...remaining } = servers;
  for (const [name, id] of Object.entries(remaining)) {
    const host = hosts[name];
    const events = await powerActionsOf(id);
    if (host !== undefined) events.push({ action: 'boot', at: statSync(fileOf(host, 'boot_id')).mtimeMs });

    const order = events.toSorted((a, b) => a.at - b.at).map(({ action }) => action);
    expect(order, name).toEqual(host === undefined ? [] : ['stop', 'boot', 'start']);
  }
  expect(await standing()).toMatchObject({
    ...Object.fromEntries(Object.entries(BLOCKING).map(([name, host]) => [name, `ACTIVE on ${host}`])),
    web: expect.stringMatching(/^ACTIVE/),
    big: expect.stringMatching(/^ACTIVE/),
    asleep: `SUSPENDED on ${HV02}`,
  });
  expect((await cloud.server(servers.locked))?.locked).toBe(true);
});

it('tells each owner that the servers are running again, and the operators of each reboot', async () => {
  const ids: Readonly<Record<string, string>> = servers;
  await until(async () => {
    const news = await Promise.all(
      Object.keys(BLOCKING).map((name) => site.row(OWNER_NEWS, newsKey('outcome', ids[name]!))),
    );
    const told = news.flatMap((row) => (row?.entry.kind === 'running-again' && row.email) || []);
    expect(new Set(told).size).toBe(HYPERVISORS.length);
    // Each owner has had a question and an outcome.
    for (const owner of told) expect(site.mailsTo(owner).length).toBeGreaterThan(1);
    // A wait has a mail of its own only if it is given up.
    expect(ofKind('end-of-the-wait', site.mails())).toEqual([]);
    const campaigns = await site.ask<RunSummary[]>('runs', '--job', 'reboot-hypervisors');
    const runs = await Promise.all(campaigns.filter(({ acting }) => acting).map(({ id }) => site.show(id)));
    const rebooted = runs.map((run) => hostsBySection(run).rebooted ?? []).filter(({ length }) => length > 0);
    expect(rebooted.flat().toSorted()).toEqual(HYPERVISORS);
    expect(ofKind('report', site.mails()).length).toBeGreaterThanOrEqual(rebooted.length);
  });
});

it('asks the owner whose unconfirmed resize blocks the hypervisor that the server has left', async () => {
  await site.close();
  resetLab();
  const owner = 'frank@zeta.example';
  const { resized } = await createServers({ resized: { on: HV01, owner } });
  await act(resized, 'migrate', 'VERIFY_RESIZE', { host: 'hv02' });
  site = new Site({ options: { hosts: [HV01], owners: { ask: true } } });
  await site.daemon();

  await site.reached(await site.start(), 'succeeded');

  const blocked = (await listHypervisors()).find(({ name }) => name === HV01);
  expect(blocked?.obstacles).toMatchObject([{ code: 'resized-away', who: 'owner', server: { id: resized } }]);
  expect([kernelOf(HV01), await disabled()]).toEqual([OLD_KERNEL, {}]);
  const command = `openstack server resize confirm ${resized}`;
  await until(() => expect(site.mailsTo(owner)[0]?.text ?? '').toContain(command));

  openstack(command);
  await until(async () => expect(await standing()).toEqual({ resized: `ACTIVE on ${HV02}` }));
  await site.reached(await site.start(), 'succeeded');

  expect(kernelOf(HV01)).toBe(NEW_KERNEL);
  expect(await powerActionsOf(resized)).toEqual([]);
});

/** They agree to every restart, but repair nothing. One of them deletes a server while it is being migrated. */
async function actAsOwners(): Promise<void> {
  const questions = ofKind('notice', site.mails());
  const links = questions.flatMap(({ text }) => text.match(/http:\S+\/mail\/reply\/\S+/g) ?? []);
  for (const link of new Set(links).difference(usedLinks)) {
    const body = new URLSearchParams({ server: 'all', answer: 'may-stop', from: '' });
    expect((await fetch(link, { method: 'POST', body })).status).toBe(200);
    usedLinks.add(link);
  }
  const [migration] = await cloud.migrations(servers.doomed);
  if (migration?.status === 'running' && (await cloud.server(servers.doomed)) !== undefined)
    await cloud.deleteServer(servers.doomed);
}

/** Pastes the `openstack` commands of the obstacles that are the operator's to remove. */
async function actAsOperator(): Promise<void> {
  const commands = (await listHypervisors())
    .flatMap(({ obstacles }) => obstacles.filter(({ who }) => who === 'operator'))
    .flatMap(
      ({ actions }) => actions.find(({ command }) => command?.startsWith('openstack '))?.command ?? [],
    );
  for (const command of commands) openstack(command);
}

function listHypervisors(): Promise<HypervisorStatus[]> {
  return site.ask('hypervisor', 'list');
}

function isAllRebooted(): boolean {
  return HYPERVISORS.every((name) => kernelOf(name) === NEW_KERNEL);
}

/** As after the failure or the replacement of a memory module. It also undoes a change of the allocation ratio. */
async function setMemory(hypervisor: string, totalMb: number): Promise<void> {
  await editHost(hypervisor, 'spec.json', (spec) => {
    spec.memory_mb = totalMb;
  });
  const provider = await providerOf(hypervisor);
  const path = `/resource_providers/${provider}/inventories/MEMORY_MB`;
  await until(async () => {
    const { total } = await session(
      { service: 'placement', method: 'GET', path },
      z.object({ total: z.number() }),
    );
    expect(total).toBe(totalMb);
  });
  openstack(
    `openstack resource provider inventory set ${provider} --amend --resource MEMORY_MB:allocation_ratio=1`,
  );
}

async function consumersOn(hypervisor: string): Promise<string[]> {
  const { allocations } = await session(
    {
      service: 'placement',
      method: 'GET',
      path: `/resource_providers/${await providerOf(hypervisor)}/allocations`,
    },
    z.object({ allocations: z.record(z.string(), z.unknown()) }),
  );
  return Object.keys(allocations);
}

async function providerOf(name: string): Promise<string> {
  const { resource_providers: providers } = await session(
    { service: 'placement', method: 'GET', path: '/resource_providers', query: { name } },
    z.object({ resource_providers: z.array(z.object({ uuid: z.string() })) }),
  );
  return providers[0]?.uuid ?? '';
}

async function powerActionsOf(server: string): Promise<{ action: string; at: number }[]> {
  const { instanceActions } = await session(
    { service: 'compute', method: 'GET', path: `/servers/${server}/os-instance-actions` },
    z.object({ instanceActions: z.array(z.object({ action: z.string(), start_time: z.string() })) }),
  );
  return instanceActions
    .filter(({ action }) => action === 'stop' || action === 'start')
    .map(({ action, start_time: time }) => ({ action, at: Date.parse(`${time}Z`) }));
}
