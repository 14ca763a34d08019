/** The table of repairs: each way in which a hypervisor can fail, with each repair, and with `resume` or enabling. */
import { expect } from 'vitest';
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../src/common/time/duration.ts';
import type { Json } from '../../../../src/core/engine/job.ts';
import { REBOOTS } from '../../../../src/modules/hypervisors/tables/reboots.ts';
import { uncordon } from '../../../../src/simulation/cloud/cordon.ts';
import type { RebootFault } from '../../../../src/simulation/cloud/faults.ts';
import { HostPackageState } from '../../../../src/simulation/cloud/hosts/packages.ts';
import { cutPower, powerOn } from '../../../../src/simulation/cloud/power.ts';
import { type KillPoint, openDaemonSite, type Product } from '../../../support/campaigns/daemon-site.ts';

export const KERNEL = '6.1.0-30-amd64';
export const NEWER_KERNEL = '6.1.0-31-amd64';
export const KIM = { by: 'kim', why: 'repaired' };

/** The campaign at 22:30 is to install `KERNEL` on hv1, whose servers are shut down at once. One failure stops it. */
export async function openRepairSite(more: Record<string, Json> = {}, earlierRelease?: Product) {
  const options = {
    install: 'needed',
    allow: { stop: true },
    maxFailed: 0,
    rings: [{ hypervisors: 2 }, 'all'],
    pollMs: 60_000,
    ...more,
  };
  const jobsFor = (hosts: string[], owners: Record<string, Json> = { owners: false }) => ({
    'reboot-hypervisors': { armed: true, schedule: '30 22 * * *', options: { ...owners, ...options, hosts } },
  });
  const jobs = jobsFor(['hv1'], earlierRelease?.lacksDefaultNotices ? {} : undefined);
  const site = await openDaemonSite({ hosts: 2, serversPerHost: 2, jobs, earlierRelease });
  const { world } = site;
  const [hv1, hv2] = [world.named('hv1'), world.named('hv2')];
  const offer = (kernel: string) => {
    for (const host of [hv1, hv2]) host.packages = { ...host.packages, mirror: { kernel } };
  };
  for (const host of [hv1, hv2]) host.kernels = [host.boot.kernel];
  offer(KERNEL);
  const servers = ['web-hv1-0', 'web-hv1-1'].map((id) => world.server(id)!);
  for (const server of servers) server.metadata['nightshift:drain'] = 'stop';
  const run = async () => (await site.engine.runs.get((await site.engine.control.row(REBOOTS, 'hv1'))!.run))!;
  return Object.assign(site, {
    hv1,
    hv2,
    servers,
    offer,
    run,
    includeAllHosts: () => site.reload({ jobs: jobsFor([]) }),
    countRunning: () => servers.filter(({ domain }) => domain?.running).length,
    statusText: async () => JSON.stringify(await site.status()),
    resume: async () => {
      await site.engine.control.resume((await run()).id, KIM);
    },
    enable: async () => uncordon(world, hv1),
    boot(this: void, fault?: RebootFault): void {
      if (fault === undefined) delete world.state.faults.reboots.hv1;
      else world.state.faults.reboots.hv1 = fault;
      if (hv1.power === 'on') cutPower(world, hv1);
      powerOn(world, hv1);
    },
  });
}

type RepairSite = Awaited<ReturnType<typeof openRepairSite>>;
type Act = (site: RepairSite) => unknown;

const failBoot =
  (fault: RebootFault): Act =>
  ({ world }) =>
    Object.assign(world.state.faults.reboots, { hv1: fault });

const failUpdate =
  (fault: 'installation fails' | 'initramfs cut off' | 'default kernel kept'): Act =>
  ({ hv1, servers }) => {
    hv1.packages = { ...hv1.packages, fault };
    for (const server of servers) delete server.metadata['nightshift:drain'];
  };

const FAILURES = {
  'does not boot': failBoot('never back'),
  'loses memory': failBoot('less memory'),
  'loses its compute service': failBoot('no service'),
  'boots its old kernel': failBoot('old kernel'),
  'fails in dpkg': failUpdate('installation fails'),
  'gets a broken initramfs': failUpdate('initramfs cut off'),
  // dnf reports success when a script of the kernel fails. A sound kernel that is passed over only blocks its host.
  'keeps its default kernel': (site) => {
    site.hv1.truncatedInitramfs = site.hv1.packages?.mirror?.kernel;
    return failUpdate('default kernel kept')(site);
  },
  'fails in dpkg beside its guests': ({ hv1 }) =>
    Object.assign(hv1.packages!, { fault: 'installation fails' }),
} satisfies Record<string, Act>;

function mend({ hv1, boot, events }: RepairSite): void {
  Object.assign(hv1, { truncatedInitramfs: undefined, pinnedKernel: undefined });
  Object.assign(hv1.packages!, { fault: undefined, unfinished: undefined });
  if (events('reboot asked').length > 0) boot();
}

const mendAndBoot =
  (kernel: string): Act =>
  async (site) => {
    mend(site);
    await site.skip(10 * MINUTE_MS);
    site.offer(kernel);
    const packages = new HostPackageState(site.world, site.hv1);
    packages.install(packages.pending());
    site.boot();
  };

