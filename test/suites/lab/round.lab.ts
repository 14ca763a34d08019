/**
 * A short round with the settings of `init` and the real apt. A kernel gets its first ring while an owner resizes a
 * server. A guest then dies on that kernel, and the operator goes back. Each test plays the next part.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { SERVER_MOVES } from '../../../src/modules/hypervisors/tables/servers.ts';
import { WATCHED_SERVERS } from '../../../src/modules/hypervisors/tables/watched-servers.ts';
import { factsOf, installDebian, type Offer } from './support/archive.ts';
import { act, cloud, complete, createServers, disabled } from './support/cloud.ts';
import { endOf, OPTIONS, type Site, setUpLabSite } from './support/daemon-site.ts';
import { waitUntil } from './support/diary.ts';
import {
  editHost,
  HAS_NAMESPACES,
  HYPERVISORS,
  NEW_KERNEL,
  OLD_KERNEL,
  resetLab,
  SHUT_DOWN,
  setMigrations,
  until,
} from './support/lab.ts';
import { ALICE, BOB } from './support/owners.ts';

const [HV01, HV02, HV03] = HYPERVISORS;
const MACHINES = [HV01, HV02, HV03] as const;
const BOTH_KERNELS = [OLD_KERNEL, NEW_KERNEL];
const UNTOUCHED = { kernel: OLD_KERNEL, installedKernels: [OLD_KERNEL], installations: 0, boots: 0 };

let site: Site;
let offer: Offer;
let hasFailed = false;
let servers: Record<'web' | 'app' | 'db', string>;
/** Of the two servers of hv02, Nightshift moves one, and its owner resizes the other. */
let moved: string;
let resized: string;

describe.runIf(HAS_NAMESPACES)('a round on three hypervisors', () => {
  beforeAll(async () => {
    resetLab();
    const archive = await installDebian(MACHINES);
    // The hosts with the shortest drains make up the first ring.
    servers = await createServers({
      web: { on: HV02, by: ALICE, zone: 'az1' },
      app: { on: HV02, by: ALICE, zone: 'az1' },
      db: { on: HV03, by: BOB, zone: 'az1', flavor: 'm1.large' },
    });
    const edits = {
      'jobs.reboot-hypervisors.schedule': undefined,
      [`${OPTIONS}.ringDays`]: undefined,
    };
    site = await setUpLabSite({ machines: MACHINES, edits });
    await site.startDaemon();
    offer = archive.publish(NEW_KERNEL);
  });
  beforeEach(({ skip, onTestFailed }) => {
    skip(hasFailed, 'An earlier part of the story has failed.');
    onTestFailed(() => void (hasFailed = true));
  });
  afterAll(() => site?.close());

  it('installs and boots the kernel on the first ring, although an owner resizes a server during its drain', async () => {
    setMigrations({ [servers.web]: 'stuck', [servers.app]: 'stuck' });
    const run = await start('run', 'reboot-hypervisors');
    const migration = await waitUntil('a server is migrating', async () => {
      const all = await Promise.all([servers.web, servers.app].map((id) => cloud.migrations(id)));
      return all.flat().find(({ status }) => status === 'running');
    });
    moved = migration.serverId;
    resized = moved === servers.web ? servers.app : servers.web;
    await act(resized, 'resize', 'VERIFY_RESIZE', { flavorRef: 'm1.large' }, ALICE);
    await act(resized, 'confirmResize', 'ACTIVE', null, ALICE);
    setMigrations({});
    await complete(moved, migration);

    expect(await endOf(site, run)).toMatchObject({ state: 'succeeded' });
    const patched = { kernel: NEW_KERNEL, installedKernels: BOTH_KERNELS, installations: 1, boots: 1 };
    expect(MACHINES.map(factsOf)).toEqual([patched, patched, UNTOUCHED]);
    expect(await cloud.migrations(moved)).toMatchObject([{ status: 'completed', to: HV01 }]);
    expect(await site.row(SERVER_MOVES, moved)).toMatchObject([{ how: 'live', from: HV02, to: HV01 }]);
    expect(await site.row(WATCHED_SERVERS, moved)).toMatchObject({ hypervisor: HV01 });
    expect([await disabled(), site.handback(), await site.needs()]).toEqual([{}, [], []]);
  });

  it("does not take the owner's resize for a move of its own", async () => {
    expect(await cloud.server(resized)).toMatchObject({ status: 'ACTIVE' });
    expect([await site.row(SERVER_MOVES, resized), await site.row(WATCHED_SERVERS, resized)]).toEqual([
      undefined,
      undefined,
    ]);
  });

  it('shows the third hypervisor as due and waiting for its ring, and sends one report', async () => {
    const rows = (await site.evidence()).filter(({ version }) => version === offer.kernelVersion);

    expect(Object.fromEntries(rows.map(({ machine, state }) => [machine, state]))).toEqual({
      [HV01]: 'on-time',
      [HV02]: 'on-time',
      [HV03]: 'due',
    });
    expect(await site.obstaclesOf(HV03)).toEqual(['ring']);
    await until(() => expect(site.operatorMails()).toEqual(['report']));
    expect(site.mailsTo(ALICE.email)).toEqual([]);
  });

  it('stops the kernel when a moved guest dies on it, and tells the operators and the owner', async () => {
    await editHost(HV01, 'guests.json', ({ guests }) => {
      guests[moved] = { ...guests[moved], state: SHUT_DOWN };
    });
    await until(async () => expect(await cloud.server(moved)).toMatchObject({ status: 'SHUTOFF' }));

    // With so short a ring, only the stop holds the third hypervisor back.
    await endOf(site, await start('run', 'reboot-hypervisors', '--option', 'ringDays=0.00001'));

    expect(await site.openBreakers()).toEqual([`kernel ${NEW_KERNEL}`, 'reboot-hypervisors']);
    expect(factsOf(HV03)).toEqual(UNTOUCHED);
    expect(await cloud.migrations(servers.db)).toEqual([]);
    await until(() => expect(site.operatorMails()).toContain('loss'), { mayFail: true });
    await until(
      () => expect(site.mailsTo(ALICE.email)).toMatchObject([{ text: expect.stringContaining(moved) }]),
      { mayFail: true },
    );
  });

  it('takes both hypervisors back to the old kernel with one command, and installs nothing', async () => {
    const run = await start('go-back', NEW_KERNEL, '--reason', 'guests die');

    expect(await endOf(site, run)).toMatchObject({ state: 'succeeded' });
    const back = { kernel: OLD_KERNEL, installedKernels: BOTH_KERNELS, installations: 1, boots: 2 };
    expect(MACHINES.map(factsOf)).toEqual([back, back, UNTOUCHED]);
    expect([await disabled(), await site.openBreakers()]).toEqual([{}, [`kernel ${NEW_KERNEL}`]]);
    for (const id of [resized, servers.db])
      expect(await cloud.server(id)).toMatchObject({ status: 'ACTIVE' });
    for (const name of MACHINES) expect(await site.obstaclesOf(name)).toEqual(['awaits-kernel']);
    expect((await site.hypervisors()).filter(({ patched }) => patched)).toEqual([]);
  });
});

async function start(...command: string[]): Promise<string> {
  return (JSON.parse(await site.nightshift(...command, '--go', '--json')) as RunRecord).id;
}
