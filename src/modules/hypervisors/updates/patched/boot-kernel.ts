/** Which kernel the boot loader of a host starts, now and after the pending updates. */

import type { InstalledKernel, JudgedHost } from '../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';

/** The package version of the kernel that boots next; undefined if no package has brought that kernel. */
export function nextKernelVersion(host: JudgedHost): string | undefined {
  const installed = host.kernels.find(({ release }) => release === host.nextKernel);
  if (installed !== undefined) return installed.version;
  if (host.nextKernel === host.runningRelease) return host.runningKernel;
  return PACKAGE_MANAGERS[host.manager].kernelVersion(host.nextKernel);
}

/** The boot loader starts the newest kernel, unless somebody has chosen another. */
export function isKernelPinned({
  manager,
  kernels,
  nextKernel,
}: Pick<JudgedHost, 'manager' | 'kernels' | 'nextKernel'>): boolean {
  const next = kernels.find(({ release }) => release === nextKernel);
  return (
    next === undefined ||
    kernels.some(({ version }) => PACKAGE_MANAGERS[manager].compare(version, next.version) > 0)
  );
}

/** The kernel that would boot after the pending updates; undefined if they would not change it. */
export function updatedKernel(host: JudgedHost): InstalledKernel | undefined {
  const { repositories, manager, kernels } = host;
  if (repositories.kind === 'unknown' || isKernelPinned(host)) return undefined;
  const pending = repositories.pending.flatMap(({ kernel, version, isHeld }) =>
    kernel === undefined || version === undefined || isHeld ? [] : [{ release: kernel, version }],
  );
  const { compare } = PACKAGE_MANAGERS[manager];
  const newest = [...kernels, ...pending].toSorted((a, b) => compare(a.version, b.version)).at(-1);
  return pending.find((kernel) => kernel === newest);
}
