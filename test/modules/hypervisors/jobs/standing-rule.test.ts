/** A site that states only `patchWithin`: its deadlines, mails, advice and evidence. */
// @module-tag slow
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../src/core/actions/explain.ts';
import { SHOW_STATUS } from '../../../../src/core/actions/status.ts';
import { moduleMetrics } from '../../../../src/core/http/module-metrics.ts';
import { rebootReason } from '../../../../src/modules/hypervisors/tables/disable-reason.ts';
import { type Edit, openConfiguredSite } from '../../../support/campaigns/configured-site.ts';
import { FIXED_KERNEL } from '../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../support/campaigns/patch-site.ts';
import { readWholeEvidence } from '../../../support/whole-evidence.ts';

async function openWithUpdate(edit: Edit, hypervisors = 2) {
  const site = await openConfiguredSite(edit, smallFleet({ hypervisors, each: 0 }));
  for (const host of site.hosts) host.packages = { mirror: { kernel: FIXED_KERNEL } };
  return {
    ...site,
    subjects: async () => (await site.mails()).map(({ subject }) => subject.replace('[nightshift] ', '')),
  };
}

it('patches in time, mails only on the mornings after work, and keeps the evidence', async () => {
  await using site = await openWithUpdate({
    top: { patchWithin: '7d' },
    options: { install: 'needed', limit: 1 },
  });
  await site.dryRun();
  expect((await SHOW_STATUS.run({}, site.context())).facts[0]).toEqual({
    label: 'Patching',
    text: '0 of 2 hypervisors are patched. Both should be done by Tue 12 Jan, in time for the deadline of Mon 18 Jan.',
  });

  for (let night = 0; night < 3; night += 1) await site.night();
  await site.edit({ top: { patchWithin: '1d' } });
  await site.pass(25 * DAY_MS);

  expect(await site.subjects()).toEqual([
    '1 hypervisor patched, nothing to do (night of 11 January)',
    '1 hypervisor patched, nothing to do (night of 12 January)',
  ]);
  const rowsOf = async (from: string, to: string) =>
    (await readWholeEvidence(site.engine.control, await site.view(), { from, to })).updates;
  const row = {
    state: 'on-time',
    package: 'kernel',
    version: '6.1.177-1',
    due: expect.stringMatching(/^2027-01-18/),
  };
  expect(await rowsOf('2026-12-01', '2027-01-31')).toMatchObject([row, row]);
  expect(await rowsOf('2027-01-12', '2027-01-12')).toMatchObject([
    { runningSince: expect.stringMatching(/^2027-01-12/) },
  ]);
  expect(await rowsOf('2027-01-01', '2027-01-10')).toEqual([]);
});

it.each([
  [
    { install: 'needed' },
    '2 hypervisors need a reboot. 2 would be rebooted in this run. The reboots would take 1 night, no live migrations and no restarts of servers.',
    '0 of 2 hypervisors are patched. Both should be done by Mon 11 Jan, in time for the deadline of Mon 18 Jan.',
  ],
  [
    {},
    'No hypervisor can be patched by a reboot alone.',
    '0 of 2 hypervisors are patched and 2 are due. The deadline of Mon 18 Jan will be missed for hv1 and hv2 unless somebody acts. Nightshift installs no updates until you add `install: needed` to the options of reboot-hypervisors.',
  ],
])(
  'leads the first dry run with its cost and the state of the rule (%j)',
  async (options, headline, progress) => {
    await using site = await openWithUpdate({ top: { patchWithin: '7d' }, options });

    const { report } = await site.dryRun();

    expect(report?.headline).toBe(headline);
    expect(report?.sections?.[0]?.text).toBe(progress);
  },
);

it('says the same as status about a hypervisor that a run of another installation has disabled', async () => {
  await using site = await openWithUpdate({ top: { patchWithin: '7d' }, options: { install: 'needed' } }, 1);
  const disabledReason = rebootReason('reboot-hypervisor~elsewhere');
  Object.assign(site.world.named('hv1'), { disabled: true, disabledReason });

  const { report } = await site.dryRun();

  const { facts } = await SHOW_STATUS.run({}, site.context());
  expect(facts[0]?.text).toContain('will be missed for hv1 unless somebody acts');
  expect(report?.sections?.[0]?.text).toContain(facts[0]?.text);
  expect(report?.headline).toMatch(/^hv1 cannot be patched until somebody acts/);
});

it('does not call a hypervisor skipped whose servers have a date for their restart', async () => {
  const options = { install: 'needed', owners: { otherwise: 'restart' } };
  const fleet = smallFleet({ hypervisors: 0, gpus: [1] });
  await using site = await openConfiguredSite({ top: { patchWithin: '7d' }, options }, fleet);
  site.hosts[0]!.packages = { mirror: { kernel: FIXED_KERNEL } };
  await site.night();

  const { name, label, obstacles } = (await site.view()).hypervisors[0]!;
  const why = await explainSubject(site.engine, name, site.context());

  expect({ label, obstacles }).toMatchObject({ label: 'skipped', obstacles: [{ code: 'restart-planned' }] });
  expect(why?.present?.[0]).toMatch(new RegExp(`^${name} should get kernel 6.1.0-51 on .*night`));
});

