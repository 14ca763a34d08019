/** A way back with the option `hosts`, and a preview with more hosts than a line names. */
// @module-tag slow

import { expect, it } from 'vitest';
import { HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { startRun } from '../../../../../src/core/actions/start-run.ts';
import type { RunRecord } from '../../../../../src/core/engine/runs/records.ts';
import { BAD, type BadKernelSite, GOOD, openBadKernelSite } from '../../support/bad-kernel-site.ts';

async function goBack(site: BadKernelSite, options: object, go = true): Promise<RunRecord> {
  const { id } = await startRun(site.context(), {
    job: 'reboot-hypervisors',
    options: { goBack: { kernel: BAD, reason: 'crashes' }, ...options },
    go,
    trigger: { kind: 'cli', by: 'kim' },
    via: 'cli',
  });
  await site.pass(2 * HOUR_MS);
  return (await site.engine.runs.get(id))!;
}

function sectionOf({ report }: RunRecord, key: string) {
  return report?.sections?.find((section) => section.key === key);
}

it('pins every host and reboots only the chosen one, also the second time', { tags: 'quick' }, async () => {
  await using site = await openBadKernelSite({ hypervisors: 3 });

  const preview = await goBack(site, { hosts: ['hv2'], outsideWindow: true }, false);
  await goBack(site, { hosts: ['hv2'], outsideWindow: true });

  expect(sectionOf(preview, 'not-pinned')).toBeUndefined();
  expect(sectionOf(preview, 'this-run')?.items).toMatchObject([
    { facts: { machines: ['hv2'] } },
    { text: expect.stringContaining('limits only the reboots of this run') },
  ]);
  expect([site.next(), site.running()]).toEqual([
    [GOOD, GOOD, GOOD],
    [BAD, GOOD, BAD],
  ]);

  await goBack(site, { hosts: ['hv3'], outsideWindow: true });
  expect(site.running()).toEqual([BAD, GOOD, GOOD]);
});

it('reboots only the chosen host in the next window, and the others a night later', async () => {
  await using site = await openBadKernelSite({ hypervisors: 2 });
  await goBack(site, { hosts: ['hv2'] });

  await site.pass(18 * HOUR_MS);
  expect(site.running()).toEqual([BAD, GOOD]);
  await site.night();
  expect(site.running()).toEqual([GOOD, GOOD]);
});

it('pins no host that the configuration keeps out of all campaigns', async () => {
  await using site = await openBadKernelSite({ hypervisors: 3, options: { hosts: ['hv1', 'hv2'] } });

  await goBack(site, { hosts: ['hv1'] });

  expect(site.next()).toEqual([GOOD, GOOD, BAD]);
});

it('refuses an unknown host in the preview', async () => {
  await using site = await openBadKernelSite();

  expect((await goBack(site, { hosts: ['hv9'] }, false)).error).toContain('no hypervisor named hv9');
});

it('lists every host of a large fleet on request', async () => {
  await using site = await openBadKernelSite({ hypervisors: 14 });

  const { items, summary } = sectionOf(
    await goBack(site, { outsideWindow: true, limit: 14 }, false),
    'going-back',
  )!;

  expect(items).toHaveLength(14);
  expect(summary?.at(-1)?.actions?.[0]?.command).toMatch(/^nightshift show \S+ --verbose$/);
});
