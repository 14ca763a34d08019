/** Whether this version keeps the deadline and the promises to owners that a released version has stored. */
import { expect, it, onTestFinished } from 'vitest';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { openTestBed } from '../support/engine.ts';
import { OPERATORS, openInstallation } from './installation.ts';
import { answerUntil, expectMailsOnce, load, releasesWith, unfinished } from './next-release.ts';
import { openRuleSite } from './rule-site.ts';

it.each(releasesWith('rule'))('restarts servers once, on the night that %s announced', async (release) => {
  const testBed = await openTestBed();
  const before = await load(testBed, release, 'rule');
  const site = await openRuleSite(before.site);
  const installation = await openInstallation(testBed, site, await ownJobs());
  onTestFinished(async () => {
    await installation.engine.close();
    await testBed.close();
    await site.close();
  });

  await answerUntil(installation, Date.UTC(2026, 10, 27, 12));

  expect(await unfinished(installation, before)).toEqual([]);
  expectMailsOnce(installation, before);
  const nightsOf = (what: string) =>
    site.cloud.log.filter((event) => event.what === what).map(({ at }) => new Date(at).getUTCDate());
  expect(['booted', 'guest stopped', 'guest started'].map(nightsOf)).toEqual([
    [23, 25],
    [25, 25],
    [25, 25],
  ]);
  // The owners were told before the upgrade, and get no second notice.
  const running = { subject: expect.stringMatching(/^Your server .* is running again$/) };
  expect(installation.mails).toMatchObject([running, running, { to: OPERATORS }]);
});
