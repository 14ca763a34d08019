/** A simulated hypervisor as seen by its own operating system: files, processes, domains and services. */

import { networkAgents, startNetworkAgent, stopNetworkAgent } from '../api/network-agents.ts';
import { domainName } from '../api/nova-rows.ts';
import { driversOf } from '../kernel-faults.ts';
import { reboot, startAgent, stopAgent } from '../power.ts';
import type { SimulatedHypervisor } from '../state.ts';
import type { World } from '../world.ts';
import { bootFilesOf, nextKernelOf } from './boot-loader.ts';
import { bootProgramsOf } from './boot-programs.ts';
import { runCeph } from './ceph.ts';
import { runOvsVsctl } from './open-vswitch.ts';
import { HostPackageState, systemFiles } from './packages.ts';
import type { ShellSession, SimulatedMachine } from './program.ts';
import { runReinstall } from './reinstall.ts';
import { TemporaryFiles } from './temporary-files.ts';
import { capacityFiles, deploymentFiles, type Guest, processFiles } from './virtualisation-files.ts';

const PACKAGE_LOCK = ['/proc/locks', '1: POSIX  ADVISORY  WRITE 20092 fe:00:402116 0 EOF\n'] as const;

export type OnMachineChange = (what: 'reboot' | 'service') => void;

export function machineOf(
  world: World,
  hypervisor: SimulatedHypervisor,
  onChange?: OnMachineChange,
): SimulatedMachine {
  const networkAgent = (name: string) => networkAgents(hypervisor).find(({ binary }) => binary === name);
  const { units = {} } = hypervisor;
  const domains = () =>
    world.aboard(hypervisor.host).map((server) => ({
      name: domainName(server),
      id: server.id,
      running: server.domain?.running === true,
      startedAt: server.domain?.startedAt,
      qemu: server.domain?.qemu,
    }));

  const packages = new HostPackageState(world, hypervisor);
  let known: { readonly version: string; readonly files: ReadonlyMap<string, string> } | undefined;
  const files = () => {
    const version = `${world.version} ${packages.contentAt}`;
    if (known?.version !== version)
      known = {
        version,
        files: filesOf(
          world,
          hypervisor,
          domains().filter(({ running }) => running),
        ),
      };
    return packages.isLocked ? new Map([...known.files, PACKAGE_LOCK]) : known.files;
  };

  return {
    get name() {
      return hypervisor.name;
    },
    get kernel() {
      return hypervisor.boot.kernel;
    },
    get bootedAt() {
      return hypervisor.boot.at;
    },
    get now() {
      return world.now;
    },
    get setup() {
      return hypervisor.setup;
    },
    get ceph() {
      return hypervisor.setup?.services?.includes('ceph-osd')
        ? (session: ShellSession) => runCeph(world, session)
        : undefined;
    },
    get ovsVsctl() {
      return hypervisor.setup?.hasBfd || hypervisor.setup?.hasMl2Ovs
        ? (session: ShellSession) => runOvsVsctl(world, hypervisor, session)
        : undefined;
    },
    get bootPrograms() {
      return bootProgramsOf(hypervisor, () => world.changed());
    },
    reinstall: (session) => runReinstall(world, session),
    boots: () => [...(hypervisor.earlierBoots ?? []), hypervisor.boot],
    packages,
    temporary: new TemporaryFiles(hypervisor, () => world.changed()),
    files,
    domains,
    qemuLogs: () => hypervisor.qemuLogs ?? {},
    failedUnits: () => (hypervisor.boot.fault === 'failed unit' ? ['openvswitch-switch.service'] : []),
    service: (name) => {
      if (Object.hasOwn(units, name)) return units[name];
      if (name === 'sshd') return 'active';
      if (name === 'libvirtd') return hypervisor.boot.fault === 'no libvirt' ? 'inactive' : 'active';
      const process = name === 'nova-compute' ? hypervisor.agent : networkAgent(name);
      return process && (process.since === null ? 'inactive' : 'active');
    },
    start: (name) => {
      onChange?.('service');
      const agent = networkAgent(name);
      if (Object.hasOwn(units, name)) units[name] = 'active';
      if (name === 'nova-compute') startAgent(world, hypervisor);
      if (agent !== undefined) startNetworkAgent(world, agent);
    },
    stop: (name) => {
      onChange?.('service');
      const agent = networkAgent(name);
      if (Object.hasOwn(units, name)) units[name] = 'inactive';
      if (name === 'nova-compute') stopAgent(world, hypervisor);
      if (agent !== undefined) stopNetworkAgent(world, agent);
    },
    reboot: () => {
      onChange?.('reboot');
      return reboot(world, hypervisor);
    },
    untilDown(connection) {
      const [down, { boots }] = [new AbortController(), hypervisor];
      const onClose = () =>
        hypervisor.power === 'off' || hypervisor.boots !== boots ? down.abort(connection.reason) : undefined;
      connection.addEventListener('abort', onClose, { once: true });
      return down.signal;
    },
    async sleep(ms, signal) {
      const end = world.now + ms;
      await world.until(() => signal.aborted || world.now >= end, end);
    },
  };
}

