/** Reads from a host's packages which versions of its drivers, QEMU, libvirt and microcode its next boot brings. */

import { type BootVersions, packageNameIn, sortByWeight } from '../../names/update.ts';
import type { HostPackages, PendingUpdate } from '../package-managers/host-packages.ts';
import { listComponents } from './components.ts';

/** `selected` are installed before that boot. QEMU in a container is left out, because no boot changes it. */
export function findBootVersions(
  host: HostPackages,
  selected: readonly Pick<PendingUpdate, 'name'>[],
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
  return { added: sortByWeight(added), kept };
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
