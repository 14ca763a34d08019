/** The view of the fleet follows the present configuration and the latest observations. */
// @module-tag slow

import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { toIso } from '../../../../../src/common/time/instant.ts';
import type { Json } from '../../../../../src/core/engine/job.ts';
import { moduleMetrics } from '../../../../../src/core/http/module-metrics.ts';
import { readView } from '../../../../../src/modules/hypervisors/actions/read-view.ts';
import { parseSite } from '../../../../../src/modules/hypervisors/options/site.ts';
import { fixEvidence } from '../../../../../src/modules/hypervisors/outlook/required-fixes/evidence-files.ts';
import { countPatched } from '../../../../../src/modules/hypervisors/outlook/required-fixes/fix-report.ts';
import { CLAIMS } from '../../../../../src/modules/hypervisors/tables/claims.ts';
import { PLAN_OBSTACLES } from '../../../../../src/modules/hypervisors/tables/plan-obstacles.ts';
import { REBOOTS } from '../../../../../src/modules/hypervisors/tables/reboots.ts';
import { OWNER_REPLIES } from '../../../../../src/modules/openstack/owners/tables.ts';
import { cordon } from '../../../../../src/simulation/cloud/cordon.ts';
import { type Edit, openConfiguredSite } from '../../../../support/campaigns/configured-site.ts';
import { CVE, FIXED_KERNEL, OLD_KERNEL } from '../../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../../support/campaigns/patch-site.ts';

const requiring = (kernel: string): Edit => ({
  top: { fixes: { [CVE]: { by: '2027-01-18', fixedIn: { 'debian 12': { kernel } } } } },
});

/** hv1 needs a reboot, and a dry run has seen that. */
async function openWithNewKernel({ locked = false } = {}) {
  const site = await openConfiguredSite({});
  const host = site.world.named('hv1');
  Object.assign(host, { kernels: [...host.kernels, FIXED_KERNEL] });
  for (const server of Object.values(site.world.state.servers)) Object.assign(server, { locked });
  await site.dryRun();
  return site;
}

it('stops calling a host protected as soon as its advisory is corrected', async () => {
  await using site = await openConfiguredSite(requiring('6.1.119-1'));
  await site.dryRun();
  expect((await site.view()).fixes[0]?.unpatched).toEqual([]);

  await site.edit(requiring('6.1.177-1'));

  expect((await site.view()).fixes[0]?.unpatched.map(({ state }) => state)).toEqual([
    'unknown',
    'unknown',
    'unknown',
  ]);
});

it('keeps a fix open while a controller is not known to be patched', async () => {
  await using site = await openConfiguredSite(requiring('6.1.119-1'));
  await site.dryRun();
  const { config, now } = site.context();
  const roll = { options: { clusters: { db: { members: ['ctl1', 'hv1'] } } } };

  const withRoll = { ...config, jobs: { ...config.jobs, 'roll-services': roll } };
  const { fixes } = await readView(site.engine, { config: withRoll, now });
  const metrics = await moduleMetrics(site.engine, now, withRoll);

  expect(fixes[0]?.unpatched).toMatchObject([{ name: 'ctl1', isController: true }]);
  expect(countPatched(fixes[0]!)).toBe('3 of 4 machines are patched');
  expect(fixEvidence(fixes[0]!)).toMatchObject({
    met: false,
    hypervisors: { length: 3 },
    controllers: { length: 1 },
  });
  expect(metrics).toContain(`fix_hypervisors{fix="${CVE}",state="unknown"} 0`);
  expect(metrics).toContain(`fix_controllers{fix="${CVE}",state="unknown"} 1`);
});

it.each<[Edit['options'], string]>([
  [{ allow: { locked: true } }, '1 would be rebooted'],
  [{ kernels: ['6.9*'] }, 'need-unclear'],
])(
  'shows the verdicts of a trial with %j only in its own report',
  { tags: 'quick' },
  async (trial, verdict) => {
    await using site = await openWithNewKernel({ locked: true });

    const { report } = await site.dryRun(trial);

    expect(JSON.stringify(report)).toContain(verdict);
    expect((await site.view()).hypervisors[0]?.obstacles).toMatchObject([{ code: 'locked' }]);
  },
);

