/** Hypervisors that stay unpatched for weeks: what operators hear of them, and that the list follows the cloud. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { toIso } from '../../../../src/common/time/instant.ts';
import { listHypervisors } from '../../../../src/modules/hypervisors/actions/hypervisors.ts';
import { confirm } from '../../../../src/simulation/cloud/cold-migration.ts';
import { leaveResizeUnconfirmed } from '../../../../src/simulation/cloud/untidy.ts';
import type { World } from '../../../../src/simulation/cloud/world.ts';
import { FIRST_DAY, OPERATOR, openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';

async function open(...settings: Parameters<typeof openPatchSite>) {
  const site = await openPatchSite(...settings);
  onTestFinished(site.close);
  const statusOf = async (name: string) =>
    (await listHypervisors(site.engine, new Date(site.world.now))).find((one) => one.name === name);
  return { ...site, statusOf };
}

it('reports a hypervisor that stays blocked once a week, and stops when it has been rebooted', async () => {
  const site = await open(smallFleet({ hypervisors: 3, each: 1 }), {});
  const { metadata } = site.world.server('hv1-s1')!;
  metadata['nightshift:drain'] = 'never';
  const nights: number[] = [];
  const playNights = async (count: number) => {
    for (let left = count; left > 0; left -= 1) {
      const before = (await site.mails()).length;
      await site.passDays(1);
      for (const _ of (await site.mails()).slice(before)) nights.push((site.world.now - FIRST_DAY) / DAY_MS);
    }
  };

  await playNights(15);
  const blocked = await site.statusOf('hv1');
  delete metadata['nightshift:drain'];
  site.world.server('hv1-s1')!.updatedAt = site.world.now;
  await playNights(9);

  expect(nights).toEqual([1, 8, 15, 16]);
  expect((await site.mails())[2]).toMatchObject({
    to: [OPERATOR],
    subject: '[nightshift] Reminder: 1 hypervisor is still not patched after 14 days',
    text: expect.stringContaining('hv1-s1'),
  });
  const firstNight = expect.toSatisfy((at: number) => toIso(at).startsWith('2027-01-11T22:3'));
  expect(blocked).toMatchObject({
    label: 'blocked',
    unpatchedSince: firstNight,
    obstacles: [{ code: 'policy-never', server: { name: 'hv1-s1' }, who: 'owner', since: firstNight }],
  });
  expect(await site.statusOf('hv1')).toMatchObject({ label: 'up-to-date', obstacles: [] });
});

it('keeps a GPU node in service if nobody has asked for a wait, and gives operators the next step', async () => {
  const site = await open(smallFleet({ hypervisors: 0, gpus: [1] }), {});

  await site.passDays(1);

  expect(site.world.named('gpu1').disabled).toBe(false);
  expect(await site.statusOf('gpu1')).toMatchObject({
    label: 'blocked',
    obstacles: [{ code: 'device', who: 'operator', nextStep: expect.stringContaining('owners.ask') }],
  });
});

it.each([
  ['is deleted', { waitDays: 7 }],
  ['gets the consent of its owner', { owners: { ask: true, noticeHours: 96 } }],
])('stops waiting for a server that %s, without waiting for the next campaign', async (_, options) => {
  const site = await open(smallFleet({ hypervisors: 0, gpus: [2] }), options);
  const blockers = async () =>
    (await site.statusOf('gpu1'))?.obstacles
      .filter(({ who }) => who === 'owner')
      .map(({ server }) => server?.name)
      .toSorted();
  await site.passDays(1);
  const before = await blockers();

  const server = site.world.server('gpu1-s1')!;
  if ('owners' in options) server.metadata['nightshift:drain'] = 'stop';
  else site.world.remove(server);
  await site.passDays(0.2);
  const byDay = await blockers();
  await site.passDays(0.8);

  expect([before, byDay, await blockers()]).toEqual([['gpu1-s1', 'gpu1-s2'], ['gpu1-s2'], ['gpu1-s2']]);
});

describe('the source of an unconfirmed resize', () => {
  const OWNER = 'ann@alpha.example';

  async function openWithResize(metadata: Record<string, string>) {
    const site = await open(smallFleet({ hypervisors: 2, each: 1 }), {
      hosts: ['hv1'],
      owners: { ask: true },
    });
    const server = site.world.server('hv2-s1')!;
    Object.assign(server.metadata, { 'nightshift:owner': OWNER, ...metadata });
    leaveResizeUnconfirmed(site.world, server, 'hv1');
    return { ...site, requests: async () => (await site.mails()).filter(({ to }) => to.includes(OWNER)) };
  }

  it('stays in service while the owner is asked once a week, and is rebooted after the confirmation', async () => {
    const site = await openWithResize({});

    await site.passDays(7);
    expect(await site.requests()).toMatchObject([
      { text: expect.stringContaining('openstack server resize confirm hv2-s1') },
    ]);
    expect((await site.statusOf('hv1'))?.obstacles).toMatchObject([
      { code: 'resized-away', server: { id: 'hv2-s1' }, who: 'owner' },
    ]);
    await site.passDays(1);
    expect(await site.requests()).toHaveLength(2);
    expect(site.world.log.filter(({ what }) => what === 'cordoned')).toEqual([]);

    confirm(site.world, site.world.migrationsOf('hv2-s1')[0]!);
    await site.passDays(1);
    expect(site.rebootNights()).toEqual({ hv1: 9 });
  });

  it('is left to operators if the drain policy of the server is never', async () => {
    const site = await openWithResize({ 'nightshift:drain': 'never' });

    await site.passDays(1);

    expect(await site.requests()).toEqual([]);
    expect((await site.statusOf('hv1'))?.obstacles).toMatchObject([
      { code: 'resized-away', who: 'operator' },
    ]);
  });
});

it.each<[string, (world: World) => () => void]>([
  [
    'a guest that Nova does not know',
    (world) => {
      const stray = world.server('hv2-s1')!;
      world.run(stray, { host: 'hv1', running: true });
      return () => world.run(stray, { host: 'hv2', running: true });
    },
  ],
  [
    'a stuck migration',
    (world) => {
      const server = world.server('hv2-s1')!;
      leaveResizeUnconfirmed(world, server, 'hv1');
      const [migration] = world.migrationsOf(server.id);
      server.vmState = 'active';
      Object.assign(migration!, { status: 'confirming', updatedAt: Date.UTC(2020, 0) });
      return () => Object.assign(migration!, { status: 'error' });
    },
  ],
])('shows %s in the first dry run, and starts no drain until it is gone', async (_, spoil) => {
  const site = await open(smallFleet({ hypervisors: 2, each: 1 }), { hosts: ['hv1'] });
  const repair = spoil(site.world);

  await site.dryRun('reboot-hypervisors');
  expect((await site.statusOf('hv1'))?.obstacles).toMatchObject([{ code: 'occupied', who: 'operator' }]);
  await site.passDays(1);
  expect(site.world.log.filter(({ what }) => what === 'cordoned')).toEqual([]);

  repair();
  await site.passDays(1);
  expect(site.rebootNights()).toEqual({ hv1: 2 });
});

it.each([2, 4])(
  'blames no target if no server can leave a hypervisor, and reboots it on the night after its repair (%i hypervisors)',
  async (hypervisors) => {
    const site = await open(smallFleet({ hypervisors }), {
      hosts: ['hv1'],
      owners: { ask: true, gatherMinutes: 0 },
    });
    const ids = ['hv1-s1', 'hv1-s2', 'hv1-s3'];
    for (const id of ids) site.faults.migrations[id] = 'fail';

    await site.passDays(3);
    expect((await site.statusOf('hv1'))?.obstacles).toMatchObject([{ code: 'keeps-failing' }]);
    expect(site.world.log.filter(({ what }) => what === 'cordoned')).toHaveLength(4);
    const mails = await site.mails();
    expect(mails.filter(({ subject }) => subject.includes('to hv'))).toEqual([]);

    for (const id of ids) delete site.faults.migrations[id];
    await site.passDays(1);
    expect(site.patched()).toEqual(new Set(['hv1']));
  },
);

it('asks the owner of a server only after its migration has failed on two nights', async () => {
  const site = await open(smallFleet(), { hosts: ['hv1'], owners: { ask: true, gatherMinutes: 0 } });
  site.faults.migrations['hv1-s2'] = 'fail';

  await site.passDays(1);
  expect((await site.mails()).filter(({ to }) => !to.includes(OPERATOR))).toEqual([]);
  await site.passDays(1);

  expect(site.moves()).toEqual([]);
  expect((await site.statusOf('hv1'))?.obstacles).toMatchObject([
    { code: 'keeps-failing', server: { id: 'hv1-s2' }, who: 'owner' },
  ]);
});

it('reports the lack of room that the waits of the same night cause', async () => {
  const options = { maxWaiting: 1, owners: { ask: true } };
  const site = await open(smallFleet({ hypervisors: 2, each: 2 }), options);
  for (const id of ['hv1-s1', 'hv2-s1']) site.world.server(id)!.locked = true;
  const codes = async () => (await site.statusOf('hv2'))?.obstacles.map(({ code }) => code);

  await site.passDays(1);
  const afterNight = await codes();
  await site.dryRun('reboot-hypervisors');

  expect(afterNight).toEqual(['no-room', 'locked']);
  expect(await codes()).toEqual(afterNight);
});

it('sends servers to a patched hypervisor after a wait, although an unpatched one is emptier', async () => {
  const fleet = smallFleet({ hypervisors: 3, each: 2 });
  const site = await open(
    { ...fleet, servers: fleet.servers.slice(0, 5) },
    { owners: { ask: true, noticeHours: 1 } },
  );
  const { world } = site;
  const patched = world.named('hv2');
  patched.boot = { ...patched.boot, kernel: patched.kernels.at(-1)! };
  world.server('hv3-s1')!.metadata['nightshift:drain'] = 'never';
  world.server('hv1-s1')!.locked = true;

  await site.passDays(1);
  world.server('hv1-s1')!.metadata['nightshift:drain'] = 'stop';
  await site.passDays(1);

  expect(site.moves()).toMatchObject([{ server: 'hv1-s2', to: 'hv2' }]);
});

it('lists the obstacle of a hypervisor while its wait is starting', async () => {
  const site = await open(smallFleet({ hypervisors: 2, each: 1 }), { hosts: ['hv1'], owners: { ask: true } });
  site.world.server('hv1-s1')!.locked = true;
  await site.dryRun('reboot-hypervisors');

  await site.passCampaign({ upTo: FIRST_DAY + DAY_MS });

  const blocked = { state: 'in-progress', label: 'blocked', obstacles: [{ code: 'locked' }] };
  expect(await site.statusOf('hv1')).toMatchObject(blocked);
});

it('repeats a drain in the same night if one of its migrations has leaked an allocation', async () => {
  const site = await open(smallFleet({ hypervisors: 3, each: 2 }), { limit: 3, rings: [] });
  site.faults.rules.push({ what: 'allocation left', when: { nth: 1 } });

  await site.passDays(1);

  expect(site.world.log.filter(({ what }) => what === 'allocation left')).toHaveLength(1);
  expect(site.rebootNights()).toEqual({ hv1: 1, hv2: 1, hv3: 1 });
});
