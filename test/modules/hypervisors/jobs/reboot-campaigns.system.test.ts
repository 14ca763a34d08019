/** The mails about a campaign's deadline, over several simulated nights. */
import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { DEADLINES } from '../../../../src/modules/hypervisors/tables/deadlines.ts';
import { FIXED_KERNEL } from '../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../support/campaigns/patch-site.ts';
import { advisory, openTwoZones } from '../support/two-zones.ts';
import { openWatchedSite } from '../support/watched-site.ts';

const BY_KIM = { kind: 'cli', by: 'kim' } as const;
const OPTIONS = { install: 'needed', rings: [], limit: 1, pollMs: 60_000 };
const dueOnThursday = advisory('Sites MUST patch by 2026-11-26, 00:00 UTC.');

it("covers a scheduled campaign's deadline in its one morning mail, and says once that it is done", async () => {
  const site = await openTwoZones({ limit: 2, rings: [], by: 'EGI-SVG-2026-40' }, 0, dueOnThursday);

  await site.day();
  site.settings.options.limit = 4;
  await site.day();
  await site.day();

  expect(await site.mails()).toMatchObject([
    { subject: expect.stringContaining('will miss'), text: expect.stringContaining('options.limit: 4') },
    { subject: expect.stringContaining('Reboots due Thu 26 Nov are done') },
  ]);
});

/** Three hypervisors need a kernel, and a person has rebooted one of them with a deadline for Thursday. */
async function openSiteWithDeadline() {
  const site = await openWatchedSite(
    { top: { patchWithin: undefined }, job: { schedule: undefined }, options: { rings: [], limit: 1 } },
    smallFleet({ hypervisors: 3, each: 1 }),
  );
  site.offer(FIXED_KERNEL);
  await site.pass(10.5 * HOUR_MS);
  const run = (options: Record<string, Json>, acting = true) =>
    site.play('reboot-hypervisors', { ...OPTIONS, ...options }, { acting });
  await run({ by: '2027-01-14' });
  const subjects = () => site.operatorMails.map(({ subject }) => subject);
  return { ...site, run, subjects };
}

it('warns of a deadline at a site without a schedule, keeps no run open for it, and says once that it is done', async () => {
  const site = await openSiteWithDeadline();

  await site.passDays(4);
  expect(site.subjects().at(-1)).toContain('Reboots are overdue');
  expect(await site.engine.runs.list({ state: 'waiting' })).toEqual([]);

  await site.run({ limit: 2 });
  await site.passDays(1);
  const checks = await site.checks();
  site.offer('6.1.0-99-amd64');
  await site.run({}, false);
  await site.passDays(2);

  expect(site.subjects().filter((subject) => subject.includes('are done'))).toHaveLength(1);
  expect(site.subjects().at(-1)).toContain('are done');
  expect(await site.checks()).toHaveLength(checks.length);
});

it('withdraws a deadline by day and without a reboot, but not in a dry run', async () => {
  const site = await openSiteWithDeadline();
  await site.passDays(0.5);
  const [mails, checks] = [site.subjects(), await site.checks()];

  const runs = [await site.run({ by: 'none' }, false), await site.run({ by: 'none' })];
  await site.passDays(5);

  expect(runs.map(({ report }) => report?.headline)).toEqual([
    expect.stringContaining('would withdraw the deadline of Thu 14 Jan'),
    expect.stringContaining('has withdrawn the deadline of Thu 14 Jan'),
  ]);
  expect([site.subjects(), (await site.checks()).length]).toEqual([mails, checks.length]);
  expect(site.world.log.filter(({ what }) => what === 'booted')).toHaveLength(1);
});

it('counts a configured duration from the first run, and sets a withdrawn date from the configuration only once', async () => {
  const site = await openTwoZones({ limit: 1, rings: [], by: '9d' });
  const listDeadlines = async () => [...(await site.control.rows(DEADLINES)).values()];

  await site.day();
  await site.day();
  expect(await listDeadlines()).toMatchObject([{ at: Date.UTC(2026, 11, 3, 22, 30), due: { length: 5 } }]);

  site.settings.options.by = '2026-12-03T22:30';
  await site.goOn(
    await site.engine.create({
      job: 'reboot-hypervisors',
      options: { by: 'none' },
      trigger: BY_KIM,
      acting: true,
    }),
  );
  await site.day();
  expect(await listDeadlines()).toMatchObject([{ due: [] }]);
});

it('sets a deadline with watch-deadline, whose run ends at once', async () => {
  const site = await openTwoZones({ limit: 1, rings: [] });

  const { state } = await site.play('watch-deadline', { by: '1d', hosts: ['hv01', 'hv02', 'hv03'] });

  expect(state).toBe('succeeded');
  expect([...(await site.control.rows(DEADLINES)).values()]).toMatchObject([
    { due: ['hv01', 'hv02', 'hv03'] },
  ]);
  expect(await site.mails()).toMatchObject([{ subject: expect.stringContaining('Reboots will miss') }]);
});
