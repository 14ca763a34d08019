/** The small site on which a cell of either table is played. Its owners agree to restarts, and its operators do nothing. */

import { DAY_MS, HOUR_MS } from '../../../src/common/time/duration.ts';
import { installNetwork } from '../../../src/simulation/cloud/api/network-agents.ts';
import type { LoggedEvent } from '../../../src/simulation/cloud/log.ts';
import { fleetFile } from '../../support/fleet-file.ts';
import { GPU, KERNEL } from '../bench/life-fleet.ts';
import type { Agenda } from '../promises/agenda.ts';
import { logged } from '../promises/checker/check.ts';
import { requestReboots } from '../promises/events/operators.ts';
import { followOwnersMails } from '../promises/people/owners.ts';
import { hasBooted, qemuVersion } from '../promises/site/archive.ts';
import { OWN_COMMAND } from '../promises/site/own-command.ts';
import { selectSnapshot } from '../promises/site/settings.ts';
import { openSite, type Site } from '../promises/site/site.ts';
import { FIRST_MORNING } from '../promises/site/start.ts';
import { readBreakers } from '../promises/views.ts';
import { readNews } from '../promises/wording.ts';

export const BOOTED_UPDATES = ['a kernel', 'QEMU alone'] as const;
export const WITHOUT_VERSION = ['firmware', 'a snapshot', 'an own command', 'plain requests'] as const;
export const UPDATES = [...BOOTED_UPDATES, 'an image', ...WITHOUT_VERSION] as const;
export const NETWORKS = ['OVN', 'ML2/OVS'] as const;

export type Update = (typeof UPDATES)[number];
export type Network = (typeof NETWORKS)[number];
export type Trace = Parameters<typeof openSite>[1];

const INTEL = { vendor: 'Intel', model: 'Cascadelake-Server', features: ['avx2', 'rdseed'] };
const KINDS = {
  intel: { gib: 256, cpu: ['HW_CPU_X86_AVX2', 'HW_CPU_X86_VMX'], cpuInfo: INTEL },
  zen: {
    gib: 512,
    cpu: ['HW_CPU_X86_AVX2', 'HW_CPU_X86_SVM'],
    cpuInfo: { ...INTEL, vendor: 'AMD', model: 'EPYC-Rome' },
  },
  gpu: { gib: 768, cpu: ['HW_CPU_X86_AVX2', 'HW_CPU_X86_VMX'], cpuInfo: INTEL },
};

interface Pool {
  readonly kind: keyof typeof KINDS;
  readonly hosts: number;
  readonly guestsOnEach: number;
}

/** Each pool is a host type. As with Kolla's settings, Nova compares no CPUs. */
export async function openSmallSite(pools: readonly Pool[], network: Network, trace: Trace): Promise<Site> {
  const fleet = fleetOf(pools);
  const layout = { seed: 8, hypervisors: fleet.hypervisors.length, gpuNodes: 0, percentFull: 40 };
  const site = await openSite({ ...layout, repairs: 'nothing', hasAttentiveOperators: false }, trace, fleet);
  site.world.state.skipsCpuCheck = true;
  installNetwork(site.world, network);
  return site;
}

function fleetOf(pools: readonly Pool[]) {
  const hosts = pools.flatMap((pool) =>
    Array.from({ length: pool.hosts }, (_, i) => ({
      name: `${pool.kind}${i + 1}`,
      ...pool,
      ...KINDS[pool.kind],
    })),
  );
  const hypervisors = hosts.map(({ name, kind, gib, cpu, cpuInfo }) => [
    name,
    { vcpus: 64, ramMb: gib * 1024, diskGb: 4000, cpu, cpuInfo, kernel: KERNEL, aggregates: [kind] },
  ]);
  const servers = hosts.flatMap(({ name, kind, gib, guestsOnEach }, i) =>
    Array.from({ length: guestsOnEach }, () => ({
      hypervisor: name,
      aggregate: kind,
      project: `p${i}`,
      vcpus: 4,
      ramMb: Math.floor((gib * 400) / guestsOnEach),
      diskGb: 20,
      ...(kind === 'gpu' && GPU),
    })),
  );
  return fleetFile({
    name: 'kinds',
    hypervisors: Object.fromEntries(hypervisors),
    servers: Object.fromEntries(servers.map((server, i) => [`vm-${101 + i}`, server])),
  });
}

/** A snapshot and an own command bring a QEMU. They change the settings, so reload those afterwards. */
export async function publish(site: Site, update: Update): Promise<void> {
  const { nextKernel, newest } = site.archive;
  if (update === 'an image') return deployImage(site, newest.qemu + 1);
  if (isRequested(update)) return requestReboots(site, site.hosts(), { firmware: update === 'firmware' });
  if (update === 'a snapshot') site.archive.usesSnapshots = true;
  await site.publish(update === 'a kernel' ? { kernel: nextKernel } : { qemu: newest.qemu + 1 });
  if (update === 'a snapshot') Object.assign(site.options, selectSnapshot(site.archive.newest.snapshot));
  if (update === 'an own command') Object.assign(site.options, OWN_COMMAND);
}

export function isRequested(update: Update): boolean {
  return update === 'firmware' || update === 'plain requests';
}

/** Replaces libvirt's container on all hypervisors at once, as Kolla does. Running guests keep their QEMU. */
export function deployImage(site: Site, qemu: number): void {
  for (const host of site.hosts()) {
    host.setup = { ...host.setup, libvirt: 'docker' };
    host.packages = { ...host.packages, image: { qemu: qemuVersion(qemu), at: site.world.now } };
  }
  site.world.changed();
}

/** Whether the machine has booted the newest update, or all its guests run the QEMU of its new image. */
export function isPatched(site: Site, name: string): boolean {
  const { host, packages } = site.world.named(name);
  if (packages?.image)
    return site.world.aboard(host).every(({ domain }) => domain?.qemu === packages.image?.qemu);
  const boot = logged(site, 'booted').findLast(({ hypervisor }) => hypervisor === name);
  return boot !== undefined && hasBooted(boot, site.archive.newest);
}

/** Calls `listener` at the very moment of each further event in the cloud. */
export function listen({ world }: Site, listener: (event: LoggedEvent) => void): void {
  const record = world.record.bind(world);
  world.record = (event) => {
    record(event);
    listener(world.log.at(-1)!);
  };
}

/** Plays until the next morning, on which owners answer their mails. */
export async function passNight(site: Site, agenda: Agenda): Promise<void> {
  const { world, relay } = site;
  const mailsRead = relay.mails.length;
  const morning = FIRST_MORNING + (Math.floor((world.now - FIRST_MORNING) / DAY_MS) + 1) * DAY_MS;
  await agenda.passUntil(morning);
  await followOwnersMails(
    site,
    relay.mails.slice(mailsRead).filter((mail) => readNews(mail).some(({ kind }) => kind === 'question')),
  );
}

/** The simulated daemon rarely looks while nothing happens, so this also wakes it for its next hourly reading. */
export function doLater({ world }: Site, agenda: Agenda, ms: number, take: () => void): void {
  agenda.add({ at: world.now + ms, take });
  agenda.add({ at: world.now + ms + HOUR_MS, take() {} });
}

export async function readStops(site: Site): ReturnType<typeof readBreakers> {
  return (await readBreakers(site)).filter(({ state }) => state === 'open');
}
