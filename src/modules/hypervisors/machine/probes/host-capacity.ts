/** What a host needs to run guests (libvirt, KVM, CPUs, memory and huge pages), and the checks that it still has it. */
import { formatCount } from '../../../../common/format.ts';
import type { HostCheck } from './check.ts';
import type { Comparison } from './differences.ts';
import { parseLines } from './host-boot.ts';
import type { HostGuests } from './host-guests.ts';

export type HostCapacity = {
  /** Whether a process of libvirt's daemon is running. */
  readonly libvirtRuns: boolean;
  readonly kvm: boolean;
  /** Number of CPUs that are online. */
  readonly cpus: number;
  readonly memoryKib: number;
  /** Number of huge pages by their size, such as `2048kB`. Sizes without pages are left out. */
  readonly hugePages: Readonly<Record<string, number>>;
};

/**
 * This shell script reads the capacity, and changes nothing. systemd creates /dev/kvm even if no module provides it, so
 * sysfs must agree.
 */
export const CAPACITY_PROBE = `
echo "libvirt_daemons=$(cat /proc/[0-9]*/comm 2>/dev/null | grep -cE '^(libvirtd|virtqemud)$')"
if [ -e /dev/kvm ] && [ -e /sys/class/misc/kvm ]; then echo "kvm=yes"; fi
echo "cpus=$(cat /proc/stat 2>/dev/null | grep -c '^cpu[0-9]')"
echo "memory=$(cat /proc/meminfo 2>/dev/null | sed -n 's/^MemTotal: *\\([0-9]*\\) kB$/\\1/p')"
grep -sH . /sys/kernel/mm/hugepages/*/nr_hugepages`;

/** Kernels reserve different amounts of memory for themselves and for a crash kernel. */
const TOLERATED_LOSS = { share: 0.02, atLeastKib: 256 * 1024 };

/** Parses the probe's output, which may contain other lines. What the host does not report counts as none. */
export function parseCapacity(text: string): HostCapacity {
  const fields = parseLines(text);
  const count = (key: string): number => Number(fields.get(key)) || 0;
  const pools = text.matchAll(/^\/sys\/kernel\/mm\/hugepages\/hugepages-(\d+kB)\/nr_hugepages:([1-9]\d*)$/gm);
  return {
    libvirtRuns: count('libvirt_daemons') > 0,
    kvm: fields.get('kvm') === 'yes',
    cpus: count('cpus'),
    memoryKib: count('memory'),
    hugePages: Object.fromEntries([...pools].map(([, size = '', pages]) => [size, Number(pages)])),
  };
}

/** Where libvirt cannot be asked, its daemon must at least be running again. A failure cannot be accepted. */
export function checkLibvirt(guests: HostGuests, before?: HostCapacity, after?: HostCapacity): HostCheck[] {
  const name = 'libvirt';
  if (!guests.known) return [{ name, ok: false, saw: guests.why }];
  if (guests.notAsked === undefined) return [{ name, ok: true, saw: 'libvirt is responding' }];
  if (!before?.libvirtRuns || after === undefined) return [];
  return after.libvirtRuns
    ? [{ name, ok: true, saw: `the libvirt daemon is running (${guests.notAsked})` }]
    : [{ name, ok: false, saw: 'the libvirt daemon is no longer running' }];
}

/** An operator cannot accept a failure of this check, because no guest would start. */
export function checkKvm(before: HostCapacity, after: HostCapacity): HostCheck[] {
  if (!before.kvm) return [];
  const lost =
    'KVM is no longer available (check that the kvm modules are loaded and that virtualisation is enabled in the firmware)';
  return [{ name: 'KVM', ok: after.kvm, saw: after.kvm ? 'available' : lost }];
}

/** One comparison for each resource that the host had. Only a loss is a difference. */
export function compareCapacity(before: HostCapacity, after: HostCapacity): Comparison[] {
  return [...compareCpus(before, after), ...compareMemory(before, after), ...compareHugePages(before, after)];
}

function compareCpus({ cpus: before }: HostCapacity, { cpus: after }: HostCapacity): Comparison[] {
  if (before === 0) return [];
  const text = `the host has ${formatCount(after, 'CPU')} online instead of ${before}`;
  return [
    { name: 'CPUs', unchanged: `${after} online`, differences: after < before ? [{ id: 'cpus', text }] : [] },
  ];
}

function compareMemory(
  { memoryKib: before }: HostCapacity,
  { memoryKib: after }: HostCapacity,
): Comparison[] {
  if (before === 0) return [];
  const isLost = before - after > Math.max(before * TOLERATED_LOSS.share, TOLERATED_LOSS.atLeastKib);
  const text = `the host has ${formatGib(after)} of memory instead of ${formatGib(before)}`;
  return [
    { name: 'memory', unchanged: formatGib(after), differences: isLost ? [{ id: 'memory', text }] : [] },
  ];
}

function compareHugePages(before: HostCapacity, after: HostCapacity): Comparison[] {
  const pools = Object.entries(before.hugePages).map(([size, pagesBefore]) => ({
    size,
    pagesBefore,
    pagesAfter: after.hugePages[size] ?? 0,
  }));
  if (pools.length === 0) return [];
  const unchanged = pools.map(({ size, pagesAfter }) => `${pagesAfter} of ${size}`).join(', ');
  const differences = pools
    .filter(({ pagesBefore, pagesAfter }) => pagesAfter < pagesBefore)
    .map(({ size, pagesBefore, pagesAfter }) => ({
      id: `hugepages:${size}`,
      text: `the host has ${formatCount(pagesAfter, 'huge page')} of ${size} instead of ${pagesBefore}`,
    }));
  return [{ name: 'huge pages', unchanged, differences }];
}

function formatGib(kib: number): string {
  return `${(kib / 1024 ** 2).toFixed(1)} GiB`;
}
