/** "Patched" rests on the comparison of packages, and means the same with and without a standing rule. */

import { describe, expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { explainSubject } from '../../../../../src/core/actions/explain.ts';
import { SHOW_STATUS } from '../../../../../src/core/actions/status.ts';
import { fleetCard } from '../../../../../src/modules/hypervisors/pages/fleet-section.ts';
import { fleetTiles } from '../../../../../src/modules/hypervisors/pages/fleet-tiles.ts';
import {
  type ConfiguredSite,
  type Edit,
  openConfiguredSite,
} from '../../../../support/campaigns/configured-site.ts';
import { FIXED_KERNEL } from '../../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../../support/campaigns/patch-site.ts';

const openSite = (edit: Edit) => openConfiguredSite(edit, smallFleet({ hypervisors: 1, each: 0 }));
const isPatched = async (site: ConfiguredSite) => (await site.view()).hypervisors[0]?.patched;
const why = async (site: ConfiguredSite) =>
  (await explainSubject(site.engine, 'hv1', site.context()))?.present?.join(' ');

describe.each<[string, Edit]>([
  ['without a rule', {}],
  ['with a rule', { top: { patchWithin: '14d' } }],
])('a site %s', (_, edit) => {
  it('calls a rebooted hypervisor patched for eight days after its last check', async () => {
    await using site = await openSite(edit);
    const host = site.world.named('hv1');
    Object.assign(host, { kernels: [...host.kernels, FIXED_KERNEL] });
    await site.night();

    await site.pass(7 * DAY_MS);
    expect(await isPatched(site)).toBe(true);
    expect(JSON.stringify((await SHOW_STATUS.run({}, site.context())).facts)).toMatch(
      /1 of 1 (hypervisor )?is patched\. The repositories are from/,
    );

    await site.pass(2 * DAY_MS);
    expect(await isPatched(site)).toBe(false);
    expect(await why(site)).toMatch(
      /^hv1 is in an unknown state\..* The last check was more than 8 days ago\./,
    );
    expect(JSON.stringify((await SHOW_STATUS.run({}, site.context())).facts)).toMatch(/0 of 1 .*unknown/);
    const view = await site.view();
    const startPage = JSON.stringify(
      fleetCard(fleetTiles({ hypervisors: view.hypervisors, open: new Map() })),
    );
    expect([startPage.includes('unknown'), startPage.includes('patched')]).toEqual([true, false]);
  });

  it('does not call a hypervisor patched for a reboot that has left an update behind', async () => {
    await using site = await openSite(edit);
    const host = site.world.named('hv1');
    host.packages = { mirror: { kernel: FIXED_KERNEL } };
    await site.dryRun();
    const rebooted = {
      at: new Date(site.world.now + 1000).toISOString(),
      verdict: 'done',
      why: '',
      run: 'r',
    };

    await site.engine.control.setRow(
      { table: 'reboots', key: 'hv1', value: rebooted },
      { by: 'kim', why: 'a test' },
    );

    expect(await isPatched(site)).toBe(false);
    expect(await why(site)).not.toContain('is patched');
  });
});

it('counts the period of a new rule from its first check, however long an update has been known', async () => {
  await using site = await openSite({});
  site.world.named('hv1').packages = { mirror: { kernel: FIXED_KERNEL } };
  await site.dryRun();
  await site.pass(5 * DAY_MS);

  await site.edit({ top: { patchWithin: '3d' } });
  expect((await site.view()).rule?.machines).toMatchObject([{ state: 'unknown', doubt: 'not-checked' }]);

  await site.dryRun();
  const { dueMachines, now } = await site.view();
  expect(dueMachines.map(({ dueAt }) => Math.round((dueAt - now) / DAY_MS))).toEqual([3]);
});
