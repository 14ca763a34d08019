/** The whole daemon with the file of `init`: one of three controllers goes first, and the others follow by themselves. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import { crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { CAMPAIGN } from '../../../suites/promises/site/settings.ts';
import { CLUSTERS, JOB, openControllers } from './support/controller-site.ts';

it('loses one controller of three to a kernel that hypervisors run well, and stops trying', async () => {
  await using site = await openControllers({ schedule: '0 22 * * wed' });
  await site.publishKernel();
  const { world } = site;
  world.watch(() => {
    for (const controller of site.controllers)
      if (controller.boot.kernel.includes('-51-') && world.now > controller.boot.at + 2 * HOUR_MS)
        crashHost(world, controller, 'freezes');
  });

  await site.untilNoon(7);

  expect(site.hosts().map(({ boot }) => boot.kernel)).toEqual(['6.1.0-51-amd64', '6.1.0-51-amd64']);
  expect([site.kernels(), ...site.controllers.map(({ power }) => power)]).toEqual([
    '51/50/50',
    'off',
    'on',
    'on',
  ]);
  expect(await site.countRuns()).toBe(3);
});

it('loses the proxy of one controller of three to a package, and installs that on no other', async () => {
  await using site = await openControllers({ schedule: '0 22 * * *' });
  const { controllers } = site;
  for (const { packages } of controllers)
    packages!.mirror = { ...packages!.mirror, libssl3: '3.0.99-1~deb12u1' };
  const listUpdated = () => controllers.filter(({ packages }) => packages?.updated?.['libssl3']);

  // The proxy passes the checks of the night, and fails under the load of the next day.
  for (const day of [1, 2, 3]) {
    await site.untilNoon(day);
    for (const controller of listUpdated()) Object.assign(controller, { units: { haproxy: 'inactive' } });
  }

  expect(listUpdated().map(({ name }) => name)).toEqual(['ctl1']);
  expect(await site.show(['status'])).toMatch(/Needs attention.*unhealthy on\s+ctl1/s);
});

it('lets the others follow in the next night, without a schedule for it and without a mail', async () => {
  await using site = await openControllers({ schedule: '0 22 * * mon' });
  await site.publishKernel();

  await site.untilNoon(1);
  expect([site.kernels(), await site.forecastDay()]).toEqual(['51/50/50', 2]);
  expect(await site.show(['status'])).toMatch(/^Nothing needs attention/);

  await site.untilNoon(3);
  expect([site.kernels(), await site.countRuns()]).toEqual(['51/51/51', 2]);
  expect(site.relay.mails.filter(({ subject }) => subject.includes('ctl'))).toEqual([]);
});

it('follows a run by hand with its options, but only inside the window and while the job may act', async () => {
  await using site = await openControllers({ options: { clusters: CLUSTERS, pollSeconds: 30 } });
  Object.assign(site.settings.jobs[CAMPAIGN], { schedule: undefined });
  await site.publishKernel();
  const options = { clusters: CLUSTERS, pollSeconds: 30, install: 'all', outsideWindow: true };
  await site.daemon!.engine.create({ job: JOB, options, trigger: { kind: 'cli', by: 'kim' }, acting: true });
  await site.untilNoon(1.3);
  const setArmed = (armed: boolean) => {
    site.settings.jobs[JOB]!.armed = armed;
    return site.reload();
  };

  await setArmed(false);
  await site.untilNoon(2);
  await setArmed(true);
  await site.untilNoon(2.3);
  expect(site.kernels()).toBe('51/50/50');

  await site.untilNoon(3);
  expect(site.kernels()).toBe('51/51/51');
});

it.for([
  ['lag one kernel if hypervisors try it in time', '30 22 * * *', ['51/50/50', '51/52/52', '53/52/52'], 14],
  ['take turns, as forecast, if they do not', '30 22 * * mon-thu', ['51/50/50', '51/52/50', '51/52/53'], 21],
] as const)(
  'with weekly kernels and a weekly window, controllers %s',
  async ([, schedule, kernels, lastDay]) => {
    await using site = await openControllers({ schedule: '0 22 * * sun', window: 'weekly' });
    site.settings.jobs[CAMPAIGN].schedule = schedule;
    await site.reload();
    const seen: string[] = [];

    for (const week of [0, 1, 2]) {
      await site.untilNoon(7 * week + 4);
      await site.publishKernel();
      if (week === 1) {
        const trigger = { kind: 'cli', by: 'kim' } as const;
        await site.daemon!.engine.create({
          job: CAMPAIGN,
          options: site.options as never,
          trigger,
          acting: false,
        });
        await site.untilNoon(7 * week + 4.1);
        expect(await site.forecastDay()).toBe(lastDay);
      }
      await site.untilNoon(7 * week + 7);
      seen.push(site.kernels());
    }

    expect(seen).toEqual(kernels);
  },
);
