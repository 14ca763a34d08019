/** A fix is required on a Friday, and campaigns run from Monday to Thursday. The weekend must count as notice period. */

import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { PAUSE_SCHEDULE } from '../../../../../src/core/actions/schedules.ts';
import { mayNotifyAhead } from '../../../../../src/modules/hypervisors/outlook/deadlines/check-is-due.ts';
import type { Edit } from '../../../../support/campaigns/configured-site.ts';
import { CVE, FIXED_KERNEL, KERNEL_FIX } from '../../../../support/campaigns/fix-site.ts';
import { OPERATOR, smallFleet } from '../../../../support/campaigns/patch-site.ts';
import { KIM, openWatchedSite } from '../../support/watched-site.ts';

type Site = Awaited<ReturnType<typeof openWatchedSite>>;

/** It is noon on Friday 15 January. */
async function openWithNewFix(edit: Edit = {}, fleet = smallFleet({ hypervisors: 2, each: 1, gpus: [1] })) {
  const site = await openWatchedSite(edit, fleet);
  await site.passDays(3);
  await site.pass(DAY_MS);
  site.offer(FIXED_KERNEL);
  await site.edit({ top: { fixes: { [CVE]: { ...KERNEL_FIX, by: '2027-01-22' } } } });
  return site;
}

async function subjectsToOwners({ mails }: Site): Promise<string[]> {
  return (await mails()).filter(({ to }) => !to.includes(OPERATOR)).map(({ subject }) => subject);
}

function kernelsOf({ hosts }: Site): string[] {
  return [...new Set(hosts.map(({ boot }) => boot.kernel))];
}

it.for<[string, (site: Site) => Promise<unknown>]>([
  ['as soon as the fix is configured', async () => {}],
  ['although a dry run has already renewed the forecast', (site) => site.dryRun()],
])('announces a restart %s, and makes it in the first night', async ([, prepare]) => {
  await using site = await openWithNewFix();
  await prepare(site);

  await site.passDays(1 / 3);

  expect(await subjectsToOwners(site)).toEqual([expect.stringContaining('restarted on Mon 18 Jan')]);

  await site.passDays(3.5);

  // The first ring has two hypervisors, and the one with the announced restart is among them.
  const patched = site.hosts.filter(({ boot }) => boot.kernel === FIXED_KERNEL);
  expect(patched.map(({ name }) => name)).toEqual(['hv1', 'gpu1']);
  expect(await subjectsToOwners(site)).toEqual([expect.anything(), expect.stringContaining('running again')]);
  expect(await site.checks()).toHaveLength(1);

  await site.passDays(1);

  expect(kernelsOf(site)).toEqual([FIXED_KERNEL]);
});

it('begins the notice periods of customers and of drain policies too, but announces no live migration', async () => {
  const fleet = smallFleet({ hypervisors: 2, each: 1 });
  await using site = await openWithNewFix(
    {
      options: {
        customers: { to: ['all@customers.example'] },
        owners: { announceMoves: true },
        allow: { stop: true },
        classes: [{ class: 'batch', name: 'hv1-*', drain: 'stop' }],
      },
    },
    fleet,
  );
  await site.dryRun();

  await site.passDays(3);

  const texts = (await site.mails()).filter(({ to }) => !to.includes(OPERATOR)).map(({ text }) => text);
  expect(texts).toHaveLength(2);
  expect(texts.join()).toContain('hv1-s1');
  expect(texts.join()).not.toContain('hv2-s1');

  await site.passDays(1);

  expect(kernelsOf(site)).toEqual([FIXED_KERNEL]);
});

it.for<[string, (site: Site) => Promise<unknown>]>([
  ['the site is frozen', (site) => site.engine.control.setMode('freeze', KIM)],
  [
    'the schedule is paused',
    (site) => PAUSE_SCHEDULE.run({ job: 'reboot-hypervisors', until: '5d', why: 'demo' }, site.context()),
  ],
  ['the campaign is about to start', (site) => site.pass(3 * DAY_MS + 10 * HOUR_MS)],
  ['the campaign is not armed', (site) => site.edit({ job: { armed: false } })],
])('writes to no owner while %s', async ([, stop]) => {
  await using site = await openWithNewFix({ options: { customers: { to: ['all@customers.example'] } } });
  await stop(site);
  // A run that tried to write during a freeze would wait for ever.
  expect(mayNotifyAhead(await site.view())).toBe(false);

  expect(await site.play('watch-deadline', {})).toMatchObject({ state: 'succeeded' });

  expect(await subjectsToOwners(site)).toEqual([]);
  // Otherwise the daemon would check the whole fleet again each day, for notices that cannot leave.
  expect(mayNotifyAhead(await site.view())).toBe(false);
});
