/** Owners get the nights of the forecast, and their servers are not the first to meet a new kernel. Night 1 is 11 January. */
import { expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { OPERATOR, openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';

const ONE_RING = [{ hypervisors: 2 }, 'all'];

async function openSite(gpus: readonly number[], changes: Record<string, Json> = {}) {
  const options = {
    owners: { ask: true, otherwise: 'restart' },
    limit: 9,
    pollMs: 60_000,
    ...changes,
  };
  const site = await openPatchSite(smallFleet({ hypervisors: 2, each: 1, gpus }), options, {
    clients: { patchWithin: '14d' },
  });
  onTestFinished(site.close);
  await site.passDays(1);
  const { world } = site;
  return {
    ...site,
    publishKernel() {
      for (const host of Object.values(world.state.hypervisors))
        host.kernels = [...host.kernels, '6.1.0-99-amd64'];
      world.log.length = 0;
    },
    /** The shutdowns and boots since then. */
    events: () =>
      world.log.flatMap((one) =>
        one.what === 'booted' || one.what === 'guest stopped'
          ? `${one.what} ${one.hypervisor.replace(/hv\d/, 'hv')}`
          : [],
      ),
    /** The headings under which the server of this GPU node was listed, up to their first date. */
    async reasonsForDelay() {
      return (await site.mails()).flatMap(
        ({ text }) => /(?<=We have to wait, because )[^.]+/.exec(text) ?? [],
      );
    },
    async newsOf(node: string) {
      const mails = (await site.mails()).filter(({ to }) => !to.includes(OPERATOR));
      const sections = mails
        .flatMap(({ text }) => text.split('\n\n'))
        .filter((text) => text.includes(`${node}-s1`));
      return sections.flatMap((text) => /^Restart.*?(?= Jan|\n)/.exec(text) ?? []);
    },
  };
}

it('names the night after the first ring, and a later one for the rest of a kind', async () => {
  const site = await openSite([1, 1, 1], { ringDays: 2.9 });
  await site.passDays(6);

  expect([await site.newsOf('gpu1'), await site.newsOf('gpu3')]).toEqual([
    ['Restart on Thu 14'],
    ['Restart on Sun 17'],
  ]);
  expect(site.rebootNights()).toMatchObject({ gpu1: 4, gpu2: 4, gpu3: 7 });
});

it('names the true night after a deadline, and an earlier one once operators have followed the advice', async () => {
  const site = await openSite([1, 1, 1], { ringDays: 2.9, by: '2027-01-15' });
  expect((await site.forecast())?.advice).toEqual({ 'jobs.reboot-hypervisors.options.ringDays': 0.5 });

  Object.assign(site.settings.jobs['reboot-hypervisors'].options, { ringDays: 0.5 });
  await site.passDays(4);

  expect(await site.newsOf('gpu3')).toEqual(['Restart on Sun 17', 'Restart on Fri 15']);
  expect(site.rebootNights()).toMatchObject({ gpu3: 5 });
});

it('advises to skip the trial of each kind only if nothing else meets the deadline', async () => {
  const site = await openSite([1, 1, 1], {
    by: '2027-01-12',
    owners: { otherwise: 'restart', ask: true, noticeHours: 0 },
  });

  expect((await site.forecast())?.advice).toEqual({ 'jobs.reboot-hypervisors.options.rings': ONE_RING });
});

it('postpones a restart before its night, once the rings of a newer kernel are in its way', async () => {
  const site = await openSite([1], { ringDays: 1.9 });
  site.publishKernel();
  await site.passDays(1);

  expect(await site.newsOf('gpu1')).toEqual(['Restart on Wed 13', 'Restart postponed until Thu 14']);
  expect(await site.reasonsForDelay()).toEqual(['an update has to be tried on other machines first']);
});

it.each([1, 2])(
  'keeps the date if a kernel arrives that day, behind an emptied host, with %i at once',
  async (hypervisors) => {
    const site = await openSite([1], { parallel: { hypervisors, perZone: hypervisors } });
    await site.passDays(1);
    site.publishKernel();
    await site.passDays(1);

    expect(site.events()).toEqual(['booted hv', 'guest stopped gpu1', 'booted gpu1']);
  },
);

it('keeps the date of the rest of a kind, whose ring a newer kernel fills only in that night', async () => {
  const site = await openSite([1, 1, 1]);
  await site.passDays(1);
  site.publishKernel();
  await site.passDays(2);

  expect(await site.newsOf('gpu3')).toEqual(['Restart on Thu 14']);
  expect(site.rebootNights()).toMatchObject({ gpu1: 3, gpu2: 4, gpu3: 4 });
});

it('stops no server for a kernel that does not boot, and names no new date', async () => {
  const site = await openSite([1]);
  await site.passDays(1);
  site.publishKernel();
  site.world.state.faults.rules.push({ what: 'never back' });
  await site.passDays(1);

  expect([site.events(), await site.newsOf('gpu1')]).toEqual([
    [],
    ['Restart on Wed 13', 'Restart postponed'],
  ]);
  expect(await site.reasonsForDelay()).toEqual(['we are looking into a problem first']);
});

it('keeps the notices while a failed host stops its kind, for as long as their reserve nights last', async () => {
  const site = await openSite([1, 1, 1]);
  site.world.state.faults.reboots.gpu1 = 'never back';
  await site.passDays(5);

  expect(await site.newsOf('gpu2')).toEqual([
    'Restart on Wed 13',
    'Restart postponed until Thu 14',
    'Restart postponed until Fri 15',
    'Restart postponed',
  ]);
});

it('lets an emptied host go first even if the owner has agreed to the restart', async () => {
  const site = await openSite([1], { owners: { ask: true, noticeHours: 0 } });
  // The wait begins after the first ring.
  await site.passDays(1);
  site.publishKernel();
  site.world.server('gpu1-s1')!.metadata['nightshift:drain'] = 'stop';
  await site.passDays(2);

  expect(site.events()).toEqual(['booted hv', 'booted hv', 'guest stopped gpu1', 'booted gpu1']);
});
