/** Which kernel files a host should download in case its repositories drop them, and which it no longer needs. */

import type { InstalledKernel, JudgedHost, PendingUpdate } from '../package-managers/host-packages.ts';
import { isDriver, roleOn } from '../package-managers/package-roles.ts';
import { nextKernelVersion, updatedKernel } from '../patched/boot-kernel.ts';
import { compareKernels } from '../patched/package-versions.ts';
import type { UpdatePlan } from '../reboot-need/plan-updates.ts';

export interface KernelFiles {
  /** The kernel that an upgrade would install, unless it is kept already. */
  readonly missing: (InstalledKernel & { readonly packages: readonly PendingUpdate[] }) | undefined;
  /** The versions that are no newer than the kernel that boots next. */
  readonly obsolete: readonly string[];
}

/** Debian and Ubuntu keep superseded kernels on offer, so only hosts with dnf keep files. */
export function judgeKernelFiles(host: JudgedHost, { kernel, selected }: UpdatePlan): KernelFiles {
  const { manager, repositories } = host;
  const kept = Object.keys((repositories.kind === 'known' && repositories.keptFiles) || {});
  const [next, newest] = [nextKernelVersion(host), updatedKernel(host)];
  const obsolete = kept.filter((version) => next !== undefined && compareKernels(host)(version, next) <= 0);
  if (manager !== 'dnf' || kernel === undefined || newest === undefined || kept.includes(newest.version))
    return { missing: undefined, obsolete };
  const packages = selected.filter(
    ({ name, version }) => roleOn(host, name) === 'kernel' && !isDriver(name) && version === newest.version,
  );
  return { missing: { ...newest, packages }, obsolete };
}
