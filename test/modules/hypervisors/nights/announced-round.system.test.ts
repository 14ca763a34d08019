/** Customers hear once of a round of reboots, and once of its end. */
import { expect, it, onTestFinished } from 'vitest';
import type { Json } from '../../../../src/core/engine/job.ts';
import { OPERATOR, openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';

const ADDRESS = 'all@example.org';

async function open(options: Record<string, Json> = {}, patchWithin?: string) {
  const site = await openPatchSite(
    smallFleet({ hypervisors: 3 }),
    {
      limit: 2,
      customers: { to: [ADDRESS] },
      noticeHours: 24,
      ...options,
    },
    { clients: { patchWithin } },
  );
  onTestFinished(site.close);
  const subjects = async () =>
    (await site.mails())
      .filter(({ to }) => to.includes(ADDRESS))
      .map(({ subject }) => subject)
      .toSorted();
  return { site, subjects };
}

it('announces a round once, waits for the notice period, and writes again after the last night', async () => {
  const { site, subjects } = await open();

  await site.passDays(2);
  expect(await subjects()).toEqual([expect.stringContaining('Cloud maintenance from')]);
  await site.passDays(1);
  expect(await subjects()).toHaveLength(2);
  await site.passDays(1);

  expect(Object.values(site.rebootNights()).toSorted((a, b) => a - b)).toEqual([2, 2, 3]);
  expect((await subjects()).slice(1)).toEqual(['Cloud maintenance is complete']);
});

it('closes the round once if a failed reboot stops the campaign', async () => {
  const { site, subjects } = await open({ maxFailed: 0 });
  site.faults.reboots.hv1 = 'old kernel';

  await site.passDays(3);

  expect((await subjects()).slice(1)).toEqual(['Cloud maintenance has ended for now']);
});

it('includes the notice period in the forecast, and warns operators of the deadline on the first morning', async () => {
  const { site } = await open({ rings: [] }, '2d');

  await site.dryRun('reboot-hypervisors');
  expect((await site.forecast())?.finishAt).toMatch(/^2027-01-13T22/);
  await site.passDays(1);

  expect((await site.mails()).filter(({ to }) => to.includes(OPERATOR))).toMatchObject([
    { subject: expect.stringContaining('will miss'), text: expect.stringContaining('options.limit: 3') },
  ]);
});

/** One owner has a GPU server, and another has a server that can be moved. */
async function openWithOwners(options: Record<string, Json>, patchWithin?: string) {
  const site = await openPatchSite(
    smallFleet({ hypervisors: 2, each: 1, gpus: [1] }),
    {
      customers: { to: [ADDRESS], owners: true, message: 'Thank you for your patience.' },
      owners: { ask: true, otherwise: 'restart' },
      pollMs: 60_000,
      ...options,
    },
    { clients: { patchWithin } },
  );
  onTestFinished(site.close);
  site.world.server('gpu1-s1')!.metadata['nightshift:owner'] = 'gpu@example.org';
  site.world.server('hv1-s1')!.metadata['nightshift:owner'] = 'web@example.org';
  const mailsTo = async (address: string) => (await site.mails()).filter(({ to }) => to.includes(address));
  return { site, mailsTo };
}

it("begins an owner's one mail about the plan, and her one about the outcome, with the round", async () => {
  const { site, mailsTo } = await openWithOwners({ by: '2027-01-25', noticeHours: 96, rings: [] });

  await site.passDays(6);

  expect(await mailsTo('gpu@example.org')).toMatchObject([
    {
      // Her own notice period would have ended on Wednesday, before the round begins.
      subject: 'Your server gpu1-s1 will be restarted on Fri 15 Jan 2027',
      text: expect.stringMatching(/Hello,\s+From Fri 15 Jan.*gpu1-s1.*Thank you for your patience/s),
    },
    { subject: 'Your server gpu1-s1 is running again', text: expect.stringContaining('is complete') },
  ]);
  expect((await mailsTo('web@example.org')).map(({ subject }) => subject)).toEqual([
    'Cloud maintenance from Fri 15 Jan 2027',
    'Cloud maintenance is complete',
  ]);
});

it('announces the round with the first notices, even if nothing else could be done that night', async () => {
  const { site, mailsTo } = await openWithOwners({ by: '2027-01-25', hosts: ['gpu1'] });

  await site.passDays(3);

  expect(site.rebootNights()).toEqual({ gpu1: 3 });
  expect(await mailsTo('gpu@example.org')).toHaveLength(2);
});

it('tells an owner only once of the rounds of a standing rule, unless her server is restarted', async () => {
  const { site, mailsTo } = await openWithOwners({}, '5d');
  await site.passDays(4);
  for (const host of Object.values(site.world.state.hypervisors))
    host.kernels = [...host.kernels, '6.1.0-41-amd64'];
  site.world.changed();

  await site.passDays(5);

  expect(await mailsTo('web@example.org')).toMatchObject([
    { text: expect.stringContaining('We do this regularly') },
  ]);
  expect(await mailsTo('gpu@example.org')).toHaveLength(4);
  expect(await mailsTo(ADDRESS)).toHaveLength(4);
});
