/** The supported package managers, in the order in which they are looked for, and how their commands become root. */
import type { PackageRole } from '../../tables/updates.ts';
import { apt } from './apt.ts';
import { dnf } from './dnf.ts';
import type { HostPackages, PackageManagerName } from './host-packages.ts';
import type { PackageManager } from './package-manager.ts';

export const PACKAGE_MANAGERS: Readonly<Record<PackageManagerName, PackageManager>> = { apt, dnf };

/** Shell script that prints the name of the host's package manager. */
export const FIND_MANAGER = Object.entries(PACKAGE_MANAGERS)
  .map(([name, { isThere }]) => `if ${isThere}; then echo ${name}; exit; fi`)
  .join('\n');

export function isPackageManager(name: string | undefined): name is PackageManagerName {
  return name !== undefined && Object.hasOwn(PACKAGE_MANAGERS, name);
}

const ROLES: readonly PackageRole[] = ['kernel', 'qemu', 'libvirt', 'microcode'];

export function packageRole(manager: PackageManagerName, name: string): PackageRole | undefined {
  return ROLES.find((role) => PACKAGE_MANAGERS[manager].roles[role].test(name));
}

/** Whether the package has kernel modules that are built apart from the kernel. */
export function isDriver(name: string): boolean {
  return /^kmod-(?!libs|devel)|-dkms(?:-|$)/.test(name);
}

/** The packages with the program that runs a guest. */
export const EMULATORS = ['qemu-system-x86', 'qemu-system-arm', 'qemu-kvm-core'];

/** `qemu` or `libvirt`, for the packages that deployment tools keep in a container. */
export function virtualisationRole(name: string): 'qemu' | 'libvirt' | undefined {
  const role = packageRole('apt', name);
  return role === 'qemu' || role === 'libvirt' ? role : undefined;
}

/** The role of a package on this host. If guests can only run from a container, they use none of the host's tools. */
export function roleOn(
  { manager, containers, installed }: HostPackages,
  name: string,
): PackageRole | undefined {
  const isUnused =
    containers === 'libvirt' &&
    virtualisationRole(name) !== undefined &&
    !installed.some((hostPackage) => EMULATORS.includes(hostPackage.name));
  return isUnused ? undefined : packageRole(manager, name);
}

/** The command line that runs the package manager as root. sudo refuses instead of asking for a password. */
export function packageCommandAsRoot(
  { program, environment }: PackageManager,
  args: readonly string[],
): string[] {
  const command = [...environment, program, '"$@"'].join(' ');
  const script = `if [ "$(id -u)" = 0 ]; then ${command}; else sudo -n ${command}; fi`;
  return ['sh', '-c', script, program, ...args];
}
