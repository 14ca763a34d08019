/** A site of 0.10.0 had no relay, and adds one with the upgrade. Its owners have never heard of their restarts. */
import { expect, it, onTestFinished } from 'vitest';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { withdrawFolderNotices } from '../../src/migrations/format-2/owners/folder-notices.ts';
import { describeDelivery } from '../../src/modules/hypervisors/notices/notice-delivery.ts';
import { readNoticeRecords } from '../../src/modules/hypervisors/notices/notice-records.ts';
import { RELAY } from '../migrations/format-2/owners/mail-settings.ts';
import { openTestBed } from '../support/engine.ts';
import { openInstallation, PREFIX } from './installation.ts';
import { answerUntil, HOUR_MS, load } from './next-release.ts';
import { openRuleSite } from './rule-site.ts';

it('announces the restarts anew, and stops no server until the new notice period is over', async () => {
  const testBed = await openTestBed();
  const before = await load(testBed, '0.10.0', 'rule');
  const site = await openRuleSite(before.site);
  const upgradedAt = site.world.now;
  const redis = testBed.redis.connect();
  for (const id of before.mails.sent) await redis.hset(`${PREFIX}:outbox:state`, id, 'folder');
  const config = { jobs: {}, timezone: 'UTC', mail: RELAY };
  await withdrawFolderNotices({
    redis,
    prefix: PREFIX,
    stateDir: testBed.stateDir,
    config,
    now: new Date(upgradedAt),
  });
  redis.disconnect();
  const installation = await openInstallation(testBed, site, await ownJobs());
  onTestFinished(async () => {
    await installation.engine.close();
    await testBed.close();
    await site.close();
  });
  const readNotices = async () => [
    ...(await readNoticeRecords((table) => installation.engine.control.rows(table))).notices.values(),
  ];
  const unsent = expect.stringMatching(/was not sent, because no mail relay was configured$/);
  expect((await readNotices()).map(describeDelivery)).toEqual([unsent, unsent]);

  await answerUntil(installation, Date.UTC(2026, 10, 28, 12));

  const notices = await readNotices();
  const stops = site.cloud.log.filter(({ what }) => what === 'guest stopped');
  const announced = { delivery: { kind: 'delivered' }, entry: { kind: 'restart', isRenewed: false } };
  expect(notices).toMatchObject([announced, announced]);
  expect(Math.min(...notices.map(({ at }) => at))).toBeGreaterThanOrEqual(upgradedAt);
  expect(stops).toHaveLength(2);
  expect(stops[0]!.at - Math.max(...notices.map(({ at }) => at))).toBeGreaterThanOrEqual(48 * HOUR_MS);
});
