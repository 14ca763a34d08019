/** A night in which one large hypervisor no longer fits into the window, with small ones behind it. */
import { expect, it, onTestFinished } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { openPatchSite } from '../../../support/campaigns/patch-site.ts';
import { fleetFile } from '../../../support/fleet-file.ts';

const LARGE = ['large1', 'large2', 'large3'];
const SMALL = Array.from({ length: 8 }, (_, index) => `small${index + 1}`);
const OLDER = { vcpus: 512, ramMb: 256 * 1024, cpu: ['HW_CPU_X86_AVX'] };
const NEWER = { vcpus: 512, ramMb: 1024 * 1024, cpu: ['HW_CPU_X86_AVX', 'HW_CPU_X86_AVX2'] };

/** The large hypervisors have the newer CPU, and so go first. At 1 Gbit/s, each of their drains takes two hours. */
const FLEET = fleetFile({
  migrationGbps: 1,
  hypervisors: Object.fromEntries([
    ...['empty', ...LARGE].map((name) => [name, NEWER] as const),
    ...SMALL.map((name) => [name, OLDER] as const),
  ]),
  servers: Object.fromEntries([
    ...LARGE.flatMap((hypervisor) =>
      ['a', 'b'].map((id) => [`${hypervisor}-${id}`, { hypervisor, ramMb: 384 * 1024 }] as const),
    ),
    ...SMALL.map((hypervisor) => [`${hypervisor}-a`, { hypervisor, ramMb: 16 * 1024 }] as const),
  ]),
});

it.each<[string, Record<string, Json>]>([
  ['one at a time', { limit: 1000 }],
  ['in parallel', { limit: 1000, parallel: { hypervisors: 2 } }],
  ['up to the limit', { limit: 11 }],
])('reboots the other 11 of 12 hypervisors %s, and the large one in the next night', async (_, options) => {
  const site = await openPatchSite(FLEET, {
    migrateAtMostSeconds: 7200,
    pollMs: 20_000,
    rings: [],
    ...options,
  });
  onTestFinished(site.close);
  await site.dryRun('reboot-hypervisors');
  const { dates } = (await site.forecast())!;
  const firstNoon = site.world.now + DAY_MS;

  await site.passDays(1);

  expect(Object.keys(site.rebootNights())).toEqual(['empty', 'large1', 'large2', ...SMALL]);
  // The first forecast only guesses the speed, so it need not reach all the small ones.
  const expected = Object.keys(dates).filter((name) => dates[name]! < firstNoon);
  expect(expected.slice(0, 4)).toEqual(['empty', 'large1', 'large2', 'small1']);
  const [campaign] = await site.engine.runs.list({ job: 'reboot-hypervisors', limit: 1 });
  const { report } = (await site.engine.runs.get(campaign!.id))!;
  expect(JSON.stringify(report)).toMatch(/t takes ~\d h[^"]* and would not be finished by 05:00/);

  await site.passDays(1);

  expect(site.rebootNights().large3).toBe(2);
});
