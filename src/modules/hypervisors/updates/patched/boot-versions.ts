/** Reads from a host's packages which versions its next boot brings, and which QEMU its container gives to guests. */

import {
  type BootVersions,
  CONTAINER_QEMU,
  type Image,
  packageNameIn,
  sortByWeight,
} from '../../names/update.ts';
import type { HostPackages, PendingUpdate } from '../package-managers/host-packages.ts';
import { asImageVersion } from '../package-managers/libvirt-container.ts';
import { listComponents } from './components.ts';
import { compareKernels, compareSources } from './package-versions.ts';

/** `selected` are installed before that boot. */
export function findBootVersions(
  host: HostPackages,
  selected: readonly Pick<PendingUpdate, 'name' | 'kernel'>[],
): BootVersions {
  const changedSinceBoot = host.installed.filter(({ version, atBoot }) => atBoot?.version !== version);
  const added: string[] = [];
  const kept: string[] = [];
  for (const { name, packageNames, installed, installable } of listComponents(host)) {
    const isOwn = (pkg: { readonly name: string }): boolean => packageNames.includes(pkg.name);
    const number = selected.some(isOwn) ? installable : installed;
    if (packageNames.length === 0 || number === undefined) continue;
    const isNew = number !== installed || changedSinceBoot.some(isOwn);
    (isNew ? added : kept).push(`${name} ${number}`);
  }
  return { added: sortByWeight(added), kept, isKernelRebuilt: isKernelRebuilt(host, selected) };
}

/** Debian can update a kernel without changing its release. */
function isKernelRebuilt(
  host: HostPackages,
  selected: readonly Pick<PendingUpdate, 'kernel'>[],
): boolean | undefined {
  const { runningRelease, runningKernel, kernels } = host;
  const installed = kernels.find(({ release }) => release === runningRelease);
  if (installed === undefined || runningKernel === undefined) return undefined;
  return (
    selected.some(({ kernel }) => kernel === runningRelease) ||
    compareKernels(host)(installed.version, runningKernel) !== 0
  );
}

/** Undefined unless QEMU is in a container that could be read. */
export function findImage(host: HostPackages): Image | undefined {
  const qemu = host.installed.find(({ name }) => name === CONTAINER_QEMU);
  const { image, hasStartedAllGuests } = host.libvirtContainer ?? {};
  if (qemu === undefined || image === undefined) return undefined;
  const oldest = qemu.atBoot?.version;
  const hasOlderGuests =
    oldest === undefined ? !hasStartedAllGuests : compareSources(image)(oldest, qemu.version) < 0;
  return { version: asImageVersion(qemu.version), hasOlderGuests: hasOlderGuests || undefined };
}

/** Those of `versions` whose package the host now has in an older version, or not at all. */
export function listRemovedVersions(versions: readonly string[], host: HostPackages): string[] {
  const components = listComponents(host);
  return versions.filter(
    (version) =>
      !components.some(
        ({ name, installed, compare }) =>
          name === packageNameIn(version) &&
          installed !== undefined &&
          compare(installed, version.slice(name.length + 1)) >= 0,
      ),
  );
}
