/** The notice before a server with the drain policy `stop` is shut down, over two rounds of reboots. */

import { expect, it, onTestFinished } from 'vitest';
import { toIso } from '../../../../src/common/time/instant.ts';
import { OWNER_NOTICES } from '../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { PLAN_OBSTACLES } from '../../../../src/modules/hypervisors/tables/plan-obstacles.ts';
import { OPERATOR, openPatchSite, smallFleet } from '../../../support/campaigns/patch-site.ts';

async function openSite(noticeHours: number, hypervisors = 1) {
  const options = {
    allow: { stop: true },
    owners: { noticeHours },
    parallel: { hypervisors },
    pollMs: 60_000,
  };
  const site = await openPatchSite(smallFleet({ hypervisors: 1, each: 1 }), options);
  onTestFinished(site.close);
  site.world.server('hv1-s1')!.metadata['nightshift:drain'] = 'stop';
  return site;
}

it.each([1, 2])('reboots in the night in which the notice period ends, with %i at once', async (atOnce) => {
  const site = await openSite(24.5, atOnce);
  await site.passDays(2);

  expect(site.rebootNights()).toEqual({ hv1: 2 });
  const stop = site.world.log.find(({ what }) => what === 'guest stopped');
  expect(stop?.at).toBeGreaterThan(Date.parse('2027-01-12T23:00Z'));
});

it('needs a new notice for a second restart', async () => {
  const site = await openSite(20);
  await site.passDays(2);
  const host = site.world.named('hv1');
  host.kernels = [...host.kernels, '6.1.0-99-amd64'];
  await site.passDays(2);

  expect(site.rebootNights()).toEqual({ hv1: 4 });
  expect((await site.mails()).filter(({ to }) => !to.includes(OPERATOR))).toMatchObject(
    ['will be restarted', 'is running again', 'will be restarted', 'is running again'].map((words) => ({
      subject: expect.stringContaining(words),
    })),
  );
});

it.each([
  ['the relay has refused', 'restart-receipts', { state: 'refused' }, 'was refused or has bounced'],
  ['the relay has not accepted', 'restart-receipts', { state: 'waiting' }, 'has not accepted the notice'],
  [
    'has bounced',
    'addresses',
    { state: 'bounced', why: '5.1.1', source: 'bounce' },
    'was refused or has bounced',
  ],
])('stops no server after a notice that %s', async (_, table, row, expected) => {
  const site = await openSite(20);
  await site.passDays(1);
  const { control } = site.engine;
  const { email, receipt, at } = (await control.row(OWNER_NOTICES, 'hv1-s1'))!;
  const key = table === 'addresses' ? email! : receipt!;
  await control.setRow(
    { table, key, value: { postedAt: toIso(at), at: toIso(at), since: toIso(at), ...row } },
    { by: 'kim', why: 'test' },
  );
  await site.passDays(1);

  expect(site.rebootNights()).toEqual({});
  expect((await control.row(PLAN_OBSTACLES, 'hv1'))?.why).toContain(expected);
});
