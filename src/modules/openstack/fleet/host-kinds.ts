/**
 * Hosts are of one kind if their CPU model, their rough size and their devices for guests agree. A kind is remembered,
 * because a bad update may take away the very thing by which the host would be recognised.
 */

import { formatCount } from '../../../common/format.ts';
import { memoizeWeakly } from '../../../common/memoize.ts';
import type { Fleet, Hardware, Hypervisor, Server } from './cloud.ts';
import { cpuOf } from './migration-compatibility.ts';
import { listDevicesOf } from './pinned.ts';
import { physicalMbOf } from './resources.ts';

/** The stored name of its kind, such as `EPYC-Rome, 512 GiB, A100`. People read the one of `labelKind`. */
export const kindOf = memoizeWeakly((host: Hypervisor): string => {
  const { vendor, model, cpuTraits, ramGib, devices } = hardwareOf(host);
  const byTraits = cpuTraits > 0 && `${vendor ?? 'x86'} CPU with ${formatCount(cpuTraits, 'trait')}`;
  return [model ?? byTraits, `${ramGib} GiB`, ...devices].filter(Boolean).join(', ');
});

/** The label of the kind at a site that has no other. */
export const ONLY_KIND = 'all hypervisors';

/** Names a kind by what sets it apart from the site's other kinds, such as `512 GiB` or `AMD CPU, A100`. */
export function labelKind(kind: Hardware, site: readonly Hardware[]): string {
  const parts = [
    (one: Hardware) => labelCpu(one, site),
    ({ ramGib }: Hardware) => `${ramGib} GiB`,
    ({ devices }: Hardware) => devices.join(', '),
  ];
  const telling = parts.filter((partOf) => site.some((other) => partOf(other) !== partOf(kind)));
  if (telling.length === 0) return ONLY_KIND;
  return telling.flatMap((partOf) => partOf(kind) || []).join(', ') || 'ordinary hosts';
}

/** Where Nova names no model, only the number of its features tells one CPU of a vendor from another. */
function labelCpu({ model, vendor, cpuTraits }: Hardware, site: readonly Hardware[]): string {
  if (model !== undefined) return model;
  const cpu = `${vendor ?? 'unknown'} CPU`;
  const alike = site.filter((other) => other.model === undefined && other.vendor === vendor);
  const counts = new Set(alike.map((other) => other.cpuTraits));
  if (counts.size <= 1) return cpu;
  if (counts.size > 2) return `${cpu} with ${formatCount(cpuTraits, 'feature')}`;
  return `${cpu} with ${cpuTraits === Math.max(...counts) ? 'more' : 'fewer'} features`;
}

/** Without `withKinds`, this is only what Nova and Placement show of the host at present. */
export function hardwareOf(host: Hypervisor): Hardware {
  return host.hardware ?? observeAlone(host);
}

const observeAlone = memoizeWeakly((host: Hypervisor) => observeHardware(host, []));

/** False if it is unknown for either host. */
export function differInCpu(a: Hypervisor, b: Hypervisor, what: 'model' | 'vendor'): boolean {
  const ofA = hardwareOf(a)[what];
  return ofA !== undefined && ofA !== (hardwareOf(b)[what] ?? ofA);
}

export function hasDevices({ hardware, deviceClasses = [] }: Hypervisor): boolean {
  return (hardware?.devices ?? deviceClasses).length > 0;
}

/** The same fleet, in which each kind includes what the host's servers show, and what is `remembered` by its name. */
export function withKinds<F extends Pick<Fleet, 'hypervisors' | 'servers'>>(
  fleet: F,
  remembered: ReadonlyMap<string, { readonly hardware?: Hardware }> = new Map(),
): F {
  const pinned = fleet.servers.filter((server) => server.pinned !== undefined);
  const pinnedOn = Map.groupBy(pinned, ({ hypervisor }) => hypervisor);
  const hypervisors = fleet.hypervisors.map((host) => {
    const seen = observeHardware(host, pinnedOn.get(host.name) ?? []);
    return { ...host, hardware: mergeHardware(remembered.get(host.name)?.hardware ?? seen, seen) };
  });
  return { ...fleet, hypervisors };
}

/** libvirt's names for variants of one model, between which new microcode or a new libvirt moves a host. */
const VARIANT = /-(?:IBRS|IBPB|noTSX|v\d+)\b/g;

function observeHardware(host: Hypervisor, servers: readonly Server[]): Hardware {
  const { cpuInfo, deviceClasses = servers.flatMap(listDevicesOf) } = host;
  const traits = cpuOf(host);
  return {
    vendor: cpuInfo?.vendor ?? vendorByTraits(traits),
    model: cpuInfo?.model.replaceAll(VARIANT, ''),
    cpuTraits: traits.size,
    ramGib: roundUpMemory(physicalMbOf(host) / 1024),
    devices: [...new Set(deviceClasses.map((name) => name.replace(/^CUSTOM_/, '').toUpperCase()))].toSorted(),
  };
}

function vendorByTraits(traits: ReadonlySet<string>): string | undefined {
  if (['VMX', 'INTEL_VMX'].some((trait) => traits.has(trait))) return 'Intel';
  return ['SVM', 'AMD_SVM', 'SSE4A'].some((trait) => traits.has(trait)) ? 'AMD' : undefined;
}

/** To the next of 128, 192, 256, 384 and so on, because Placement leaves out what the host keeps for itself. */
function roundUpMemory(gib: number): number {
  if (gib <= 2) return Math.ceil(gib);
  const power = 2 ** Math.ceil(Math.log2(gib));
  return gib <= 0.75 * power ? 0.75 * power : power;
}

/** An update can rename a CPU. Only another vendor, or another model with more memory, shows a new machine. */
function mergeHardware(known: Hardware, seen: Hardware): Hardware {
  const hasOtherModel = known.model !== undefined && seen.model !== undefined && known.model !== seen.model;
  if (hasOtherModel && (seen.vendor !== known.vendor || seen.ramGib > known.ramGib)) return seen;
  return {
    vendor: known.vendor ?? seen.vendor,
    model: known.model ?? seen.model,
    cpuTraits: known.cpuTraits || seen.cpuTraits,
    ramGib: Math.max(known.ramGib, seen.ramGib),
    devices: known.devices.length > 0 ? known.devices : seen.devices,
  };
}
