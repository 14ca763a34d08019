/** The whole daemon with the file of `init`, two hypervisors, and three controllers that run a proxy. */
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { CONTROLLER_FORECASTS } from '../../../../../src/modules/hypervisors/tables/controllers.ts';
import { CONTROLLERS } from '../../../../suites/promises/site/layout.ts';
import { addController } from '../../../../suites/promises/site/new-machines.ts';
import { openSite } from '../../../../suites/promises/site/site.ts';
import { START } from '../../../../suites/promises/site/start.ts';

export const JOB = 'roll-services';
const SUNDAYS = { days: ['sun'], open: '22:00', startBy: '04:00', backBy: '05:00' };
export const CLUSTERS = { proxy: { units: ['haproxy'], members: CONTROLLERS } };

export async function openControllers(job: object) {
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
