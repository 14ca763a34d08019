/** The notice before a server with the drain policy `stop` is shut down, over two rounds of reboots. */
// @module-tag slow

import { expect, it, onTestFinished } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { toIso } from '../../../../src/common/time/instant.ts';
import { OWNER_NOTICES } from '../../../../src/modules/hypervisors/tables/owner-notices.ts';
import { PLAN_OBSTACLES } from '../../../../src/modules/hypervisors/tables/plan-obstacles.ts';
import { readNightReports } from '../../../support/campaigns/night-report.ts';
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

it('needs a new notice for a second restart', { tags: 'quick' }, async () => {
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

it('reports a night only after the relay has had time to accept its notices', { tags: 'quick' }, async () => {
  const options = { owners: { ask: true, otherwise: 'restart' }, pollMs: 60_000 };
  // No hypervisor is rebooted, so the night ends at once.
  const fleet = smallFleet({ hypervisors: 0, gpus: [1] });
  const site = await openPatchSite(fleet, options, { clients: { patchWithin: '14d' } });
  onTestFinished(site.close);
  const { control, runs } = site.engine;
  const at = '2027-01-11T22:30:00.000Z';
  const setReceipt = (state: string) =>
    control.setRow(
      { table: 'restart-receipts', key: 'slow', value: { state, postedAt: at, at } },
      { by: 'relay', why: 'test' },
    );
  const passUntil = (time: string) =>
    site.passDays((Date.parse(`2027-01-11T${time}Z`) - site.world.now) / DAY_MS);
  const campaign = async () => (await runs.list({ job: 'reboot-hypervisors', limit: 1 }))[0];
  await setReceipt('waiting');

  await passUntil('22:31:15');
  expect((await campaign())?.waiting?.for).toContain('the mail relay');

  await setReceipt('accepted');
  await passUntil('22:31:55');
  const [report] = (await site.mails()).filter(({ to }) => to.includes(OPERATOR));
  expect(report?.subject).toContain('1 restart announced, nothing to do');
  expect(await readNightReports(site.engine)).toContain('The owner has been notified.');
});
