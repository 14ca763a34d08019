/** The price of the rings: a cloud of 60 hosts in 15 kinds must meet 14 days, with the tutorial's schedule and weekly kernels. */
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { KERNEL } from '../bench/life-fleet.ts';
import { logged } from '../promises/checker/check.ts';
import { kernelAbi } from '../promises/site/layout.ts';
import { openSite } from '../promises/site/site.ts';
import { START } from '../promises/site/start.ts';

/** Hosts by kind. Three sizes share each CPU. */
const COUNTS = [10, 8, 1, 6, 5, 1, 5, 4, 4, 4, 3, 3, 3, 2, 1];
const WITHOUT_GUESTS = new Set([5, 8]);
const BLOCKED = 'kind14-1';
const CPUS = ['AVX', 'AVX2', 'AVX512F', 'AVX512VL', 'AVX512BW'].map((name) => `HW_CPU_X86_${name}`);
/** A kernel on Wednesday misses its last ring before the weekend, and the next one begins all rings again. */
const KERNEL_DAYS = [2, 7, 14];
const RULE_DAYS = 14;

/** Returns how many days each kernel took to reach the last host that can be drained. */
export async function playManyKinds(
  trace: Parameters<typeof openSite>[1],
): Promise<{ days: number[]; isInTime: boolean }> {
  const layout = { seed: 8, hypervisors: 60, gpuNodes: 0, percentFull: 30 };
  await using site = await openSite(
    { ...layout, repairs: 'nothing', hasAttentiveOperators: false },
    trace,
    mixedFleet(),
  );
  site.options.projects = { blocked: 'never' };
  await site.reload();
  const rounds: { at: number; kernel: number }[] = [];
  const daysOf = ({ at, kernel }: (typeof rounds)[number]): number => {
    const boots = logged(site, 'booted').filter((boot) => kernelAbi(boot.kernel) >= kernel);
    const hosts = site.hosts().filter(({ name }) => name !== BLOCKED);
    return (
      (Math.max(
        ...hosts.map(({ name }) => boots.find(({ hypervisor }) => hypervisor === name)?.at ?? Infinity),
      ) -
        at) /
      DAY_MS
    );
  };
  for (const day of KERNEL_DAYS) {
    await site.passUntil(START + day * DAY_MS);
    rounds.push({ at: site.world.now, kernel: site.archive.nextKernel });
    await site.publish({ kernel: site.archive.nextKernel });
  }
  for (let day = 0; day < RULE_DAYS && daysOf(rounds.at(-1)!) === Infinity; day += 1) {
    await site.passUntil(site.world.now + DAY_MS);
    await site.show(['status']);
  }
  const days = rounds.map(daysOf);
  return { days, isInTime: days.every((taken) => taken <= RULE_DAYS) };
}

function mixedFleet() {
  const hosts = COUNTS.flatMap((count, kind) =>
    Array.from({ length: count }, (_, i) => ({ name: `kind${kind}-${i + 1}`, kind })),
  );
  const hypervisors = hosts.map(({ name, kind }) => [
    name,
    {
      vcpus: 128,
      ramMb: 262_144 * 2 ** (kind % 3),
      diskGb: 4000,
      cpu: CPUS.slice(0, 1 + Math.floor(kind / 3)),
      kernel: KERNEL,
    },
  ]);
  const servers = hosts
    .filter(({ kind }) => !WITHOUT_GUESTS.has(kind))
    .map(({ name }, i) => [
      `vm-${101 + i}`,
      {
        hypervisor: name,
        project: name === BLOCKED ? 'blocked' : 'web',
        vcpus: 8,
        ramMb: 98_304,
        diskGb: 20,
      },
    ]);
  return fleetFile({
    name: 'mixed',
    hypervisors: Object.fromEntries(hypervisors),
    servers: Object.fromEntries(servers),
  });
}
