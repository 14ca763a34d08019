/** The evidence for a period stays as it was, and the period of a change shows that change. */

import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { deadlineWatch } from '../../../../src/modules/hypervisors/watch/watch-deadlines.ts';
import { cordon, uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import { type ConfiguredSite, openConfiguredSite } from '../../../support/campaigns/configured-site.ts';
import { FIXED_KERNEL, OLD_KERNEL } from '../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../support/campaigns/patch-site.ts';
import { readWholeEvidence } from '../../../support/whole-evidence.ts';
import { BAD, GOOD, openBadKernelSite } from '../support/bad-kernel-site.ts';

const fixDue = (by: string) => ({ 'CVE-1': { by, fixedIn: { 'debian 12': { kernel: '6.1.177-1' } } } });

function boot(site: Pick<ConfiguredSite, 'world'>, name: string, kernel: string): void {
  const host = site.world.named(name);
  Object.assign(host, { pinnedKernel: kernel, boot: { ...host.boot, id: `boot-${site.world.now}`, kernel } });
}

/** It is 15 January. hv1 was patched in time, and hv2 has been overdue since the 13th. */
async function openOverdueSite(): Promise<ConfiguredSite> {
  const site = await openConfiguredSite(
    { top: { patchWithin: '2d', fixes: fixDue('2027-01-13') } },
    smallFleet({ hypervisors: 2, each: 0 }),
  );
  for (const host of site.hosts) host.kernels = [OLD_KERNEL, FIXED_KERNEL];
  await site.dryRun();
  boot(site, 'hv1', FIXED_KERNEL);
  await site.dryRun();
  await site.pass(4 * DAY_MS);
  return site;
}

async function read(site: ConfiguredSite, to: string) {
  return readWholeEvidence(site.engine.control, await site.view(), { from: '2027-01-11', to });
}

const ON_TIME = 'hv1 on-time';

it.for<[string, (site: ConfiguredSite) => unknown, string[], string[]?]>([
  ['is patched', (site) => boot(site, 'hv2', FIXED_KERNEL), [ON_TIME, 'hv2 late']],
  ['is retired', ({ world }) => world.retireHypervisor(world.named('hv2')), [ON_TIME, 'hv2 late retired']],
  [
    'is disabled',
    ({ world }) => cordon(world, world.named('hv2'), 'waits for a disk'),
    [ON_TIME, 'hv2 out-of-service', 'hv2 late out-of-service'],
  ],
  [
    'is disabled, and enabled again',
    async (site) => {
      cordon(site.world, site.world.named('hv2'), 'waits for a disk');
      await site.dryRun();
      uncordon(site.world, site.world.named('hv2'));
    },
    [ON_TIME, 'hv2 overdue', 'hv2 ended back-in-service', 'hv2 late out-of-service'],
  ],
  [
    'boots its old kernel',
    (site) => boot(site, 'hv1', OLD_KERNEL),
    ['hv1 overdue', 'hv1 rolled-back', 'hv2 overdue'],
  ],
  [
    'gets more time',
    (site) => site.edit({ top: { patchWithin: '30d', fixes: fixDue('2027-03-01') } }),
    [ON_TIME, 'hv2 due', 'hv2 late new-due-date'],
  ],
  [
    'loses its deadlines',
    (site) => site.edit({ top: { patchWithin: undefined, fixes: undefined } }),
    [ON_TIME, 'hv2 late rule-removed'],
  ],
])('keeps the past of updates and fixes if a host %s', async ([, change, expected]) => {
  await using site = await openOverdueSite();
  const past = await read(site, '2027-01-14');
  const list = (rows: typeof past.updates) =>
    rows.map(({ machine, state, endReason = '' }) => `${machine} ${state} ${endReason}`.trim());

  await change(site);
  await site.dryRun();

  expect([list(past.updates), list(past.fixes)]).toEqual([
    [ON_TIME, 'hv2 overdue'],
    [ON_TIME, 'hv2 overdue'],
  ]);
  expect(await read(site, '2027-01-14')).toEqual(past);
  const { updates, fixes } = await read(site, '2027-01-15');
  expect([list(updates), list(fixes)]).toEqual([expected, expected]);
});

it('has a due row for each machine that the headline calls due after a go-back', async () => {
  await using site = await openBadKernelSite({ hypervisors: 2, onBad: 0 });
  for (const host of site.hosts) host.kernels = [GOOD, BAD];
  for (const { name } of site.hosts) boot(site, name, BAD);
  await site.dryRun();

  await site.goBack();

  const { updates } = await readWholeEvidence(site.engine.control, await site.view(), {});
  expect((await site.view()).rule?.machines).toMatchObject([{ state: 'due' }, { state: 'due' }]);
  expect(updates.map(({ state }) => state)).toEqual(['due', 'rolled-back', 'due', 'rolled-back']);
});

it('has the daemon check the fleet as soon as a due date has changed', async () => {
  await using site = await openOverdueSite();
  const listDue = () => Array.fromAsync(deadlineWatch(site.background()).findDue(site.world.now));
  await site.edit({ top: { dryRun: false, fixes: undefined } });
  cordon(site.world, site.world.named('hv2'), 'waits for a disk');
  await site.dryRun();
  const before = await listDue();

  await site.edit({ top: { patchWithin: '30d' } });

  expect([before, await listDue()]).toMatchObject([[], [{ job: 'watch-deadline' }]]);
});