export const REPAIRS = {
  'is not repaired': () => {},
  'is mended': mend,
  'is mended after eight days': (site) => site.skip(8 * DAY_MS).then(() => mend(site)),
  'is rebooted by hand': mendAndBoot(KERNEL),
  'is given a newer kernel': mendAndBoot(NEWER_KERNEL),
  'is taken back': ({ hv1, hv2, boot }) => {
    hv1.pinnedKernel = hv2.boot.kernel;
    boot();
  },
} satisfies Record<string, Act>;

export type Story = readonly [keyof typeof FAILURES, keyof typeof REPAIRS, 'resume' | 'enable'];

const BOOT_FAILURES = [
  'does not boot',
  'loses memory',
  'loses its compute service',
  'boots its old kernel',
] as const;
const UPDATE_FAILURES = ['fails in dpkg', 'gets a broken initramfs', 'keeps its default kernel'] as const;
const ALWAYS_POSSIBLE = ['is not repaired', 'is mended', 'is mended after eight days'] as const;

function combine(failures: readonly Story[0][], repairs: readonly Story[1][]): Story[] {
  return failures.flatMap((failure) =>
    repairs.flatMap((repair): Story[] => [
      [failure, repair, 'resume'],
      [failure, repair, 'enable'],
    ]),
  );
}

export const ALL_STORIES = [
  ...combine(BOOT_FAILURES, [...ALWAYS_POSSIBLE, 'is given a newer kernel', 'is taken back']),
  ...combine(UPDATE_FAILURES, [...ALWAYS_POSSIBLE, 'is given a newer kernel', 'is rebooted by hand']),
  ...combine(['fails in dpkg beside its guests'], ALWAYS_POSSIBLE),
];

export const STORY_TITLE = 'a host that %s and %s, followed by %s';

/** Returns on the morning after the failure, when an `earlierRelease` has been upgraded. */
export async function openFailedSite(
  failure: Story[0],
  options?: Record<string, Json>,
  earlierRelease?: Product,
): Promise<RepairSite> {
  const site = await openRepairSite(options, earlierRelease);
  FAILURES[failure](site);
  await site.skip(11 * HOUR_MS);
  await site.includeAllHosts();
  await site.pass(MINUTE_MS);
  return site;
}

export async function playRepair(
  [failure, repair, act]: Story,
  {
    killPoint,
    earlierRelease,
    accusesUnbootedKernel = false,
  }: { killPoint?: KillPoint; earlierRelease?: Product; accusesUnbootedKernel?: boolean } = {},
): Promise<void> {
  const site = await openFailedSite(failure, {}, earlierRelease);
  const { hv1, hv2, world } = site;
  // Releases up to 0.9.0 accused a kernel that had not run, and their stop stays.
  // Those up to 0.11.0 also stopped it after a single failed installation.
  const hasFailedToBoot = BOOT_FAILURES.some((one) => one === failure);
  const isKernelAccused = hasFailedToBoot
    ? failure !== 'boots its old kernel' || accusesUnbootedKernel
    : earlierRelease !== undefined;
  const stops = [...(isKernelAccused ? [`kernel ${KERNEL}`] : []), 'reboot-hypervisors'];
  const [oldKernel, runningBefore] = [hv2.boot.kernel, site.countRunning()];
  await REPAIRS[repair](site);
  await site.pass(15 * MINUTE_MS);
  expect([site.disabled(), await site.openBreakers()]).toEqual([['hv1'], stops]);

  // A kill just before the request for a reboot rightly needs a person. The runs of the next night are spared too.
  const killedAt =
    killPoint && site.killAtEachStep(killPoint, new RegExp(`"reboot hv1"|^(?!..${(await site.run()).id}")`));
  const actedAt = world.now;
  await site[act]();
  await site.pass(5 * MINUTE_MS);
  await site.skip(HOUR_MS);
  await site.pass(5 * MINUTE_MS);
  const after = [site.disabled(), await site.openBreakers(), site.countRunning()];
  const { needs } = await site.status();
  await site.skip(16 * HOUR_MS);

  const hasFallenBack =
    repair === 'is taken back' || (failure === 'boots its old kernel' && repair === 'is not repaired');
  if (hasFallenBack && !isKernelAccused) {
    expect(after).toEqual([[], [], 2]);
  } else if (hasFallenBack) {
    expect([after, hv2.boot.kernel]).toEqual([[[], [`kernel ${KERNEL}`], 2], oldKernel]);
  } else if (repair === 'is not repaired') {
    expect(after).toEqual([act === 'resume' ? ['hv1'] : [], expect.arrayContaining(stops), runningBefore]);
    expect([hv2.boot.kernel, site.events('moved').filter(({ at }) => at > actedAt)]).toEqual([oldKernel, []]);
    expect(needs.map(({ headline }) => headline).join()).toMatch(
      failure === 'does not boot' ? /hv1 (has not come back|(has )?failed)/ : /hv1 (has )?failed/,
    );
  } else {
    const kernel = repair === 'is given a newer kernel' ? NEWER_KERNEL : KERNEL;
    if (killedAt) expect([...killedAt].join()).toMatch(/uncordon hv1.*remember hv1/);
    expect([after, needs]).toEqual([[[], [], 2], []]);
    expect([hv1.boot.kernel, hv2.boot.kernel]).toEqual([kernel, kernel]);
  }
}
