/** Arithmetic and formatting for amounts of resources. */
import { formatCount } from '../../../common/format.ts';
import type { Hypervisor, Resources } from './cloud.ts';

/** `14 GiB of memory, 2 vCPU`: the positive amounts only. */
export function amounts({ ramMb, vcpus, pcpus = 0, diskGb }: Resources): string {
  const parts = [
    ramMb > 0 ? `${gib(ramMb)} of memory` : '',
    vcpus > 0 ? `${vcpus} vCPU` : '',
    pcpus > 0 ? formatCount(pcpus, 'dedicated CPU') : '',
    diskGb > 0 ? `${diskGb} GiB of disk` : '',
  ];
  return parts.filter((part) => part !== '').join(', ');
}

/** One decimal below 10: `1.5 GiB`, `104 GiB`. */
function gib(mb: number): string {
  const amount = mb / 1024;
  return `${amount < 10 ? Math.round(amount * 10) / 10 : Math.round(amount)} GiB`;
}

export const NOTHING: Resources = { vcpus: 0, ramMb: 0, diskGb: 0 };

/** Placement's class of dedicated CPUs, and their name among the extra resources of a fleet file. */
export const PCPU = 'PCPU';

/** To be spread into `Resources`, where zero dedicated CPUs are left out. */
export function dedicated(pcpus: number | undefined): { readonly pcpus: number } | undefined {
  return pcpus ? { pcpus } : undefined;
}

/** Free capacity. Never negative, although the usage may exceed a lowered allocation ratio. */
export function freeOn({ capacity, used }: Hypervisor): Resources {
  const left = minus(capacity, used);
  return {
    vcpus: Math.max(0, left.vcpus),
    ramMb: Math.max(0, left.ramMb),
    diskGb: Math.max(0, left.diskGb),
    ...dedicated(Math.max(0, left.pcpus ?? 0)),
  };
}

/** The memory that its guests can use at the same time. */
export function physicalMbOf({ physicalRamMb, capacity }: Hypervisor): number {
  return physicalRamMb ?? capacity.ramMb;
}

/** The share of its physical memory that is allocated. It is above 1 if memory is overcommitted. */
export function memoryShareOf(host: Hypervisor): number {
  return host.used.ramMb === 0 ? 0 : host.used.ramMb / physicalMbOf(host);
}

export function fits(size: Resources, free: Resources): boolean {
  return (
    size.vcpus <= free.vcpus &&
    size.ramMb <= free.ramMb &&
    size.diskGb <= free.diskGb &&
    (size.pcpus ?? 0) <= (free.pcpus ?? 0)
  );
}

export function plus(a: Resources, b: Resources): Resources {
  return {
    vcpus: a.vcpus + b.vcpus,
    ramMb: a.ramMb + b.ramMb,
    diskGb: a.diskGb + b.diskGb,
    ...dedicated((a.pcpus ?? 0) + (b.pcpus ?? 0)),
  };
}

export function minus(a: Resources, b: Resources): Resources {
  return {
    vcpus: a.vcpus - b.vcpus,
    ramMb: a.ramMb - b.ramMb,
    diskGb: a.diskGb - b.diskGb,
    ...dedicated((a.pcpus ?? 0) - (b.pcpus ?? 0)),
  };
}
