/** Sorts the components that a host does not run in their newest version by how far their update has come. */

import type { UpdateStage } from '../../tables/security-updates.ts';
import type { PackageRole } from '../../tables/updates.ts';
import type { HostPackages } from '../package-managers/host-packages.ts';
import { type Component, listComponents, listUpdates } from './components.ts';

/** The components that the host is not running in their newest version. `held` ones would not be installed by an upgrade. */
export type OutdatedComponents = Readonly<Record<'installed' | 'pending' | 'held', readonly Component[]>>;

export function findOutdated(host: HostPackages): OutdatedComponents {
  const components = listComponents(host);
  const atStage = (wanted: UpdateStage) =>
    components.filter((component) => listUpdates(component).some(({ stage }) => stage === wanted));
  return { installed: atStage('installed'), pending: atStage('pending'), held: atStage('held') };
}

/** A role is the kernel, QEMU, libvirt or the microcode. Kernels have a check of their own, and libvirt restarts by itself. */
export function listRolesAwaitingBoot({ installed }: OutdatedComponents): PackageRole[] {
  return listRoles(installed).filter((role) => role === 'qemu' || role === 'microcode');
}

export function listRoles(components: readonly Component[]): PackageRole[] {
  return [...new Set(components.map(({ role }) => role))];
}
