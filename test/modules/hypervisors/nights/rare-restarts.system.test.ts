/** A kernel every week, with the first ring of `init` and the tutorial's schedule from Monday to Thursday. */
import { expect, it, onTestFinished } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import {
  EVERY_NIGHT,
  FIRST_DAY,
  OPERATOR,
  openPatchSite,
  type PatchSite,
  smallFleet,
} from '../../../support/campaigns/patch-site.ts';

const OPTIONS = {
  owners: { ask: true, otherwise: 'restart' },
  rings: [{ hypervisors: 2 }, 'all'],
  limit: 1000,
  maxWaiting: 4,
  pollMs: 60_000,
};

/** It starts at noon on a Monday, with a kernel waiting on every hypervisor. */
async function openSite(): Promise<PatchSite> {
  const site = await openPatchSite(smallFleet({ hypervisors: 3, each: 1, gpus: [1] }), OPTIONS, {
    times: { ...EVERY_NIGHT, days: ['mon', 'tue', 'wed', 'thu'] },
    clients: { patchWithin: '14d' },
  });
  onTestFinished(site.close);
  return site;
}

function releaseKernel({ world }: PatchSite, week: number): void {
  for (const host of Object.values(world.state.hypervisors))
    host.kernels = [...host.kernels, `6.1.0-${40 + week}-amd64`];
  world.changed();
}

const dayOf = (at: number): number => (at - FIRST_DAY) / DAY_MS;
const daysOf = ({ world }: PatchSite, what: string, name: string): number[] =>
  world.log
    .filter((event) => event.what === what && 'hypervisor' in event && event.hypervisor === name)
    .map(({ at }) => dayOf(at));

it.each([
  ['Monday', 0],
  ['Thursday', 3],
])(
  'restarts a GPU server at most 5 times in 8 weeks with a kernel every %s, and meets every deadline',
  async (_, weekday) => {
    const site = await openSite();
    const releases = [0];
    await site.passDays(weekday);
    for (let week = 1; week < 8; week += 1) {
      await site.passDays(7);
      releaseKernel(site, week);
      releases.push(dayOf(site.world.now));
    }
    await site.passDays(14);

    for (const name of ['hv1', 'hv2', 'hv3', 'gpu1']) {
      const boots = daysOf(site, 'booted', name);
      const late = releases.filter((day) => !boots.some((boot) => boot > day && boot <= day + 14));
      expect(late, `the kernels that reached ${name} late`).toEqual([]);
    }
    expect(site.world.log.filter(({ what }) => what === 'guest stopped').length).toBeLessThanOrEqual(5);
    const opened = daysOf(site, 'uncordoned', 'gpu1');
    const closedDays = daysOf(site, 'cordoned', 'gpu1').map(
      (day) => opened.find((other) => other >= day)! - day,
    );
    expect(Math.max(...closedDays)).toBeLessThan(2.5);
  },
);

it('brings a late restart forward for a deadline that an operator gives', async () => {
  const site = await openSite();
  await site.passDays(7);
  releaseKernel(site, 1);
  await site.passDays(1);
  await site.runByHand({ by: '2027-02-10' });
  await site.passDays(3);

  const notices = (await site.mails()).filter(
    ({ to, subject }) => !to.includes(OPERATOR) && subject.includes('will be restarted'),
  );
  expect(notices.map(({ subject }) => /on (.*) 2027/.exec(subject)?.[1])).toEqual([
    'Wed 13 Jan',
    'Tue 26 Jan',
    'Thu 21 Jan',
  ]);
  expect(daysOf(site, 'booted', 'gpu1').map(Math.floor)).toEqual([2, 10]);
});
