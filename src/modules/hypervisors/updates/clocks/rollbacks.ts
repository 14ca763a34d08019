/** Opens an update again if a host has gone back to an older version. */

import { KERNEL } from '../../options/required-fixes.ts';
import type { AppliedUpdate, OpenUpdate } from '../../tables/security-updates.ts';
import type { HostPackages } from '../package-managers/host-packages.ts';
import { listComponents } from '../patched/components.ts';

/** Returns those of the applied updates that the host is no longer running. */
export function findRolledBack(applied: readonly AppliedUpdate[], host: HostPackages): AppliedUpdate[] {
  // Without package lists, a package that its source no longer builds would look like a rollback.
  const certain = listComponents(host).filter(
    ({ name }) => name === KERNEL || host.repositories.kind === 'known',
  );
  return certain.flatMap(({ name, running, installed, compare }) => {
    const currentVersion = running ?? installed;
    if (currentVersion === undefined) return [];
    return applied.filter(
      (update) => update.package === name && compare(currentVersion, update.version ?? update.running) < 0,
    );
  });
}

/** Reopens an update that was rolled back, with its original `firstSeen`. `advanceClocks` then finds its real stage. */
export function reopenUpdate({ package: name, version, running, firstSeen }: AppliedUpdate): OpenUpdate {
  return { package: name, version: version ?? running, firstSeen, stage: 'missing' };
}
