/** GPU nodes have dates for kernel 51, and something else comes in between. The daemon plays the nights, from a Monday. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../src/common/time/duration.ts';
import { crashHost } from '../../../../src/simulation/cloud/crashes.ts';
import { isPatched, listen, publish } from '../../../suites/harms/small-site.ts';
import { logged } from '../../../suites/promises/checker/check.ts';
import { Checker } from '../../../suites/promises/checker/index.ts';
import { kernelAbi } from '../../../suites/promises/site/layout.ts';
import { openSite, type Site } from '../../../suites/promises/site/site.ts';
import { START } from '../../../suites/promises/site/start.ts';

interface Story {
  readonly hypervisors?: number;
  readonly gpuNodes?: number;
  readonly options?: object;
  /** Each installation takes half an hour, and no hypervisor starts after this time. */
  readonly startBy?: string;
  readonly days: number;
  /** What happens at noon, by the number of the day. Kernel 51 comes on day 0. */
  readonly noons: Readonly<Record<number, (site: Site) => unknown>>;
}

const newKernel = (site: Site) => publish(site, 'a kernel');

/** The last hypervisors are the GPU nodes. The checker of the promises looks at every morning. */
async function play({ hypervisors = 8, gpuNodes = 4, options, startBy, days, noons }: Story): Promise<Site> {
  const layout = { seed: 5, hypervisors, gpuNodes, percentFull: 7, repairs: 'nothing' } as const;
  const installationMs = startBy === undefined ? 0 : HOUR_MS / 2;
  const site = await openSite({ ...layout, installationMs, hasAttentiveOperators: false }, () => {});
  if (startBy !== undefined) site.settings.windows.nightly.startBy = startBy;
  Object.assign(site.options, { pollMs: 120_000, limit: 100, monitor: false, canary: false, ...options });
  site.settings.jobs['reboot-hypervisors'].schedule = '30 22 * * *';
  await site.reload();
  const checker = new Checker(site);
  await newKernel(site);
  for (let day = 0; day < days; day += 1) {
    await site.passUntil(START + day * DAY_MS);
    await noons[day]?.(site);
    await site.passUntil(START + day * DAY_MS + 21 * HOUR_MS);
    await checker.look();
  }
  expect.soft(checker.breaches).toEqual([]);
  return site;
}

/** Each boot of a GPU node, as `DAY:KERNEL`. */
function bootsOfGpuNodes(site: Site): string[] {
  const names = site.hosts().flatMap(({ name, stock }) => (stock.gpus > 0 ? name : []));
  return logged(site, 'booted')
    .filter(({ hypervisor }) => names.includes(hypervisor))
    .map(({ at, kernel }) => `${Math.floor((at - START) / DAY_MS)}:${kernelAbi(kernel)}`);
}

function crashOn(site: Site, abi: number, isAffected: (name: string) => boolean): void {
  listen(site, (event) => {
    if (event.what !== 'booted' || kernelAbi(event.kernel) !== abi || !isAffected(event.hypervisor)) return;
    const host = site.world.named(event.hypervisor);
    const isFirstBoot = !logged(site, 'crashed').some(({ hypervisor }) => hypervisor === host.name);
    if (isFirstBoot) void site.world.sleep(5 * HOUR_MS).then(() => crashHost(site.world, host, 'reboots'));
  });
}

const listPostponements = (site: Site) =>
  site.relay.mails.filter(({ subject }) => /postponed/i.test(subject));

it('keeps the date with the older kernel, calls the host not patched, and brings it the newer one in time', async () => {
  await using site = await play({ days: 14, noons: { 2: newKernel } });

  expect(bootsOfGpuNodes(site)).toEqual(['2:51', '2:51', '3:52', '3:52', '13:52', '13:52']);
  expect(listPostponements(site)).toEqual([]);
});

it.each([
  ['a kernel', 53],
  ['QEMU alone', 52],
] as const)(
  'keeps two nights of late dates if %s comes, and is due within seven days of only the second',
  async (update, abi) => {
    const noons = { 4: newKernel, 8: (site: Site) => publish(site, update) };
    await using site = await play({ hypervisors: 10, gpuNodes: 6, days: 17, noons });

    expect(bootsOfGpuNodes(site).slice(6)).toEqual([15, 15, 16, 16, 16, 16].map((day) => `${day}:${abi}`));
    expect(listPostponements(site)).toEqual([]);
    expect(site.hosts().filter(({ name }) => !isPatched(site, name))).toEqual([]);
  },
);

it('keeps all dates if the newer kernel is stopped', async () => {
  const newCrashingKernel = (site: Site) => {
    crashOn(site, 52, () => true);
    return newKernel(site);
  };
  await using site = await play({ days: 4, noons: { 2: newCrashingKernel } });

  expect(bootsOfGpuNodes(site)).toEqual(['2:51', '2:51', '3:51', '3:51']);
});

it('keeps all dates although every host that has tried the older kernel has moved on', async () => {
  await using site = await play({ hypervisors: 6, days: 4, noons: { 2: newKernel, 3: newKernel } });

  expect(bootsOfGpuNodes(site)).toEqual(['2:51', '2:51', '3:52', '3:52']);
  expect(listPostponements(site)).toEqual([]);
});

it('tells the owners in the same night if the older kernel cannot be had', async () => {
  const replaceKernel = async (site: Site) => {
    await newKernel(site);
    for (const host of site.hosts()) host.packages = { ...host.packages, superseded: [] };
  };
  await using site = await play({ days: 3, noons: { 2: replaceKernel } });

  // One of the two takes a place in the first ring of the newer kernel.
  expect(bootsOfGpuNodes(site)).toEqual(['2:52']);
  expect(listPostponements(site).length).toBeGreaterThan(0);
});

it('lets an older kernel that crashes GPU nodes reach only the ring of their kind', async () => {
  const crashGpuNodes = (site: Site) => crashOn(site, 51, (name) => site.world.named(name).stock.gpus > 0);
  await using site = await play({ days: 4, noons: { 0: crashGpuNodes, 2: newKernel } });

  const harmed = new Set(logged(site, 'crashed').map(({ hypervisor }) => hypervisor));
  expect(harmed.size).toBe(2);
});

it.each<[string, Partial<Story>, boolean[]]>([
  ['limit', { options: { limit: 3 } }, [true, true, false]],
  ['window', { startBy: '00:05' }, [true, true]],
])(
  'lets a GPU node follow the last member of its ring, although hosts without a date would fill the %s',
  async (_, night, haveGpus) => {
    const claim = (site: Site) => site.ask('PUT', '/claims/hv10', { until: '2027-01-20', reason: 'a test' });
    await using site = await play({ hypervisors: 13, ...night, days: 4, noons: { 1: claim } });

    expect(bootsOfGpuNodes(site)).toEqual(['2:51', '3:51', '3:51']);
    const ofClaimedHost = site.world.aboard(site.world.named('hv10').host);
    expect(listPostponements(site)).toHaveLength(ofClaimedHost.length);
    const lastNight = logged(site, 'booted').filter(({ at }) => at > START + 3 * DAY_MS);
    expect(lastNight.map(({ hypervisor }) => site.world.named(hypervisor).stock.gpus > 0)).toEqual(haveGpus);
    // Besides the claimed host, one without a date is still waiting.
    expect(logged(site, 'booted').length).toBeLessThan(12);
  },
);
