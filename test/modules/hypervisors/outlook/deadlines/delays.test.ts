/** What operators do changes the forecast at once, and their commands name the deadline that they endanger. */
// @module-tag slow

import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { FREEZE } from '../../../../../src/core/actions/mode.ts';
import { PAUSE_SCHEDULE, UNPAUSE_SCHEDULE } from '../../../../../src/core/actions/schedules.ts';
import {
  CLAIM_HYPERVISOR,
  UNCLAIM_HYPERVISOR,
} from '../../../../../src/modules/hypervisors/actions/claims.ts';
import { parseSite } from '../../../../../src/modules/hypervisors/options/site.ts';
import { NEEDS_SOMEBODY } from '../../../../../src/modules/hypervisors/outlook/forecast/patch-estimate.ts';
import { FIXED_KERNEL } from '../../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../../support/campaigns/patch-site.ts';
import { fleetFile } from '../../../../support/fleet-file.ts';
import { KIM, NIGHTLY, openWatchedSite } from '../../support/watched-site.ts';

const job = 'reboot-hypervisors';
type Site = Awaited<ReturnType<typeof openWatchedSite>>;

/** A dry run has found that hv1 and hv2 are due on Monday 25 January. */
async function openDueSite(...settings: Parameters<typeof openWatchedSite>) {
  const site = await openWatchedSite(...settings);
  site.offer(FIXED_KERNEL);
  await site.dryRun();
  return site;
}

async function pause(site: Site, until?: string) {
  const paused = await PAUSE_SCHEDULE.run({ job, until, why: 'holiday' }, site.context());
  return PAUSE_SCHEDULE.warn?.(paused, site.context());
}

async function claim(site: Site, until: string) {
  const claimed = await CLAIM_HYPERVISOR.run(
    { hypervisor: 'hv1', until, reason: 'disk swap' },
    site.context(),
  );
  return CLAIM_HYPERVISOR.warn?.(claimed, site.context());
}

it.for<{ what: string; cure: string; act: (site: Site) => Promise<string | undefined> }>([
  { what: 'a pause beyond it', cure: `nightshift unpause ${job}`, act: (site) => pause(site, '30d') },
  { what: 'a pause without an end', cure: `nightshift unpause ${job}`, act: (site) => pause(site) },
  {
    what: 'a pause until after its last run',
    cure: `nightshift unpause ${job}`,
    act: (site) => pause(site, '2027-01-22 12:00'),
  },
  { what: 'a claim beyond it', cure: 'nightshift unclaim hv1', act: (site) => claim(site, '30d') },
  {
    what: 'a freeze',
    cure: 'nightshift thaw',
    act: async (site) => FREEZE.warn?.(await FREEZE.run({ why: KIM.why }, site.context()), site.context()),
  },
])('stops promising a deadline after $what, and names the cure', { tags: 'quick' }, async ({ act, cure }) => {
  await using site = await openDueSite();
  expect((await site.view()).forecast?.onTime).toBe(true);

  expect(await act(site)).toContain('The first deadline is Mon 25 Jan');

  expect((await site.view()).forecast?.onTime).toBe(false);
  expect((await site.status()).commands).toEqual([cure]);
  // A new forecast changes nothing about that.
  await site.dryRun();
  expect((await site.status()).commands).toEqual([cure]);
});

it('says what a claim costs whose room another hypervisor needs, and names it in the warning for that one', async () => {
  const fleet = fleetFile({ hypervisors: { hv1: {}, hv2: {} }, servers: { db: { hypervisor: 'hv2' } } });
  await using site = await openDueSite({}, fleet);

  expect(await claim(site, '30d')).toContain('the servers of hv2 fit nowhere else');
  await site.dryRun();

  expect((await site.view()).dueMachines).toMatchObject([
    { name: 'hv1' },
    { name: 'hv2', delay: { kind: 'claim', key: 'hv1', hasRoom: true } },
  ]);
  expect((await site.status()).commands).toEqual(['nightshift unclaim hv1']);
  const listObstacles = async () => (await site.view()).hypervisors[1]!.obstacles.map(({ code }) => code);
  expect(await listObstacles()).toContain('room-claimed');

  await UNCLAIM_HYPERVISOR.run({ hypervisor: 'hv1', why: 'done' }, site.context());

  expect(await listObstacles()).not.toContain('room-claimed');
});

