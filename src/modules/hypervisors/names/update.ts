/**
 * The identity of an update: the versions that a reboot newly brings to a machine. A version is a package's name and its
 * number, such as `kernel 6.1.0-51-amd64` or `qemu 1:7.2+dfsg-7`. Versions are stored, so never change their form.
 * A change without a version has a stand-in (`stand-ins.ts`).
 */

import { formatList } from '../../../common/format.ts';
import { describeBatch, isStandIn, STAND_IN_SORTS, sortOfStandIn, systemOfVersion } from './stand-ins.ts';

export type Update = {
  /** The kernel that the machine runs afterwards. */
  readonly kernel: string;
  /** Absent where only the kernel is meant. The need of a host that is due always has it. */
  readonly brings?: BootChange | undefined;
};

/** The versions of the drivers, QEMU, libvirt and microcode after a boot, by whether the previous boot had them. */
export type BootVersions = {
  readonly added: readonly string[];
  readonly kept: readonly string[];
  /** Whether the running kernel's release has got a new package. Absent if that is unknown. */
  readonly isKernelRebuilt?: boolean | undefined;
};

export type BootChange = BootVersions & {
  readonly previousKernel: string;
  /** The machine goes back to a kernel that it has run before, which needs no trial. */
  readonly isReturn?: true;
  /** The new versions that had passed their trial before this reboot, if others had not. */
  readonly tried?: readonly string[] | undefined;
};

/** The QEMU in a hypervisor's container. No boot changes it, but each guest that is moved or started there gets it. */
export type Image = {
  /** Such as `container/qemu 1:7.2+dfsg-7`. */
  readonly version: string;
  readonly hasOlderGuests?: true | undefined;
};

export const CONTAINER_QEMU = 'container/qemu';

const QEMU = /^(container\/)?qemu/;

/** Every kind of host has these, so they pass the first ring. The weightiest comes first. */
const SHARED_PACKAGES = [
  /^kernel /,
  QEMU,
  /^libvirt/,
  ...STAND_IN_SORTS.map((sort) => new RegExp(`^${sort} `)),
];

export function asKernelVersion(kernel: string): string {
  return `kernel ${kernel}`;
}

export function packageNameIn(version: string): string {
  return version.slice(0, version.indexOf(' '));
}

export function isImage(version: string): boolean {
  return packageNameIn(version) === CONTAINER_QEMU;
}

export function needsFirstRing(version: string): boolean {
  return SHARED_PACKAGES.some((pattern) => pattern.test(version));
}

export function sortByWeight(versions: readonly string[]): string[] {
  const sorted = versions.toSorted();
  const shared = SHARED_PACKAGES.flatMap((pattern) => sorted.filter((version) => pattern.test(version)));
  return [...new Set([...shared, ...sorted])];
}

/** The system with which the machine is reinstalled, such as `rocky 10*`. Undefined for any other update. */
export function findNewSystem({ brings }: Pick<Update, 'brings'>): string | undefined {
  return brings?.added.map(systemOfVersion).find((system) => system !== undefined);
}

/** A reboot that brings nothing else goes by the name of its kernel. The kernel of a new system is part of that system. */
export function hasNewKernel({ kernel, brings }: Update): boolean {
  if (findNewSystem({ brings }) !== undefined) return false;
  return brings?.previousKernel !== kernel || brings.isKernelRebuilt === true || brings.added.length === 0;
}

/** Nobody knows what a stand-in brings. */
export function mayBringQemu({ brings }: Update): boolean {
  return brings?.added.some((version) => isStandIn(version) || QEMU.test(version)) ?? true;
}

/** The machine was rebooted for something else, so harm on it accuses no update. */
export function bringsNothing({ kernel, brings }: Update): boolean {
  return brings?.previousKernel === kernel && brings.isKernelRebuilt === false && brings.added.length === 0;
}

/** An image reaches guests without a boot, so it is tried and stopped as an update of its own. */
export function asImageUpdate(version: string): Update {
  return { kernel: '', brings: { previousKernel: '', added: [version], kept: [] } };
}

/** The whole work on a hypervisor. If its guests run an older QEMU than their container, the drain brings them the new one. */
export function withImage(update: Update, image: Image | undefined): Update {
  if (!image?.hasOlderGuests) return update;
  const { kernel, brings = { previousKernel: '', added: [], kept: [] } } = update;
  return { kernel, brings: { ...brings, added: sortByWeight([...brings.added, image.version]) } };
}

