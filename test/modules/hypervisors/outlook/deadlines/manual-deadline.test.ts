/** The views show a deadline of the option `by` like any other, and never what a dry run has only tried. */
// @module-tag slow

import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { toIso } from '../../../../../src/common/time/instant.ts';
import { SHOW_STATUS } from '../../../../../src/core/actions/status.ts';
import { whyHypervisor } from '../../../../../src/modules/hypervisors/actions/why/explain-hypervisor.ts';
import { FIXED_KERNEL } from '../../../../support/campaigns/fix-site.ts';
import { smallFleet } from '../../../../support/campaigns/patch-site.ts';
import { openWatchedSite } from '../../support/watched-site.ts';

it.each([
  ['2027-01-12', 'Tue 12 Jan', 1],
  ['2027-01-20', 'Wed 20 Jan', 0],
])('shows the deadline %s beside a later one of the standing rule', async (by, day, items) => {
  const options = { install: 'needed', rings: [], limit: 1, pollMs: 60_000 };
  await using site = await openWatchedSite({ options }, smallFleet({ hypervisors: 4, each: 1 }));
  site.offer(FIXED_KERNEL);
  await site.pass(10.2 * HOUR_MS);

  await site.play('reboot-hypervisors', { ...options, by });

  const view = await site.view();
  const { needs } = await SHOW_STATUS.run({}, site.context());
  expect(needs.map(({ lines }) => lines.join())).toEqual(
    Array(items).fill(expect.stringContaining(`The deadline of ${day} will be missed`)),
  );
  const last = view.manualDeadlines[0]!.due.at(-1)!;
  expect(JSON.stringify(await whyHypervisor(site.engine, last, view))).toContain(`The deadline is ${day}`);
});

it('plans no restart for a deadline that a dry run has only tried', async () => {
  await using site = await openWatchedSite(
    { top: { patchWithin: undefined } },
    smallFleet({ hypervisors: 2, each: 1, gpus: [1] }),
  );
  site.offer(FIXED_KERNEL);

  const { report } = await site.dryRun({ by: toIso(site.world.now + 240 * HOUR_MS) });

  expect(report?.lines?.join(' ')).toContain('restart');
  expect((await site.view()).restarts).toEqual([]);
});