it('drops the dates after a pause that may be harmless, until the daemon has renewed them', {
  tags: 'quick',
}, async () => {
  await using site = await openDueSite();

  expect(await pause(site, '3d')).toContain(`nightshift run ${job}`);
  expect((await site.view()).forecast).toMatchObject({ onTime: null, finishAt: null });

  await site.passDays(0.5);

  expect((await site.view()).forecast).toMatchObject({
    onTime: true,
    finishAt: expect.stringMatching(/^2027-01-14/),
  });
  expect(await site.checks()).toMatchObject([{ state: 'succeeded' }]);
  expect(site.operatorMails).toEqual([]);

  await UNPAUSE_SCHEDULE.run({ job, why: '' }, site.context());
  expect((await site.view()).forecast?.finishAt).toBeNull();
});

it('keeps the dates if a pause and a claim end before the next run', async () => {
  await using site = await openDueSite();

  expect([await pause(site, '2h'), await claim(site, '2h')]).toEqual([
    undefined,
    expect.not.stringContaining('deadline'),
  ]);

  expect((await site.view()).forecast?.onTime).toBe(true);
});

it('sees without a new forecast that the window allows no run before the deadline', async () => {
  await using site = await openDueSite();

  await site.edit({ top: { windows: { nightly: { ...NIGHTLY, except: ['2027-01-11..2027-01-31'] } } } });

  const next = Date.parse('2027-02-01T22:30Z');
  expect((await site.view()).dueMachines).toMatchObject([
    { delay: { kind: 'no-run', next } },
    { estimate: NEEDS_SOMEBODY },
  ]);
});

it('drops the dates when a scheduled run has not taken place', { tags: 'quick' }, async () => {
  await using site = await openDueSite({ options: { limit: 1 } });

  // Only the world's clock advances, as if no daemon were running.
  site.world.advance(site.world.now + 20 * HOUR_MS);

  expect((await site.view()).forecast).toMatchObject({ onTime: null, undated: ['hv1', 'hv2'] });
});

it.for([
  ['in the first two hours of a pause', {}, 0.05],
  ['at a site whose campaigns are not armed', { armed: false }, 0.3],
] as const)('starts no check %s', async ([, settings, days]) => {
  await using site = await openDueSite({ job: settings });
  await pause(site);

  await site.passDays(days);

  expect(await site.checks()).toEqual([]);
});

it('does not call the night before last "last night" on the morning after an idle night', async () => {
  await using site = await openDueSite();
  await site.passDays(1);
  expect((await site.status()).lines['Last night']).toContain('rebooted 2 hypervisors');

  await site.passDays(20 / 24);

  expect((await site.status()).lines['Last night']).toBeUndefined();
});

it('shows which hypervisors the next campaign takes, and which servers it restarts', async () => {
  await using site = await openDueSite(
    { options: { limit: 2 } },
    smallFleet({ hypervisors: 2, each: 1, gpus: [2] }),
  );
  expect((await site.status()).lines.Tonight).toMatch(
    /Mon 11 Jan 2027 22:30 UTC, Nightshift should reboot hv\d and hv\d\.$/,
  );

  await site.passDays(1);
  expect((await site.view()).tonight).toMatchObject({ kind: 'run', hypervisors: [] });
  expect((await site.status()).lines['Last night']).toContain('rebooted 2 hypervisors');

  await site.passDays(1);
  expect((await site.view()).tonight).toMatchObject({
    start: Date.parse('2027-01-13T22:30Z'),
    hypervisors: [{ name: 'gpu1', restarts: ['gpu1-s1', 'gpu1-s2'] }],
  });
});

it.for([
  ['an exception in the window', { except: ['2027-12-24'] }, {}],
  ['the time zone of the job', {}, { timezone: 'Asia/Tokyo' }],
  ['a further schedule', {}, { schedules: { weekend: { schedule: '0 23 * * sat' } } }],
] as const)('counts %s among the inputs of the forecast', ([, window, settings]) => {
  const fingerprintOf = (moreOfWindow: object, moreOfJob: object) =>
    parseSite(
      {
        windows: { nightly: { ...NIGHTLY, ...moreOfWindow } },
        jobs: { [job]: { window: 'nightly', schedule: '30 22 * * *', ...moreOfJob } },
      },
      'UTC',
    ).fingerprints!.forecast;

  expect(fingerprintOf(window, settings)).not.toBe(fingerprintOf({}, {}));
});