it('says nothing about the rule in a dry run that tries other options', async () => {
  await using site = await openWithUpdate({ top: { patchWithin: '7d' } });

  const { report } = await site.dryRun({ install: 'needed' });

  expect(report?.headline).toMatch(/^2 hypervisors need a reboot\. .* The reboots would take /);
  expect(report?.sections?.map(({ key }) => key)).not.toContain('rule');
});

it('reports an update that nothing installs once, again when it is overdue, and then weekly', async () => {
  await using site = await openWithUpdate({ top: { patchWithin: '60h' } }, 1);

  for (let night = 0; night < 12; night += 1) await site.night();

  expect(await site.subjects()).toEqual([
    'Security updates will miss the Thu 14 Jan deadline',
    'Security updates are overdue on hv1',
    'Security updates are overdue on hv1',
  ]);
  const { now, config } = site.context();
  expect(await moduleMetrics(site.engine, now, config)).toContain(
    'nightshift_patch_machines{state="overdue"} 1',
  );
  expect((await SHOW_STATUS.run({}, site.context())).needs).toMatchObject([
    { command: 'nightshift why patching' },
  ]);
  expect((await explainSubject(site.engine, 'patching', site.context()))?.present?.join(' ')).toContain(
    'Install it',
  );
});

it.each([
  [{ install: 'needed' }, true],
  [{}, false],
])(
  'plans a restart only if the reboot brings the update that is due (%j: %s)',
  { tags: 'quick' },
  async (install, isPlanned) => {
    const options = { ...install, owners: { otherwise: 'restart' } };
    const fleet = smallFleet({ hypervisors: 0, gpus: [1] });
    await using site = await openConfiguredSite({ top: { patchWithin: '7d' }, options }, fleet);
    site.hosts[0]!.packages = { mirror: { kernel: FIXED_KERNEL } };

    const { report } = await site.dryRun({ firmwareProbe: 'false' });

    expect(report?.headline).toContain('1 hypervisor needs a reboot');
    expect(report?.lines?.join(' ').includes('restarted in place')).toBe(isPlanned);
  },
);

it('has the settings that meet the deadline in the dry run and in the first mail', async () => {
  await using site = await openWithUpdate(
    {
      top: { patchWithin: '5d' },
      job: { schedule: '30 22 * * mon' },
      options: { install: 'needed', limit: 1, rings: [] },
    },
    3,
  );

  const { report } = await site.dryRun();
  await site.night();

  expect(report?.lines?.join()).toContain('jobs.reboot-hypervisors.options.limit: 3');
  expect((await site.mails())[0]?.text).toContain('jobs.reboot-hypervisors.schedule: "30 22 * * *"');
  await site.edit({ job: { schedule: '30 22 * * *' } });
  await site.dryRun();
  expect((await site.view()).forecast?.onTime).toBe(true);
});

it('says in a dry run that its forecast depends on the end of a freeze, and does not store that', async () => {
  await using site = await openWithUpdate({ options: { install: 'needed' } });
  await site.engine.control.setMode('freeze', { by: 'kim', why: 'an incident' });

  const { report } = await site.dryRun();
  await site.engine.control.setMode('', { by: 'kim', why: 'it is over' });

  expect(report?.lines?.join(' ').replaceAll(/\s+/g, ' ')).toMatch(
    /frozen since .* by kim: an incident\. The following forecast holds only if .* 2 hypervisors should be done by/,
  );
  expect(JSON.stringify((await site.view()).forecast)).not.toMatch(/frozen|freeze/);
  expect((await site.dryRun()).report?.lines?.join()).not.toContain('holds only if');
});

it('says in a dry run by day how many hypervisors fit into the window', async () => {
  const windows = { short: { open: '22:00', startBy: '22:45', backBy: '23:59' } };
  await using site = await openWithUpdate(
    { top: { windows }, job: { window: 'short' }, options: { install: 'needed', rings: [] } },
    3,
  );

  const { report } = await site.dryRun();

  expect(report?.headline).toMatch(
    /2 would be rebooted in this run,? and 1 would probably not fit into the window/,
  );
  expect(report?.lines?.join()).toContain('3 hypervisors should be done by Tue 12 Jan');
});

it.each([
  ['a minute', 'hv2', MINUTE_MS],
  ['two hours', 'hv1', 2 * HOUR_MS],
])('if the empty hv2 shows an update %s after hv1, %s goes first', async (_, first, delayMs) => {
  const edit = { top: { patchWithin: '7d' }, options: { install: 'needed', limit: 1 } };
  const fleet = smallFleet({ hypervisors: 2, each: 1 });
  await using site = await openConfiguredSite(edit, {
    ...fleet,
    servers: fleet.servers.slice(0, 1),
  });
  for (const host of site.hosts) {
    host.packages = { mirror: { kernel: FIXED_KERNEL } };
    await site.dryRun();
    await site.pass(delayMs);
  }

  await site.night();

  expect(site.world.log.filter(({ what }) => what === 'cordoned')).toMatchObject([{ hypervisor: first }]);
});
