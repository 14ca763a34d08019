/** Finds the updates that are worth a drain. Each is a sign that the host needs a reboot. */

import { formatList } from '../../../../common/format.ts';
import type { RebootSign } from '../../machine/probes/external-signs.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import type { PendingUpdate } from '../package-managers/host-packages.ts';
import { isDriver } from '../package-managers/package-roles.ts';
import type { Component } from '../patched/components.ts';
import { formatPackageRoles } from '../patched/describe-updates.ts';
import { listRoles, listRolesAwaitingBoot, type OutdatedComponents } from '../patched/outdated-components.ts';

/** Only the kernel, QEMU, libvirt and microcode cause a drain. Otherwise every library would move the whole fleet. */
export function findUpdateSigns(
  outdated: OutdatedComponents,
  selected: readonly PendingUpdate[],
  kernel: string | undefined,
): RebootSign[] {
  const signs: RebootSign[] = [];
  if (kernel !== undefined && outdated.pending.some(({ name }) => name === KERNEL))
    signs.push({ code: `install:${kernel}`, why: `kernel ${kernel} can be installed` });
  const others = outdated.pending.filter(({ role }) => role !== 'kernel');
  const updates = updatesOf(others, selected);
  if (updates.length > 0)
    signs.push({
      code: `install:${updates.map(({ name, version }) => `${name}=${version}`).join(',')}`,
      why: `an update of ${formatPackageRoles(listRoles(others))} can be installed`,
    });
  const inactive = listRolesAwaitingBoot(outdated);
  if (inactive.length > 0)
    signs.push({
      code: `inactive:${formatList(inactive)}`,
      why: `the host has not booted since the update of ${formatPackageRoles(inactive)}`,
    });
  return signs;
}

/** A loaded driver is replaced only by a boot. Without a standing rule, its update waits for the next kernel. */
export function findDriverSigns(
  { pending, installed }: OutdatedComponents,
  selected: readonly PendingUpdate[],
): RebootSign[] {
  const notLoaded = installed.map(({ name, installed: version }) => ({ name, version }));
  return [...updatesOf(pending, selected), ...notLoaded]
    .filter(({ name }) => isDriver(name))
    .map(({ name, version }) => ({
      code: `driver:${name}=${version}`,
      why: `the driver ${name} ${version} is not running yet`,
    }));
}

function updatesOf(components: readonly Component[], selected: readonly PendingUpdate[]): PendingUpdate[] {
  return selected.filter(({ name }) => components.some(({ packageNames }) => packageNames.includes(name)));
}
