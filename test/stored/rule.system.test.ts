/** Whether this version keeps the deadline and the promises to owners that a released version has stored. */
import { expect, it, onTestFinished } from 'vitest';
import { ownJobs } from '../../src/core/installation/jobs.ts';
import { openTestBed } from '../support/engine.ts';
import { OPERATORS, openInstallation } from './installation.ts';
import { answerUntil, expectMailsOnce, HOUR_MS, load, releasesWith, unfinished } from './next-release.ts';
import { openRuleSite } from './rule-site.ts';

/** Continues a stored installation until the morning of 27 November. */
async function continueSample(release: string, part: string) {
  const testBed = await openTestBed();
  const before = await load(testBed, release, part);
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
  const timesOf = (what: string) => site.cloud.log.filter((event) => event.what === what).map(({ at }) => at);
  return { mails: installation.mails, timesOf };
}

const RUNNING = { subject: expect.stringMatching(/^Your server .* is running again$/) };

it.each(releasesWith('rule'))('restarts servers once, on the night that %s announced', async (release) => {
  const { mails, timesOf } = await continueSample(release, 'rule');

  const nightsOf = (what: string) => timesOf(what).map((at) => new Date(at).getUTCDate());
  expect(['booted', 'guest stopped', 'guest started'].map(nightsOf)).toEqual([
    [23, 25],
    [25, 25],
    [25, 25],
  ]);
  // The owners were told before the upgrade, and get no second notice.
  expect(mails).toMatchObject([RUNNING, RUNNING, { to: OPERATORS }]);
});

it.each(releasesWith('shutdown'))(
  'reboots the host and starts the servers that %s has shut down',
  async (release) => {
    const { mails, timesOf } = await continueSample(release, 'shutdown');

    const [stops, starts] = [timesOf('guest stopped'), timesOf('guest started')];
    expect([timesOf('booted').length, stops.length, starts.length]).toEqual([2, 2, 2]);
    expect(Math.max(...starts) - Math.min(...stops)).toBeLessThan(HOUR_MS / 2);
    expect(mails).toMatchObject([RUNNING, RUNNING, { to: OPERATORS }]);
  },
);