/** Sysfs entries of a watchdog, a network card with virtual functions, and of the GPUs. */
function devicesOf({
  boot,
  stock,
  installations,
  renamedCard,
}: SimulatedHypervisor): (readonly [string, string])[] {
  const card = `/sys/class/net/${(installations && renamedCard) || 'eno1'}`;
  const isWhole = boot.fault !== 'no devices';
  const gpus = Array.from({ length: isWhole ? stock.gpus : 0 }, (_, place) => `0000:${65 + place}:00.0`);
  const pci = (address: string, driver: string, id: string) =>
    [`/sys/bus/pci/devices/${address}/uevent`, `DRIVER=${driver}\nPCI_ID=${id}\n`] as const;
  return [
    [
      '/sys/bus/pci/devices/0000:00:04.0/uevent',
      `${boot.fault === 'new driver' ? 'DRIVER=i6300ESB timer\n' : ''}PCI_ID=8086:25AB\n`,
    ],
    pci('0000:3b:00.0', 'mlx5_core', '15B3:1017'),
    ['/sys/bus/pci/devices/0000:3b:00.0/sriov_numvfs', isWhole ? '8\n' : '0\n'],
    [`${card}/device/vendor`, '0x15b3\n'],
    [`${card}/device/uevent`, 'PCI_SLOT_NAME=0000:3b:00.0\n'],
    [`${card}/carrier`, '1\n'],
    ...(boot.fault === 'no uplink' ? [] : [[`${card}/master/uevent`, 'INTERFACE=ovs-system\n'] as const]),
    ...gpus.map((address) => pci(address, 'nvidia', '10DE:20B5')),
  ];
}

function filesOf(
  world: World,
  hypervisor: SimulatedHypervisor,
  guests: readonly Guest[],
): ReadonlyMap<string, string> {
  const { name, boot } = hypervisor;
  const next = nextKernelOf(hypervisor);
  return new Map([
    ['/etc/hostname', `${name}\n`],
    ['/proc/sys/kernel/random/boot_id', `${boot.id}\n`],
    ['/proc/cmdline', `${hypervisor.setup?.kernelArguments ?? ''}\n`],
    ...processFiles(hypervisor, guests),
    ...capacityFiles(hypervisor),
    ...deploymentFiles(hypervisor.setup),
    ...(hypervisor.setup?.files ?? []).map((path) => [path, ''] as const),
    ...systemFiles(hypervisor, new HostPackageState(world, hypervisor)),
    ...bootFilesOf(hypervisor, (kernel) => driversOf(world, hypervisor, kernel)),
    [
      '/proc/modules',
      driversOf(world, hypervisor, boot.kernel)
        .map(
          (driver) =>
            `${driver} 188416 0 - Live 0x0000000000000000${driver === hypervisor.setup?.vendorDriver?.name ? ' (POE)' : ''}\n`,
        )
        .join(''),
    ],
    ...devicesOf(hypervisor),
    ...Object.entries(hypervisor.temporaryFiles ?? {}),
    ['/sys/class/dmi/id/product_name', 'PowerEdge R640\n'],
    // The installation of a package writes these files. A pin in GRUB's settings does not.
    ...(next === boot.kernel ||
    (hypervisor.grubDefault !== undefined && boot.kernel === hypervisor.kernels.at(-1))
      ? []
      : [
          ['/run/reboot-required', '*** System restart required ***\n'] as const,
          ['/run/reboot-required.pkgs', `linux-image-${next}\n`] as const,
        ]),
  ]);
}
