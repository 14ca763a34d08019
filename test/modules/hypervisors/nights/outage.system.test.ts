/** What becomes of the servers that were shut down for a reboot, if OpenStack is away for longer than a run waits. */

import { expect, it, onTestFinished } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { BackgroundContext } from '../../../../src/core/installation/background-work.ts';
import { CLAIMS } from '../../../../src/modules/hypervisors/tables/claims.ts';
import { REBOOTS } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { failedRebootWatch } from '../../../../src/modules/hypervisors/watch/watch-failed-reboots.ts';
import { keepWatch } from '../../../../src/modules/hypervisors/watch/watch-loop.ts';
import { openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';

const NOVA_AWAY = { service: 'compute', answer: 503 } as const;

/** Nova goes away at the first event of the kind `awayFrom`, and the run has failed when this returns. */
async function openFailedSite(awayFrom: string, { servers = 1, path = '', armed = true, options = {} } = {}) {
  const fleet = smallFleet({ hypervisors: 2, each: servers });
  const site = await openPatchSite(fleet, {
    pollMs: 60_000,
    allow: { stop: true },
    owners: false,
    limit: 1,
    ...options,
  });
  onTestFinished(site.close);
  const { world, engine, cloud } = site;
  const { api: faults } = world.state.faults;
  const host = world.named('hv1');
  for (const server of Object.values(world.state.servers))
    Object.assign(server, { metadata: { 'nightshift:drain': 'stop' } });
  const count = (what: string) => world.log.filter((event) => event.what === what).length;
  let hasGoneAway = false;
  world.watch(() => {
    if (hasGoneAway || count(awayFrom) === 0) return;
    hasGoneAway = true;
    faults.push({ ...NOVA_AWAY, path });
  });
  await site.passDays(0.75);
  const { run: id } = (await engine.control.row(REBOOTS, host.name))!;
  const run = async () => (await engine.runs.get(id))!;
  expect(await run()).toMatchObject({ state: 'failed' });
  const watch = keepWatch(
    {
      config: { jobs: { 'reboot-hypervisors': { armed } } },
      clientsOf: () => ({ cloud, host: site.host }),
      engine: () => engine,
    } as unknown as BackgroundContext,
    failedRebootWatch,
  );
  return {
    ...site,
    host,
    apiFaults: faults,
    count,
    run,
    async watchOnce(): Promise<void> {
      // The simulated cloud answers only while time passes.
      await Promise.all([watch.work(), site.passDays(1 / 24)]);
      await site.passDays(2 / 24);
    },
  };
}

it('starts the server and enables its hypervisor once Nova is back', async () => {
  const site = await openFailedSite('went down');
  await site.watchOnce();
  expect(await site.run()).toMatchObject({ state: 'failed', resumes: 0 });

  site.apiFaults.splice(0);
  await site.watchOnce();

  expect(await site.run()).toMatchObject({ state: 'succeeded', resumes: 1 });
  expect([site.count('guest started'), site.count('booted'), site.host.disabled]).toEqual([1, 1, false]);
});

it('leaves a run to operators that has failed again after it was resumed', async () => {
  const site = await openFailedSite('went down');
  await site.engine.control.resume((await site.run()).id, { by: 'kim', why: 'test' });
  await site.passDays(3 / 24);

  site.apiFaults.splice(0);
  await site.watchOnce();

  expect(await site.run()).toMatchObject({ state: 'failed', resumes: 1 });
});

type Site = Awaited<ReturnType<typeof openFailedSite>>;

it.for<[string, (site: Site) => Promise<unknown>]>([
  [
    'claimed',
    ({ engine, world, host }) => {
      const value = { by: 'kim', reason: 'disk swap', since: world.now, until: world.now + 9 * HOUR_MS };
      return engine.control.setRow({ table: CLAIMS, key: host.name, value }, { by: 'kim', why: 'test' });
    },
  ],
  [
    'disabled for another reason',
    ({ cloud, host, passDays }) => Promise.all([cloud.cordon(host.name, 'disk swap'), passDays(1 / 24)]),
  ],
])('leaves a hypervisor alone that an operator has %s', async ([, intervene]) => {
  const site = await openFailedSite('went down');
  site.apiFaults.splice(0);
  await intervene(site);

  await site.watchOnce();

  expect(await site.run()).toMatchObject({ state: 'failed', resumes: 0 });
});

it.for<[string, (site: Site) => Promise<unknown>]>([
  ['during a freeze', ({ engine }) => engine.control.setMode('freeze', { by: 'kim', why: 'Nova is away' })],
  ['if no daemon has looked for a month', ({ passDays }) => passDays(30)],
])('starts the server, and reboots nothing, %s', async ([, before]) => {
  const site = await openFailedSite('went down', { options: { maxFailed: 0 } });
  site.apiFaults.splice(0);
  await before(site);

  await site.watchOnce();

  expect([site.count('guest started'), site.count('booted')]).toEqual([1, 1]);
});

it('only starts the server during a freeze, and enables its hypervisor after the thaw', async () => {
  const site = await openFailedSite('went down');
  site.apiFaults.splice(0);
  await site.engine.control.setMode('freeze', { by: 'kim', why: 'Nova is away' });
  await site.watchOnce();
  await site.watchOnce();
  expect([site.count('guest started'), site.host.disabled, (await site.run()).resumes]).toEqual([1, true, 1]);

  await site.engine.control.setMode('', { by: 'kim', why: 'Nova is back' });
  await site.watchOnce();

  expect([site.count('guest started'), site.host.disabled, (await site.run()).state]).toEqual([
    1,
    false,
    'succeeded',
  ]);
});

it('only starts the server if the campaign has been disarmed', async () => {
  const site = await openFailedSite('went down', { armed: false });
  site.apiFaults.splice(0);

  await site.watchOnce();

  expect([site.count('guest started'), site.host.disabled]).toEqual([1, true]);
});

it.for([
  ['drain', 'guest stopped'],
  ['reboot', 'went down'],
] as const)('keeps the one automatic resume of a %s until Neutron is back too', async ([, awayFrom]) => {
  const site = await openFailedSite(awayFrom);
  site.apiFaults.splice(0, Infinity, { service: 'network', answer: 503 });
  await site.watchOnce();
  expect(await site.run()).toMatchObject({ state: 'failed', resumes: 0 });

  site.apiFaults.splice(0);
  await site.watchOnce();

  expect([site.count('guest started'), site.host.disabled]).toEqual([1, false]);
});

it('enables a hypervisor without stopped servers only after a freeze', async () => {
  const site = await openFailedSite('went down', { servers: 0 });
  site.apiFaults.splice(0);
  await site.engine.control.setMode('freeze', { by: 'kim', why: 'Nova is away' });
  await site.watchOnce();
  expect(await site.run()).toMatchObject({ state: 'failed', resumes: 0 });

  await site.engine.control.setMode('', { by: 'kim', why: 'Nova is back' });
  await site.watchOnce();

  expect([(await site.run()).state, site.host.disabled]).toEqual(['succeeded', false]);
});

it.for([
  ['during its shutdown', ''],
  ['during the last check before the reboot', '/v2.1/os-services'],
])('starts the server without a reboot if Nova has gone away %s', async ([, path]) => {
  const site = await openFailedSite('guest stopped', { path });
  site.apiFaults.splice(0);

  await site.watchOnce();

  expect([site.count('guest started'), site.count('booted'), site.host.disabled]).toEqual([1, 0, false]);
});
