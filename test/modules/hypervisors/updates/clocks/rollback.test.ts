/** A host that returns to its old kernel has the deadline that it had before. */

import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { describeDeadline } from '../../../../../src/modules/hypervisors/outlook/deadlines/deadline-outlook.ts';
import {
  NEEDS_SOMEBODY,
  NO_FORECAST,
} from '../../../../../src/modules/hypervisors/outlook/forecast/patch-estimate.ts';
import { openConfiguredSite } from '../../../../support/campaigns/configured-site.ts';
import { FIXED_KERNEL, OLD_KERNEL } from '../../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../../support/campaigns/patch-site.ts';
import { readWholeEvidence } from '../../../../support/whole-evidence.ts';

it('reopens a rolled-back update with its first date, and names the pin as the obstacle', async () => {
  await using site = await openConfiguredSite(
    { top: { patchWithin: '5d' } },
    smallFleet({ hypervisors: 1, each: 0 }),
  );
  const host = site.world.named('hv1');
  host.kernels = [OLD_KERNEL, FIXED_KERNEL];
  async function checkRunning(kernel: string) {
    await site.pass(2 * DAY_MS);
    Object.assign(host, {
      pinnedKernel: kernel,
      boot: { ...host.boot, id: `boot-${site.world.now}`, kernel },
    });
    await site.dryRun();
    const { updates } = await readWholeEvidence(site.engine.control, await site.view(), {});
    return updates.map(({ state, firstSeen }) => `${state} ${firstSeen?.slice(0, 10)}`);
  }

  await checkRunning(OLD_KERNEL);
  expect(await checkRunning(FIXED_KERNEL)).toEqual(['on-time 2027-01-13']);
  expect(await checkRunning(OLD_KERNEL)).toEqual(['due 2027-01-13', 'rolled-back 2027-01-13']);
  expect((await site.view()).hypervisors).toMatchObject([
    { label: 'needs-update', obstacles: [{ code: 'kernel-pinned' }] },
  ]);
  expect(await checkRunning(FIXED_KERNEL)).toEqual(['late 2027-01-13', 'rolled-back 2027-01-13']);
});

it('names an earlier deadline without a forecast beside one that will be missed', () => {
  const machines = [
    { name: 'gpu1', dueAt: Date.UTC(2027, 1, 1), estimate: NO_FORECAST },
    { name: 'hv3', dueAt: Date.UTC(2027, 1, 2), estimate: NEEDS_SOMEBODY },
  ] as const;

  expect(describeDeadline(machines, { now: new Date(Date.UTC(2027, 0, 28)).getTime(), zone: 'UTC' })).toMatch(
    /2 Feb will be missed.* earlier deadline of Mon 1 Feb/,
  );
});
