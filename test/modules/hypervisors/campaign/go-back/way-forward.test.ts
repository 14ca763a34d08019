/** Hosts that still run a rejected kernel get its correction directly, once that has passed its first ring. */
// @module-tag slow

import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { describeWayBack } from '../../../../../src/modules/hypervisors/outlook/fleet/way-back.ts';
import { describeFix } from '../../../../../src/modules/hypervisors/outlook/required-fixes/fix-report.ts';
import { describeRule } from '../../../../../src/modules/hypervisors/outlook/standing-rule/rule-report.ts';
import { CVE, KERNEL_FIX } from '../../../../support/campaigns/fix-site.ts';
import { BAD, CORRECTED, GOOD, openBadKernelSite } from '../../support/bad-kernel-site.ts';

/** The version of the rejected kernel's package, or a pin, in a sentence that offers it. */
const BAD_ADVICE = /6\.1\.177-1 (can be|is) installed|remove (that|the) pin/i;

/** The kernel is rejected on Monday, the GPU servers can be restarted from Wednesday night, and the fix is due on Friday. */
async function openRejectedSite() {
  const site = await openBadKernelSite({
    hypervisors: 1,
    gpus: [1, 1],
    top: { fixes: { [CVE]: { ...KERNEL_FIX, by: '2027-01-15' } } },
    options: { owners: { otherwise: 'restart', noticeHours: 48 } },
  });
  await site.goBack();
  await site.night();
  site.offer(CORRECTED);
  await site.night();
  return site;
}

it('restarts each GPU server once, promises nothing for the way back, and meets the deadline', async () => {
  await using site = await openRejectedSite();
  expect(site.running()).toEqual([CORRECTED, BAD, BAD]);
  const view = await site.view();
  expect(view.dueMachines.map(({ estimate }) => estimate.kind)).toContain('no-forecast');
  expect(view.dueMachines.map(({ estimate }) => estimate.kind)).not.toContain('dated');

  await site.night();
  await site.night();

  expect([site.running(), site.hosts.map(({ boots }) => boots)]).toEqual([
    [CORRECTED, CORRECTED, CORRECTED],
    [2, 1, 1],
  ]);
  expect((await site.view()).fixes[0]?.dueMachines).toEqual([]);
  expect((await site.mails()).map(({ text }) => text.replaceAll(/\s+/g, ' ')).join()).not.toMatch(BAD_ADVICE);
});

it('says that the hosts get the correction, and no longer that they go back', async () => {
  await using site = await openRejectedSite();
  await site.pass(14 * HOUR_MS);
  await site.dryRun();

  const view = await site.view();
  expect(describeWayBack(view)).toContain('should get its correction');
  expect(describeFix(view.fixes[0]!, view).headline).toMatch(
    /has yet to replace .* on gpu1 and gpu2.*in time for the deadline/,
  );
});

it('takes a host back after all if the correction cannot be installed there', async () => {
  await using site = await openRejectedSite();
  const host = site.world.named('gpu1');
  host.packages = { ...host.packages, fault: 'boot full' };
  site.world.changed();

  await site.night();

  expect(host.boot.kernel).toBe(GOOD);
});

it('advises neither a rejected kernel nor the removal of our pin while a host goes back twice', async () => {
  const kernels = ['6.1.0-49-amd64', GOOD, BAD];
  await using site = await openBadKernelSite({ kernels });
  await site.goBack({ go: true, outsideWindow: true });
  await site.goBack({ go: true }, GOOD);
  const advice = async () => {
    const view = await site.view();
    return JSON.stringify(describeRule(view.rule!, view));
  };
  expect(await advice()).not.toMatch(BAD_ADVICE);

  await site.night();
  site.offer(CORRECTED);
  await site.dryRun();

  expect([site.running(), await advice()]).toEqual([
    [kernels[0]],
    expect.stringContaining('6.1.178-1 can be installed'),
  ]);
});
