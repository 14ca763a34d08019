/** Which kernel the boot loader of a host starts, now and after the pending updates. */

import { isNewerKernel } from '../../names/kernel-releases.ts';
import type { HostPackages, InstalledKernel, JudgedHost } from '../package-managers/host-packages.ts';
import { PACKAGE_MANAGERS } from '../package-managers/package-managers.ts';
import { hasCorrection } from '../pins/pin-rules.ts';

/** The package version of the kernel that boots next; undefined if no package has brought that kernel. */
export function nextKernelVersion(host: JudgedHost): string | undefined {
  const installed = host.kernels.find(({ release }) => release === host.nextKernel);
  if (installed !== undefined) return installed.version;
  if (host.nextKernel === host.runningRelease) return host.runningKernel;
  return PACKAGE_MANAGERS[host.manager].kernelVersion(host.nextKernel);
}

type BootedKernels = Pick<JudgedHost, 'manager' | 'kernels' | 'nextKernel' | 'history'>;

/** Whether the boot loader would pass a new kernel over. Our own pin gives way to one. */
export function isKernelPinned(host: BootedKernels): boolean {
  const { pin, bad = [] } = host.history ?? {};
  const installed = host.kernels.map(({ release }) => release);
  const isOurs = pin?.kernel === host.nextKernel && !hasCorrection(pin, installed, bad);
  return !isOurs && bootsOlderKernel(host);
}

/** The boot loader starts the newest kernel, unless somebody has chosen another. */
export function bootsOlderKernel({ manager, kernels, nextKernel }: BootedKernels): boolean {
  const next = kernels.find(({ release }) => release === nextKernel);
  return (
    next === undefined ||
    kernels.some(({ version }) => PACKAGE_MANAGERS[manager].compare(version, next.version) > 0)
  );
}

/** The kernel that would boot after the pending updates; undefined if they would not change it. */
export function updatedKernel(host: JudgedHost): InstalledKernel | undefined {
  const newest = isKernelPinned(host) ? undefined : findNewestKernel(host);
  return newest === undefined || host.kernels.includes(newest) ? undefined : newest;
}

/** The newest kernel that is installed, or that an upgrade would install. */
export function findNewestKernel({
  repositories,
  manager,
  kernels,
}: HostPackages): InstalledKernel | undefined {
  const pending = (repositories.kind === 'known' ? repositories.pending : []).flatMap(
    ({ kernel, version, isHeld }) =>
      kernel === undefined || version === undefined || isHeld ? [] : [{ release: kernel, version }],
  );
  const { compare } = PACKAGE_MANAGERS[manager];
  return [...kernels, ...pending].toSorted((a, b) => compare(a.version, b.version)).at(-1);
}

/** The newest kernel, if the host is right to do without it: it is rejected, or it is stopped and a pin avoids it. */
export function findAvoidedKernel(host: JudgedHost): string | undefined {
  const { bad = [], rejected = [] } = host.history ?? {};
  const newest = findNewestKernel(host)?.release ?? '';
  return (bootsOlderKernel(host) ? bad : rejected).includes(newest) ? newest : undefined;
}

/** The newest kernel, if it succeeds a bad one that the boot loader passes over, or one that the host has gone back from. */
export function findCorrectedKernel(host: JudgedHost): string | undefined {
  const { bad = [], booted = [] } = host.history ?? {};
  const newest = findNewestKernel(host)?.release ?? '';
  const isBetween = (kernel: string): boolean =>
    isNewerKernel(kernel, host.nextKernel) && isNewerKernel(newest, kernel);
  return [...bad, ...booted].some(isBetween) ? newest : undefined;
}
