/** The whole daemon with the file of `init`: one of three controllers goes first, and the others follow by themselves. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { CONTROLLER_FORECASTS } from '../../../../src/modules/hypervisors/tables/controllers.ts';
import { crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { CONTROLLERS } from '../../../suites/promises/site/layout.ts';
import { addController } from '../../../suites/promises/site/new-machines.ts';
import { CAMPAIGN } from '../../../suites/promises/site/settings.ts';
import { openSite } from '../../../suites/promises/site/site.ts';
import { START } from '../../../suites/promises/site/start.ts';

const JOB = 'roll-services';
const SUNDAYS = { days: ['sun'], open: '22:00', startBy: '04:00', backBy: '05:00' };
const CLUSTERS = { proxy: { units: ['haproxy'], members: CONTROLLERS } };

async function openControllers(job: object) {
  const layout = { seed: 7, hypervisors: 2, gpuNodes: 0, percentFull: 8, repairs: 'nothing' } as const;
  const site = await openSite({ ...layout, hasAttentiveOperators: false }, () => {});
  site.controllers.push(...CONTROLLERS.map((name) => addController(site, name)));
  Object.assign(site.settings.windows, { weekly: SUNDAYS });
  site.options.pollMs = 20_000;
  const options = { clusters: CLUSTERS, install: 'all', pollSeconds: 30 };
  site.settings.jobs[JOB] = { armed: true, window: 'nightly', options, ...job };
  await site.reload();
  return Object.assign(site, {
    /** Day 0 is a Monday. */
    untilNoon: (day: number) => site.passUntil(START + day * DAY_MS),
    publishKernel: () => site.publish({ kernel: site.archive.nextKernel }),
    kernels: () => site.controllers.map(({ boot }) => boot.kernel.split('-')[1]).join('/'),
    countRuns: async () => (await site.daemon!.engine.runs.latest(JOB, 9)).length,
    /** The day at whose noon the forecast expects the waiting controllers to be done. */
    async forecastDay(): Promise<number> {
      const { followersAt = 0 } = (await site.daemon!.engine.control.row(CONTROLLER_FORECASTS, JOB)) ?? {};
      return Math.ceil((followersAt - START) / DAY_MS);
    },
  });
}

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
