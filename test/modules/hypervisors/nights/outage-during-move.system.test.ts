/** What becomes of a server and its drain, if OpenStack goes away while the server is being moved. */

import { expect, it, onTestFinished } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { BackgroundContext } from '../../../../src/core/installation/background-work.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import { SERVER_MOVES } from '../../../../src/modules/hypervisors/tables/servers.ts';
import { LOST_SERVERS, WATCHED_SERVERS } from '../../../../src/modules/hypervisors/tables/watched-servers.ts';
import { unknownMoveWatch } from '../../../../src/modules/hypervisors/watch/verify-after-outage.ts';
import { keepWatch } from '../../../../src/modules/hypervisors/watch/watch-loop.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';
import { openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';

const KIM = { by: 'kim', why: 'test' };

/** Nova goes away when the first of two servers has moved. The run has lost its patience when this returns, and Nova is back. */
async function openInterruptedDrain(policy = 'live') {
  const options = { allow: { cold: true }, owners: false, hosts: ['hv1'] };
  const site = await openPatchSite(smallFleet({ hypervisors: 2, each: 2 }), options);
  onTestFinished(site.close);
  const { world, engine, cloud } = site;
  const { api: apiFaults } = world.state.faults;
  for (const server of Object.values(world.state.servers)) server.metadata['nightshift:drain'] = policy;
  let hasGoneAway = false;
  world.watch(() => {
    if (hasGoneAway || site.moves().length === 0) return;
    hasGoneAway = true;
    apiFaults.push({ service: 'compute', answer: 503 });
  });
  await site.passDays(14 / 24);
  apiFaults.splice(0);
  const { id } = (await engine.runs.open()).find(({ parent }) => parent !== undefined)!;
  const run = async () => (await engine.runs.get(id))!;
  expect(await run()).toMatchObject({ state: 'needs-decision' });
  const context = {
    config: {},
    clientsOf: () => ({ cloud }),
    engine: () => engine,
  } as unknown as BackgroundContext;
  return {
    ...site,
    apiFaults,
    run,
    firstMove: site.moves()[0]!,
    async watchOnce(this: void): Promise<void> {
      // The simulated cloud answers only while time passes.
      const watching = { isOver: false };
      const work = keepWatch(context, unknownMoveWatch)
        .work()
        .finally(() => (watching.isOver = true));
      while (!watching.isOver) await site.passDays(1 / 86_400);
      await work;
      await site.passDays(1 / 24);
    },
  };
}

type Site = Awaited<ReturnType<typeof openInterruptedDrain>>;

it.for(['live', 'cold'])(
  'completes the reboot after a %s migration, and moves no server twice',
  async (policy) => {
    const site = await openInterruptedDrain(policy);

    await site.watchOnce();

    expect(await site.run()).toMatchObject({ state: 'succeeded' });
    expect([site.moves().length, [...site.patched()]]).toEqual([2, ['hv1']]);
  },
);

it.for([1, 4, 9])(
  'starts a server again whose shutdown an outage of %i h has interrupted, and asks nobody',
  async (hours) => {
    const options = { allow: { stop: true }, owners: false, hosts: ['hv1'] };
    const campaign = { armed: true, schedule: '30 22 * * *', window: 'nightly', options };
    const site = await openDaemonSite({
      hosts: 2,
      serversPerHost: 2,
      jobs: { 'reboot-hypervisors': campaign },
    });
    const { faults, servers } = site.world.state;
    const countOff = () => Object.values(servers).filter(({ vmState }) => vmState !== 'active').length;
    for (const server of Object.values(servers)) server.metadata['nightshift:drain'] = 'stop';
    site.beforeStep(/^stop .* off /, () =>
      site.beforeStep(/^stop .* off /, () => faults.api.push({ service: 'compute', answer: 503 })),
    );
    await site.skip((hours + 0.5) * HOUR_MS);
    expect(countOff()).toBe(1);
    expect((await site.engine.runs.open()).map(({ state }) => state)).not.toContain('needs-decision');

    faults.api.splice(0);
    await site.pass(HOUR_MS);

    expect([countOff(), site.disabled()]).toEqual([0, []]);
  },
);

it('dates the move and its watch from the arrival, and not from the end of the outage', async () => {
  const { engine, firstMove, watchOnce } = await openInterruptedDrain();

  await watchOnce();

  const watched = await engine.control.row(WATCHED_SERVERS, firstMove.server);
  const [recorded] = (await engine.control.row(SERVER_MOVES, firstMove.server))!;
  expect(Math.abs(watched!.since - firstMove.at)).toBeLessThan(MINUTE_MS);
  expect(recorded!.endedAt).toBe(watched!.since);
});

it('records the loss of a server that has died in the meantime', async () => {
  const site = await openInterruptedDrain();
  site.world.plan(0, 'live crash', site.firstMove.server);
  await site.passDays(1 / 24);

  await site.watchOnce();

  expect([...(await site.engine.control.rows(LOST_SERVERS)).keys()]).toEqual([site.firstMove.server]);
});

it.for(['compute', 'placement'] as const)(
  'leaves the question open while the %s API is away',
  async (service) => {
    const site = await openInterruptedDrain();
    const { steps } = await site.run();
    site.apiFaults.push({ service, answer: 503 });

    await site.watchOnce();

    expect(await site.run()).toMatchObject({ state: 'needs-decision', steps });
  },
);

it.for<[string, (site: Site) => Promise<unknown>]>([
  ['during a freeze', ({ engine }) => engine.control.setMode('freeze', KIM)],
  ['after the window has closed', ({ passDays }) => passDays(0.5)],
])('watches the server, but moves no other and reboots nothing, %s', async ([, before]) => {
  const site = await openInterruptedDrain();
  await before(site);

  await site.watchOnce();

  expect(await site.engine.control.row(WATCHED_SERVERS, site.firstMove.server)).toMatchObject({
    work: 'moved',
  });
  expect([site.moves().length, site.rebootNights()]).toEqual([1, {}]);
});

it('does not reboot a hypervisor that an operator has enabled in the meantime', async () => {
  const site = await openInterruptedDrain();
  await Promise.all([site.cloud.uncordon('hv1'), site.passDays(1 / 24)]);

  await site.watchOnce();

  expect(site.rebootNights()).toEqual({});
});

it.for<[string, (site: Site) => Promise<unknown>]>([
  ['after a restore of Redis', ({ engine }) => engine.control.acceptRedis(KIM, { isRestored: true })],
  [
    'if an operator has claimed the hypervisor',
    ({ engine, world }) => {
      const value = { by: 'kim', reason: 'disk swap', since: world.now, until: world.now + 9 * HOUR_MS };
      return engine.control.setRow({ table: CLAIMS, key: 'hv1', value }, KIM);
    },
  ],
])('leaves the question open %s', async ([, before]) => {
  const site = await openInterruptedDrain();
  await before(site);
  const { steps } = await site.run();

  await site.watchOnce();

  expect(await site.run()).toMatchObject({ state: 'needs-decision', steps });
});
