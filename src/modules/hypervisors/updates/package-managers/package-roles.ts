/** Says whether a package belongs to the kernel, QEMU, libvirt or the microcode. That is its role. Other packages have none. */

import type { PackageRole } from '../../tables/updates.ts';
import type { HostPackages, PackageManagerName } from './host-packages.ts';
import { PACKAGE_MANAGERS } from './package-managers.ts';

const ROLES: readonly PackageRole[] = ['kernel', 'qemu', 'libvirt', 'microcode'];

export function packageRole(manager: PackageManagerName, name: string): PackageRole | undefined {
  return ROLES.find((role) => PACKAGE_MANAGERS[manager].roles[role].test(name));
}

/** Whether the package has kernel modules that are built apart from the kernel. */
export function isDriver(name: string): boolean {
  return /^kmod-(?!libs|devel)|-dkms(?:-|$)/.test(name);
}

/** The packages with the program that runs a guest. */
export const EMULATORS = [
  'qemu-system-x86',
  'qemu-system-x86-hwe',
  'qemu-system-arm',
  'qemu-system-arm-hwe',
  'qemu-kvm-core',
];

/** Whether the package has QEMU or libvirt itself, and not only a tool or a binding. */
export function isVirtualisationProgram(name: string): boolean {
  return EMULATORS.includes(name) || /^libvirt(?:0|-libs|-daemon)(?:-hwe)?$/.test(name);
}

/** `qemu` or `libvirt`, for the packages that deployment tools keep in a container. */
export function virtualisationRole(name: string): 'qemu' | 'libvirt' | undefined {
  // The container may have another distribution than its host. apt's patterns also match the names that dnf uses.
  const role = packageRole('apt', name);
  return role === 'qemu' || role === 'libvirt' ? role : undefined;
}

/** The role of a package on this host. The host's own QEMU and libvirt tools have none if no guest uses them. */
export function roleOn(host: HostPackages, name: string): PackageRole | undefined {
  const isUnusedTool = virtualisationRole(name) !== undefined && runsGuestsOnlyInContainer(host);
  return isUnusedTool ? undefined : packageRole(host.manager, name);
}

function runsGuestsOnlyInContainer({ containers, installed }: HostPackages): boolean {
  const hasLibvirtContainer = containers === 'libvirt';
  return hasLibvirtContainer && !installed.some(({ name }) => EMULATORS.includes(name));
}
