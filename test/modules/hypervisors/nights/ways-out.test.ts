/** A drain gets past each kind of server that cannot be live-migrated, with the real clients on the simulator. */
import { describe, expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { beginLiveMigration } from '../../../../src/simulation/cloud/live-migration.ts';
import { unpauseServer } from '../../../../src/simulation/cloud/servers.ts';
import type { SimulatedServer } from '../../../../src/simulation/cloud/state.ts';
import { leaveResizeUnconfirmed, putInError, putInRescue } from '../../../../src/simulation/cloud/untidy.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { fleetFile } from '../../../support/fleet-file.ts';
import { REBOOT_JOBS } from '../../../support/reboot-jobs.ts';
import { openRehearsal } from '../../../support/rehearsal.ts';

type Mess = (world: World, server: SimulatedServer) => unknown;

const HOUR_MS = 3_600_000;
const KIM = { by: 'kim', why: 'agreed by phone' };
const RUN = 'reboot-hypervisor~20261124T223000Z';
const OWNER = 'ann@alpha.example';
const lock: Mess = (_, server) => Object.assign(server, { locked: true });

/** hv1 has one server for each mess, under the name of the mess. */
async function openSite(messes: Record<string, Mess>) {
  const ids = Object.keys(messes);
  const fleet = fleetFile({
    hypervisors: { hv1: {}, hv2: {} },
    servers: Object.fromEntries(ids.map((id) => [id, { hypervisor: 'hv1' }])),
  });
  const site = await openRehearsal(REBOOT_JOBS, { fleet });
  onTestFinished(() => site.close());
  const { world } = site.simulator;
  for (const [id, mess] of Object.entries(messes)) {
    Object.assign(world.server(id)!.metadata, { 'nightshift:owner': OWNER });
    mess(world, world.server(id)!);
  }
  const trigger = { kind: 'cli', by: 'kim' } as const;
  const start = (options: Record<string, Json>) =>
    site.engine.create({
      job: 'reboot-hypervisor',
      id: RUN,
      options: { hypervisor: 'hv1', ...options },
      trigger,
      acting: true,
    });
  return {
    ...site,
    world,
    start,
    async ask() {
      await start({
        wait: true,
        waitPollSeconds: 3600,
        owners: { ask: true, noticeHours: 0, gatherMinutes: 0, deadlineDays: 0.2 },
      });
      await site.pass(HOUR_MS / 2);
    },
    agree: (id: string) =>
      site.control.approve(RUN, { key: `stop ${id}`, answer: 'yes', ...KIM }, { isStillAsking: true }),
    async finish() {
      await site.goOn(RUN);
      if (world.named('hv1').disabled) await site.pass(8 * HOUR_MS);
      return (await site.engine.runs.why('hypervisor hv1'))?.note;
    },
    locateServer: (id: string) => `${world.server(id)?.vmState} on ${world.server(id)?.host}`,
  };
}

it('asks the owner about every server that blocks, and reboots the hypervisor after a yes', async () => {
  const messes: Record<string, Mess> = {
    locked: lock,
    broken: (world, server) => putInError(world, server, 'running'),
    rescued: putInRescue,
    resized: (world, server) => leaveResizeUnconfirmed(world, server, 'hv2'),
    asking: (_, server) => Object.assign(server.metadata, { 'nightshift:drain': 'ask' }),
    paused: (_, server) => Object.assign(server, { vmState: 'paused', locked: true }),
    grouped: (world, server) =>
      world.join(server, {
        id: 'g',
        name: 'pair',
        policy: 'affinity',
        projectId: server.projectId,
        userId: server.userId,
      }),
  };
  const site = await openSite({ ...messes, unlocked: lock, plain: () => {} });

  await site.ask();
  const [mail, ...others] = (await site.mails()).filter(({ to }) => to.includes(OWNER));
  expect(others).toEqual([]);
  for (const words of [
    'server unlock locked',
    'in ERROR',
    'server unrescue rescued',
    'cannot be reverted',
    'affinity group pair',
  ])
    expect(mail?.text).toContain(words);
  expect(mail?.text).not.toContain('ID plain');
  for (const id of [...Object.keys(messes), 'unlocked']) await site.agree(id);
  site.world.server('unlocked')!.locked = false;

  expect(await site.finish()).toMatchObject({ verdict: 'done' });
  expect(new Set(Object.keys(messes).map(site.locateServer))).toEqual(new Set(['active on hv1']));
  expect(['plain', 'unlocked'].map(site.locateServer)).toEqual(['active on hv2', 'active on hv2']);
  expect(site.world.server('locked')?.locked).toBe(true);
});

it('does not end a rescue that began after the owner was asked', async () => {
  const site = await openSite({ a: lock });
  await site.ask();
  await site.agree('a');

  putInRescue(site.world, site.world.server('a')!);

  expect(await site.finish()).toMatchObject({ verdict: 'given back' });
  expect(site.locateServer('a')).toBe('rescued on hv1');
});

it('migrates a locked server where the site allows that, and leaves a server in ERROR without a guest alone', async () => {
  const site = await openSite({
    locked: lock,
    missing: (world, server) => putInError(world, server, 'missing'),
    off: (world, server) => putInError(world, server, 'shut off'),
  });
  await site.start({ allow: { locked: true } });

  expect(await site.finish()).toMatchObject({ verdict: 'done' });
  expect(['locked', 'missing', 'off'].map(site.locateServer)).toEqual([
    'active on hv2',
    'error on hv1',
    'error on hv1',
  ]);
});

it('moves nothing if a server in ERROR runs although Nova records that it does not', async () => {
  const site = await openSite({
    plain: () => {},
    broken: (world, server) => {
      putInError(world, server, 'running');
      server.power = 0;
    },
  });
  await site.start({});

  expect(await site.finish()).toMatchObject({ verdict: 'given back' });
  expect(site.locateServer('plain')).toBe('active on hv1');
});

it('tells operators how to free the hypervisor that an unconfirmed resize has left', async () => {
  const site = await openSite({ a: (world, server) => leaveResizeUnconfirmed(world, server, 'hv2') });

  const { report } = await site.play('reboot-hypervisors', { hosts: ['hv2'] });

  expect(JSON.stringify(report)).toContain('openstack server resize confirm a');
  expect(site.world.log.filter(({ what }) => what === 'cordoned')).toEqual([]);
});

describe('a hypervisor above its capacity', () => {
  const OPTIONS = { hosts: ['hv1'], owners: { ask: true, gatherMinutes: 0 } };

  async function openOverfullSite(messes: Record<string, Mess>) {
    const site = await openSite(messes);
    const hv1 = site.world.named('hv1');
    hv1.stock = { ...hv1.stock, ramMb: 1024, reservedRamMb: 0 };
    return {
      ...site,
      raise: (ramRatio: number) => Object.assign(hv1, { stock: { ...hv1.stock, ramRatio } }),
      async campaign() {
        const { report } = await site.play('reboot-hypervisors', OPTIONS);
        return /inventory set \S+ --amend --resource MEMORY_MB:allocation_ratio=([\d.]+)/.exec(
          JSON.stringify(report),
        )?.[1];
      },
    };
  }

  it('is not drained, and no owner is asked for a restart, until its capacity has been raised', async () => {
    const site = await openOverfullSite({ a: () => {}, locked: lock });

    const ratio = Number(await site.campaign());
    expect(ratio).toBeGreaterThan(1);
    expect(site.world.log.filter(({ what }) => what === 'cordoned')).toEqual([]);
    expect((await site.mails()).filter(({ to }) => to.includes(OWNER))).toMatchObject([
      { text: expect.stringContaining('Please unlock') },
    ]);

    site.raise(ratio);
    site.world.server('locked')!.locked = false;
    expect([await site.campaign(), site.locateServer('a')]).toEqual([undefined, 'active on hv2']);
  });
});

describe('a server that has been paused since its last migration', () => {
  async function openWithPausedServer() {
    const site = await openSite({ nap: () => {} });
    const nap = site.world.server('nap')!;
    for (const vmState of ['active', 'paused']) {
      beginLiveMigration(site.world, Object.assign(nap, { vmState }), null);
      await site.pass(HOUR_MS / 4);
    }
    return { ...site, nap };
  }

  it('stays where it is until its owner has unpaused it', async () => {
    const site = await openWithPausedServer();

    await site.ask();
    const mail = (await site.mails()).find(({ to }) => to.includes(OWNER));
    expect(site.locateServer('nap')).toBe('paused on hv1');
    expect(mail?.text).toContain('openstack server unpause nap');
    unpauseServer(site.world, site.nap);

    expect(await site.finish()).toMatchObject({ verdict: 'done' });
    expect(site.locateServer('nap')).toBe('active on hv2');
  });

  it('moves at a site that vouches for its QEMU', async () => {
    const site = await openWithPausedServer();
    for (const host of Object.values(site.world.state.hypervisors)) host.qemu = 10_000_000;

    await site.start({ movable: ['paused since its last migration'] });
    await site.finish();

    expect(site.locateServer('nap')).toBe('paused on hv2');
  });
});