it('marks an obstacle as outdated from an edit of the rules until the next plan', {
  tags: 'quick',
}, async () => {
  await using site = await openWithNewKernel({ locked: true });
  const marks = async () => (await site.view()).hypervisors[0]?.obstacles.map(({ isOutdated }) => isOutdated);
  expect(await marks()).toEqual([undefined]);

  await site.edit({ options: { allow: { locked: true } } });
  expect(await marks()).toEqual([true]);

  await site.dryRun();
  expect(await marks()).toEqual([]);
});

it('promises no date after the schedule has changed, and counts a single reboot at once', async () => {
  await using site = await openWithNewKernel();
  expect((await site.view()).forecast).toMatchObject({
    remaining: 1,
    finishAt: expect.stringMatching(/^2027-01-11T22/),
  });

  await site.edit({ job: { schedule: '30 22 * * fri' } });
  expect((await site.view()).forecast).toMatchObject({
    remaining: 1,
    finishAt: null,
    sections: [{ key: 'outdated' }],
  });

  await site.play('reboot-hypervisor', { hypervisor: 'hv1' });
  expect((await site.view()).forecast).toMatchObject({ remaining: 0, daysLeft: 0 });
});

it.each([
  undefined,
  { fixes: { [CVE]: { by: 'soon' } } },
  { jobs: { 'reboot-hypervisors': { options: { limit: 0 } } } },
])('treats the faulty configuration %j as unknown', (config) => {
  expect(parseSite(config, 'UTC')).toMatchObject({ fixes: {}, fingerprints: undefined });
});

it('reminds operators of a host that cannot get its updates, although it needs no reboot', async () => {
  await using site = await openConfiguredSite({ options: { install: 'needed' } });
  site.world.named('hv1').packages = { mirror: { kernel: FIXED_KERNEL }, held: ['kernel'] };

  const { report } = await site.night();
  await site.night();
  await site.pass(5 * DAY_MS);
  await site.night();

  expect(report?.headline).toBe('No hypervisor could be patched by a reboot alone. 1 cannot be updated.');
  expect((await site.view()).hypervisors[0]?.obstacles).toMatchObject([
    { code: 'kernel-held', who: 'operator' },
  ]);
  expect((await site.mails()).map(({ subject }) => subject.includes('Reminder'))).toEqual([false, true]);
});

it('keeps showing a held kernel once somebody has disabled and emptied its host', async () => {
  const fleet = smallFleet({ hypervisors: 1, each: 0 });
  await using site = await openConfiguredSite({ options: { install: 'needed' } }, fleet);
  const hv1 = site.world.named('hv1');
  hv1.packages = { mirror: { kernel: FIXED_KERNEL }, held: ['kernel'] };
  cordon(site.world, hv1, 'Masakari detected host failed.');

  await site.dryRun();

  expect((await site.view()).hypervisors[0]).toMatchObject({
    state: 'disabled',
    obstacles: [{ code: 'kernel-held', who: 'operator' }],
  });
});

it('still knows the kernel of a host whose next kernel is forbidden', async () => {
  await using site = await openWithNewKernel();
  await site.edit({ options: { kernels: ['6.9*'] } });

  await site.dryRun();

  expect((await site.view()).hypervisors[0]).toMatchObject({ label: 'blocked', kernel: OLD_KERNEL });
});

it('leaves a server that a rule of the site protects to an operator', async () => {
  await using site = await openWithNewKernel();
  await site.edit({ options: { classes: [{ class: 'all', name: '*', drain: 'never' }] } });

  await site.dryRun();

  expect((await site.view()).hypervisors[0]?.obstacles).toMatchObject([
    { code: 'policy-never', who: 'operator' },
  ]);
});

it('promises nothing for a fix that no mirror has, and names the earliest deadline in the subject', async () => {
  await using site = await openWithNewKernel({ locked: true });
  await site.edit({ top: { ...requiring('6.1.999-1').top, patchWithin: '14d' }, options: { maxWaiting: 0 } });

  const { report } = await site.dryRun();
  await site.night();

  expect(report?.lines?.join()).toMatch(
    /18 Jan 2027 23:59 UTC will be missed for [^.]+ unless somebody acts/,
  );
  expect(JSON.stringify([report, (await site.view()).forecast])).not.toContain(' early');
  expect((await site.mails())[0]?.subject).toContain(`${CVE} will miss`);
});

