/** A night in which no daemon was running when the scheduled jobs were due. */
import { expect, it } from 'vitest';
import { HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { openDaemonSite } from '../../../support/campaigns/daemon-site.ts';

it.each([
  ['before the campaign is due, and still defragments', 20, false],
  ['after the campaign is due, but no longer defragments', 33, true],
])('patches the first ring if the daemon returns %s', async (_, minutesAway, isTooLate) => {
  const nightly = { armed: true, window: 'nightly', options: { pollMs: 30_000 } };
  const site = await openDaemonSite({
    jobs: {
      'reboot-hypervisors': { ...nightly, schedule: '30 22 * * *' },
      'defragment-hypervisors': { ...nightly, schedule: '5 22 * * *', options: { iterations: 100 } },
    },
  });
  await site.skip(MINUTE_MS);
  await site.stayDown(minutesAway * MINUTE_MS);

  await site.skip(5 * HOUR_MS);
  // The daemon ends the reservation of a host that the first ring had no place for.
  await site.pass(10 * MINUTE_MS);

  const [defragmentation] = await site.engine.runs.list({ job: 'defragment-hypervisors' });
  const { report } = (await site.engine.runs.get(defragmentation!.id))!;
  expect(JSON.stringify(report).includes('too late to empty hypervisors')).toBe(isTooLate);
  expect([site.patched().length, site.disabled()]).toEqual([2, []]);
});
