/**
 * The forecast simulates a campaign with code of its own. This plays whole rounds without faults on drawn sites, and
 * compares them with their first forecast. `FORECAST_SITES=24` draws more sites.
 */
import { expect, it, onTestFinished } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { FleetHypervisor, FleetServer } from '../../../../src/modules/openstack/fleet/fleet-file.ts';
import { pick } from '../../../../src/simulation/cloud/random.ts';
import { readNews } from '../../../suites/promises/wording.ts';
import { FIRST_DAY, OPERATOR, openPatchSite } from '../../../support/campaigns/patch-site.ts';
import { fleetFile } from '../../../support/fleet-file.ts';

const SEEDS = Array.from({ length: Number(process.env.FORECAST_SITES ?? 3) }, (_, index) => index + 1);
const TRAITS = ['HW_CPU_X86_AVX', 'HW_CPU_X86_AVX2', 'HW_CPU_X86_AVX512F'];
const HOST_GIB = 256;
const USED_GIB = [192, 128, 160];
const MOST_NIGHTS = 14;

/** Two or three CPU generations, from half full to so full that servers have to be restarted. */
function drawSite(seed: number) {
  const dice = { chance: seed };
  const generations = pick(dice, [2, 2, 3]);
  const usedGib = USED_GIB[seed % USED_GIB.length]!;
  const hypervisors: Record<string, Partial<FleetHypervisor>> = {};
  const servers: Partial<FleetServer>[] = [];
  for (let generation = 1; generation <= generations; generation += 1) {
    const count = generations === 3 ? 3 : pick(dice, [3, 4, 5]);
    for (let index = 1; index <= count; index += 1) {
      const hypervisor = `gen${generation}-${index}`;
      const cpu = TRAITS.slice(0, generation);
      hypervisors[hypervisor] = { vcpus: 512, ramMb: HOST_GIB * 1024, reservedRamMb: 0, cpu };
      for (let left = usedGib + pick(dice, [-32, 0, 0, 32]); left > 0;) {
        const gib = Math.min(left, pick(dice, [32, 64, 64, 64]));
        servers.push({ hypervisor, ramMb: gib * 1024 });
        left -= gib;
      }
    }
  }
  const atOnce = pick(dice, [1, 1, 3]);
  return {
    fleet: fleetFile({
      hypervisors,
      servers: Object.fromEntries(servers.map((server, index) => [`vm-${101 + index}`, server])),
    }),
    options: {
      limit: pick(dice, [1000, 1000, 3]),
      parallel: { hypervisors: atOnce, perZone: atOnce },
      makeRoom: 10,
      owners: { ask: true, otherwise: 'restart' },
      // This is the speed of the simulated network.
      mbPerSecond: 1000,
      pollMs: 60_000,
    },
  };
}

const nightOf = (at: number): number => Math.ceil((at - FIRST_DAY) / DAY_MS);

it.each(SEEDS)('foresees the nights of site %i, and keeps the dates of its owners', async (seed) => {
  const { fleet, options } = drawSite(seed);
  const site = await openPatchSite(fleet, options, { clients: { patchWithin: '14d' } });
  onTestFinished(site.close);
  await site.dryRun('reboot-hypervisors');
  const { dates } = (await site.forecast())!;
  const names = fleet.hypervisors.map(({ name }) => name);

  await site.passDays(1);
  const { dates: afterNotices } = (await site.forecast())!;
  for (let night = 2; night <= MOST_NIGHTS && site.patched().size < names.length; night += 1)
    await site.passDays(1);

  const real = site.rebootNights();
  expect([Object.keys(real).toSorted(), Object.keys(dates).toSorted()]).toEqual([names, names]);
  const restarts = site.world.log.flatMap((event) => (event.what === 'guest stopped' ? [event] : []));
  expect(nightOf(Math.max(...Object.values(afterNotices)))).toBe(Math.max(...Object.values(real)));
  // The first forecast comes before the notices, whose dates can keep the room of a short pool for a night longer.
  const tolerance = restarts.length === 0 ? 0 : 1;
  expect(names.filter((name) => Math.abs(nightOf(dates[name]!) - real[name]!) > tolerance)).toEqual([]);

  const notices = (await site.mails())
    .filter(({ to }) => !to.includes(OPERATOR))
    .flatMap(({ text }) => readNews({ at: 0, to: '', subject: '', text }))
    .filter(({ kind }) => kind === 'restart');
  const firstDateOf = (id: string): number =>
    notices.find(({ server }) => server === id)?.times[0] ?? Number.NaN;
  expect(restarts.map(({ server, at }) => [server, nightOf(at)])).toEqual(
    restarts.map(({ server }) => [server, nightOf(firstDateOf(server))]),
  );
});