it.each([
  ['2027-01-11T11:00:00.000Z', 'restart-planned', 1],
  ['2027-01-11T13:00:00.000Z', 'new-reply', 0],
])(
  'promises a restart and a date only if a reply at %s is older than the plan',
  async (at, code, promises) => {
    await using site = await openWithNewKernel();
    const { observed, now } = await site.view();
    const server = { id: 's1', name: 'gpu-a' };
    const reasons = [
      { code: 'restart-planned', facts: { from: '2027-01-14T22:00:00.000Z', servers: [server] } },
    ];
    const plan = { ...observed.get('hv1')?.seen.answer, at: toIso(now), reasons };
    const rows: [table: string, key: string, value: Json][] = [
      [PLAN_OBSTACLES.name, 'hv1', plan],
      [OWNER_REPLIES.name, 'r', { topic: 'reboot', server, at }],
    ];
    for (const [table, key, value] of rows)
      await site.engine.control.setRow({ table, key, value }, { by: 'kim', why: 'a test' });

    const { hypervisors, restarts, forecast } = await site.view();

    expect(hypervisors[0]?.obstacles).toMatchObject([{ code }]);
    expect([restarts.length, Number(forecast?.finishAt !== null)]).toEqual([promises, promises]);
  },
);

it('gives no date from a forecast that is older than a reply, also after a newer plan', async () => {
  await using site = await openWithNewKernel();
  const { observed, now } = await site.view();
  const server = { id: 's1', name: 'gpu-a' };
  const reasons = [
    { code: 'restart-planned', facts: { from: '2027-01-14T22:00:00.000Z', servers: [server] } },
  ];
  const rows: [table: string, key: string, value: Json][] = [
    [OWNER_REPLIES.name, 'r', { topic: 'reboot', server, at: toIso(now + 1000) }],
    [PLAN_OBSTACLES.name, 'hv1', { ...observed.get('hv1')?.seen.answer, at: toIso(now + 2000), reasons }],
  ];
  for (const [table, key, value] of rows)
    await site.engine.control.setRow({ table, key, value }, { by: 'kim', why: 'a test' });

  expect(await site.view()).toMatchObject({
    restarts: [{ hypervisor: 'hv1', from: '2027-01-14T22:00:00.000Z' }],
    tonight: { hypervisors: [], undated: ['hv1'] },
    isForecastOutdated: true,
  });
});

it('counts the age of a claim from its own start', async () => {
  await using site = await openWithNewKernel();
  const since = site.world.now + 2 * DAY_MS;
  await site.pass(3 * DAY_MS);
  const value = { by: 'kim', reason: 'a benchmark', since, until: since + 9 * DAY_MS };
  await site.engine.control.setRow({ table: CLAIMS, key: 'hv1', value }, { by: 'kim', why: 'a test' });

  expect((await site.view()).hypervisors.find(({ name }) => name === 'hv1')?.obstacles).toMatchObject([
    { code: 'claimed', since },
  ]);
});

it('promises no restart once the hypervisor has been rebooted later in the night of its plan', async () => {
  await using site = await openWithNewKernel();
  const { observed, now } = await site.view();
  const at = toIso(now);
  const reasons = [{ code: 'restart-planned', facts: { from: at, servers: [{ id: 's1', name: 'gpu-a' }] } }];
  const countRestartsWith = async (table: string, value: Json) => {
    await site.engine.control.setRow({ table, key: 'hv1', value }, { by: 'kim', why: 'a test' });
    return (await site.view()).restarts.length;
  };

  expect(
    await countRestartsWith(PLAN_OBSTACLES.name, { ...observed.get('hv1')?.seen.answer, at, reasons }),
  ).toBe(1);
  expect(await countRestartsWith(REBOOTS.name, { at, verdict: 'done', why: '', run: 'r' })).toBe(0);
});
