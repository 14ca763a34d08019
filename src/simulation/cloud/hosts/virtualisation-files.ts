/** The files of a simulated hypervisor that show its processes, its libvirt, and what it can offer to guests. */
import { memoize } from '../../../common/memoize.ts';
import type { HostSetup, SimulatedHypervisor } from '../state.ts';
import { SNAP_VIRSH } from './libvirt-programs.ts';
import { previousQemuBanner } from './packages.ts';

type File = readonly [path: string, content: string];

export interface Guest {
  readonly name: string;
  readonly startedAt?: number;
  readonly qemu?: string | undefined;
}

/** `domains` are the domains that libvirt runs. */
export function processFiles(hypervisor: SimulatedHypervisor, domains: readonly Guest[]): File[] {
  const { agent, boot, setup, packages } = hypervisor;
  const daemons = [
    'systemd',
    'sshd',
    ...(boot.fault === 'no libvirt' ? [] : ['libvirtd']),
    ...(agent.since === null ? [] : ['nova-compute']),
    ...(setup?.services ?? []),
  ];
  const strays = (setup?.strayGuests ?? []).map((name) => ({ name }));
  const processes: (Guest & { readonly argv: readonly string[] })[] = [
    ...daemons.map((name) => ({
      name,
      argv: [name],
      startedAt: name === 'libvirtd' ? packages?.image?.at : boot.at,
    })),
    ...[...domains, ...strays].map((guest) => qemuProcess(guest, setup)),
    // A thread of the kernel, which has no command line.
    ...(domains.length === 0 ? [] : [{ name: 'kvm', argv: [] }]),
  ];
  return processes.flatMap(({ name, argv, qemu, startedAt = boot.at }, index): File[] => {
    const pid = index === 0 ? 1 : 400 + index;
    const folder = `/proc/${pid}`;
    const ticks = Math.max(0, Math.floor((startedAt - boot.at) / 10));
    const isOlderGuest = name.startsWith('qemu') && startedAt < (packages?.image?.at ?? 0);
    return [
      ...(isOlderGuest
        ? [[`${folder}/exe`, `ELF\0${previousQemuBanner(hypervisor, qemu)}\n\0`] as const]
        : []),
      // The kernel keeps 15 characters of a name.
      [`${folder}/comm`, `${name.slice(0, 15)}\n`],
      [`${folder}/stat`, `${pid} (${name.slice(0, 15)}) S${' 0'.repeat(18)} ${ticks} 0\n`],
      [`${folder}/cmdline`, argv.map((word) => `${word}\0`).join('')],
    ];
  });
}

function qemuProcess({ name: guest, startedAt, qemu }: Guest, { setProcessName = false }: HostSetup = {}) {
  const option = `guest=${guest}${setProcessName ? `,process=qemu:${guest}` : ''},debug-threads=on`;
  return {
    name: setProcessName ? `qemu:${guest}` : 'qemu-system-x86_64',
    argv: ['/usr/bin/qemu-system-x86_64', '-name', option, '-S'],
    startedAt,
    qemu,
  };
}

/** What the deployment tool has left on the host. */
export function deploymentFiles({ libvirt }: HostSetup = {}): File[] {
  if (libvirt === 'snap') return [[SNAP_VIRSH, '']];
  if (libvirt !== 'docker' && libvirt !== 'podman') return [];
  const unit = `[Service]\nExecStart=/usr/bin/${libvirt} start -a nova_libvirt\n`;
  return [['/etc/systemd/system/kolla-nova_libvirt-container.service', unit]];
}

const listCpus = memoize((count: number) =>
  Array.from({ length: count }, (_, cpu) => `cpu${cpu} 0 0 0 0\n`).join(''),
);

export function capacityFiles({ boot, stock, boots }: SimulatedHypervisor): File[] {
  // No two boots report quite the same memory.
  const memoryKib = stock.ramMb * (boot.fault === 'less memory' ? 768 : 1024) - boots * 1204;
  return [
    ['/proc/stat', `cpu  0 0 0 0\n${listCpus(stock.vcpus)}btime ${Math.floor(boot.at / 1000)}\n`],
    ['/proc/meminfo', `MemTotal:       ${memoryKib} kB\n`],
    [
      '/sys/kernel/mm/hugepages/hugepages-2048kB/nr_hugepages',
      boot.fault === 'no huge pages' ? '0\n' : '64\n',
    ],
    ['/sys/kernel/mm/hugepages/hugepages-1048576kB/nr_hugepages', '0\n'],
    ['/dev/kvm', ''],
    ...(boot.fault === 'no KVM' ? [] : [['/sys/class/misc/kvm/dev', '10:232\n'] as const]),
  ];
}