/** What is new, with the weightiest first. It is never empty. */
export function listNewVersions(update: Update): readonly string[] {
  const { added = [] } = update.brings ?? {};
  return hasNewKernel(update) ? [asKernelVersion(update.kernel), ...added] : added;
}

/** All that the machine is known to run afterwards. */
export function listVersions({ kernel, brings }: Update): string[] {
  return [asKernelVersion(kernel), ...(brings?.added ?? []), ...(brings?.kept ?? [])];
}

/**
 * What a host brings to its guests once it has gone back from `abandoned`. The other versions of that update stay
 * installed, so their trial goes on, and harm is put down to them instead of to the older kernel.
 */
export function withKeptTrial({ kernel, brings }: Update, abandoned: Update | undefined): Update['brings'] {
  if (!brings?.isReturn) return brings;
  const cameWithKernel = abandoned?.brings?.added ?? [];
  const remaining = cameWithKernel.filter((one) => isStandIn(one) || brings.kept.includes(one));
  const added = sortByWeight([...brings.added, ...remaining]);
  if (added.length === 0) return brings;
  return { previousKernel: kernel, added, kept: brings.kept.filter((one) => !added.includes(one)) };
}

/** What the packages of a machine can show of the update. */
export function withoutStandIns({ kernel, brings }: Update): Update {
  return { kernel, brings: brings && { ...brings, added: brings.added.filter((one) => !isStandIn(one)) } };
}

/** Harm is put down to what was untried, and among that to the kernel alone. It is never empty. */
export function listSuspectedVersions(update: Update): readonly string[] {
  const { tried = [] } = update.brings ?? {};
  const all = listNewVersions(update);
  // The updates of a new system are on trial with it.
  const system = all.find((version) => systemOfVersion(version) !== undefined);
  if (system !== undefined) return [system];
  const untried = all.filter((version) => !tried.includes(version));
  const suspected = untried.length > 0 ? untried : all;
  return suspected.includes(asKernelVersion(update.kernel)) ? [asKernelVersion(update.kernel)] : suspected;
}

export function suspectsKernel(update: Update): boolean {
  return listSuspectedVersions(update).includes(asKernelVersion(update.kernel));
}

/** Whether harm on both machines speaks against the same version. */
export function isSameUpdate(one: Update, other: Update): boolean {
  const suspected = listSuspectedVersions(other);
  return listSuspectedVersions(one).some((version) => suspected.includes(version));
}

/**
 * A kernel's release as people say it: `6.1.0-51`. Only the usual flavour of a distribution is left out, so that two
 * kernels never look alike. Commands and JSON have the whole release.
 */
export function shortRelease(kernel: string): string {
  return kernel.replace(/(?<=\d)(?:-amd64|-generic|\.x86_64)$/, '');
}

/** `kernel 6.1.0-51`, `qemu 1:7.2+dfsg-7`, or `the firmware update of Tue 12 Jan`. */
export function describeVersion(version: string): string {
  if (packageNameIn(version) === 'kernel') return shortRelease(version);
  return systemOfVersion(version) ?? describeBatch(version) ?? version;
}

/** `kernel 6.1.0-51`, or `qemu 1:7.2+dfsg-7 and libvirt 9.0.0-4`. */
export function describeUpdate(update: Update): string {
  return formatList(listSuspectedVersions(update).map(describeVersion));
}

/** What people say that a machine gets. Undefined if it is merely rebooted, for a reason that has no name. */
export function describeGainOf(update: Update): string | undefined {
  if (bringsNothing(update)) return undefined;
  const versions = hasNewKernel(update) ? [asKernelVersion(update.kernel)] : listNewVersions(update);
  const named = versions.filter((version) => sortOfStandIn(version) !== 'changes');
  return named.length === 0 ? undefined : formatList(named.map(describeVersion));
}

/** The record of a loss or a silence has an update only if Nightshift has rebooted the machine. */
export function hasUpdate<Harm extends { readonly kernel?: string | undefined }>(
  harm: Harm,
): harm is Harm & Update {
  return harm.kernel !== undefined;
}
