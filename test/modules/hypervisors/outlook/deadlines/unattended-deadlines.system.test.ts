/** Weeks in which no campaign can act. Operators must hear of the deadline before it passes, with the cure. */

import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { PAUSE_SCHEDULE } from '../../../../../src/core/actions/schedules.ts';
import { NO_FORECAST } from '../../../../../src/modules/hypervisors/outlook/forecast/patch-estimate.ts';
import { cordon, uncordon } from '../../../../../src/simulation/cloud/cordon.ts';
import { FIXED_KERNEL, NEWER_KERNEL } from '../../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../../support/campaigns/patch-site.ts';
import { KIM, openWatchedSite } from '../../support/watched-site.ts';

/** After Monday's campaign, only gpu1 is left. Its restart is announced, and it is due on Monday 25 January. */
async function openWithAnnouncedRestart() {
  const site = await openWatchedSite({}, smallFleet({ hypervisors: 2, each: 1, gpus: [1] }));
  site.offer(FIXED_KERNEL);
  await site.passDays(1);
  expect((await site.view()).rule?.dueMachines).toMatchObject([
    { name: 'gpu1', estimate: { kind: 'dated' } },
  ]);
  expect(site.operatorMails).toHaveLength(1);
  return site;
}

it('warns during a freeze, starts the clocks of new updates, and finishes after the thaw', async () => {
  await using site = await openWithAnnouncedRestart();
  await site.engine.control.setMode('freeze', KIM);

  await site.passDays(7);
  site.offer(NEWER_KERNEL);
  await site.passDays(8);

  const warnings = site.operatorMails.filter(({ text }) => text.includes('nightshift thaw'));
  expect(warnings.map(({ day, subject }) => [day, subject])).toEqual([
    [12, expect.stringContaining('will miss the Mon 25 Jan deadline')],
    [20, expect.stringContaining('will miss Mon 25 Jan and Wed 3 Feb')],
    [26, expect.stringMatching(/overdue, and will miss Wed 3 Feb/)],
  ]);
  expect(site.world.named('gpu1').boot.kernel).not.toBe(FIXED_KERNEL);

  await site.engine.control.setMode('', KIM);
  await site.passDays(7);

  expect(site.hosts.map(({ boot }) => boot.kernel)).toEqual([NEWER_KERNEL, NEWER_KERNEL, NEWER_KERNEL]);
  expect((await site.status()).commands).toEqual([]);
});

it('keeps checking a frozen site that has no deadline', async () => {
  await using site = await openWatchedSite({ top: { patchWithin: undefined } });
  await site.passDays(1);
  await site.engine.control.setMode('freeze', KIM);

  site.offer(FIXED_KERNEL);
  await site.passDays(2);

  expect((await site.view()).hypervisors).toMatchObject([{ patched: false }, { patched: false }]);
});

type Site = Awaited<ReturnType<typeof openWatchedSite>>;

it.for<[string, (site: Site) => Promise<void>]>([
  [
    'a pause',
    async (site) => {
      await PAUSE_SCHEDULE.run({ job: 'reboot-hypervisors', until: '8h', why: 'demo' }, site.context());
      await site.pass(8 * HOUR_MS);
    },
  ],
  [
    'an outage of Nova',
    async ({ faults, pass }) => {
      faults.api.push({ service: 'compute', answer: 503 });
      await pass(8 * HOUR_MS);
      faults.api.length = 0;
    },
  ],
])(
  "makes up once for the week's last check, after %s that has ended by the morning",
  async ([, loseNight]) => {
    await using site = await openWatchedSite();
    const untilThursdayEvening = 3 + 9 / 24;
    await site.passDays(untilThursdayEvening);
    site.offer(FIXED_KERNEL);

    await loseNight(site);
    await site.passDays(3);

    expect((await site.view()).hypervisors).toMatchObject([{ patched: false }, { patched: false }]);
    expect(await site.checks()).toMatchObject([{ id: 'watch-deadline~20270115' }]);
  },
);

it('checks once a week between monthly campaigns, so that no hypervisor becomes unknown', async () => {
  await using site = await openWatchedSite({ job: { schedule: '30 22 11 * *' } });

  await site.passDays(17);

  expect((await site.view()).hypervisors).toMatchObject([{ patched: true }, { patched: true }]);
  expect(await site.checks()).toHaveLength(2);
  expect(site.operatorMails).toEqual([]);
});

it('notices between two campaigns that an unpatched hypervisor has been enabled', async () => {
  await using site = await openWatchedSite({}, smallFleet({ hypervisors: 2, each: 0 }));
  const host = site.hosts[0]!;
  cordon(site.world, host, 'disk');
  site.offer(FIXED_KERNEL);
  await site.passDays(4);
  expect((await site.view()).rule?.machines).toMatchObject([
    { state: 'out-of-service' },
    { state: 'up-to-date' },
  ]);

  uncordon(site.world, host);
  await site.passDays(1);

  expect((await site.view()).rule?.machines).toMatchObject([{ state: 'due' }, { state: 'up-to-date' }]);
});

it('names the deadline and the error while Keystone refuses the credential', async () => {
  await using site = await openWithAnnouncedRestart();
  site.faults.api.push({ service: 'identity', answer: 401 }, { service: 'compute', answer: 401 });

  await site.passDays(3);

  const [warning, ...more] = site.operatorMails.slice(1);
  expect(more).toEqual([]);
  expect(warning).toMatchObject({ day: 14, subject: expect.stringContaining('Mon 25 Jan deadline') });
  expect(warning?.text).toMatch(/401[^]*nightshift show reboot-hypervisors/);
  expect((await site.status()).lines.Restarts).toContain('is postponed');

  site.faults.api.length = 0;
  await site.passDays(7);

  expect((await site.view()).rule?.dueMachines).toEqual([]);
});

it('warns once that a pause outlasts the deadline', async () => {
  await using site = await openWithAnnouncedRestart();
  await PAUSE_SCHEDULE.run({ job: 'reboot-hypervisors', until: '30d', why: 'holiday' }, site.context());

  await site.passDays(3);

  expect(site.operatorMails.slice(1)).toMatchObject([
    { day: 12, text: expect.stringContaining('nightshift unpause reboot-hypervisors') },
  ]);
});

it('renews the forecast after each of two changes on one day', async () => {
  await using site = await openWithAnnouncedRestart();

  for (const limit of [5, 6]) {
    await site.edit({ options: { limit } });
    expect((await site.view()).rule?.dueMachines).toMatchObject([{ estimate: NO_FORECAST }]);
    await site.passDays(0.1);
    expect((await site.view()).rule?.dueMachines).toMatchObject([{ estimate: { kind: 'dated' } }]);
  }

  await site.passDays(0.1);
  expect(await site.checks()).toHaveLength(2);
});

it('never checks a healthy site outside its campaigns', async () => {
  await using site = await openWithAnnouncedRestart();

  await site.passDays(7);

  expect(await site.checks()).toEqual([]);
  expect((await site.view()).rule?.dueMachines).toEqual([]);
});

it('names the hypervisors that a campaign leaves on the old kernel', async () => {
  await using site = await openWatchedSite();
  const host = site.world.named('hv1');
  host.kernels = [...host.kernels, FIXED_KERNEL];

  await site.passDays(1);

  expect(site.operatorMails).toMatchObject([
    { text: expect.stringContaining('hv2 is still running 6.1.0-50-amd64') },
  ]);
});
