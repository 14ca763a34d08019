/** Decides which kernel a machine goes back to, and when its pin ends. */

import type { BootLoader } from '../../machine/next-boot/boot-loader.ts';
import { compareReleases, findNewestLike, isNewerKernel } from '../../names/kernel-releases.ts';
import type { KernelHistory } from '../../tables/bad-kernels.ts';
import type { KernelPin } from '../../tables/last-seen.ts';
import type { KnownNeed } from '../../tables/reboot-need.ts';

type Kernels = Pick<BootLoader, 'running' | 'next' | 'installed'>;

export type PinChange =
  | { readonly kind: 'pin' }
  /** The machine is to boot its newest kernel again. */
  | { readonly kind: 'lift'; readonly kernel: string }
  /** The boot loader needs no change, but the record of its pin is out of date. */
  | { readonly kind: 'record'; readonly pin: KernelPin | undefined };

/** Undefined if the boot loader and its record are as they should be. */
export function decidePinChange(
  loader: Kernels & Pick<BootLoader, 'followsNewKernel'>,
  history: KernelHistory,
): PinChange | undefined {
  const { next, installed, followsNewKernel } = loader;
  const { pin, pinFailure, rejected, bad } = history;
  const newest = findNewestLike(next, installed);
  if (rejected.includes(next)) return { kind: 'pin' };
  if (pin?.kernel === next) {
    const isOver = !bad.includes(pin.insteadOf) || hasCorrection(pin, installed, bad);
    return isOver && !bad.includes(newest) ? { kind: 'lift', kernel: newest } : undefined;
  }
  if (pin === undefined && pinFailure === undefined) return undefined;
  // An operator who has pasted our commands has set our pin.
  const wasPasted = followsNewKernel && rejected.includes(newest);
  return { kind: 'record', pin: wasPasted ? { kernel: next, insteadOf: newest, newest } : undefined };
}

/** Whether a good kernel is installed that is newer than both the rejected one and the pin's `newest`. */
export function hasCorrection(pin: KernelPin, installed: readonly string[], bad: readonly string[]): boolean {
  return installed.some(
    (kernel) =>
      isNewerKernel(kernel, pin.insteadOf) &&
      compareReleases(kernel, pin.newest) > 0 &&
      !bad.includes(kernel),
  );
}

/** The kernels that could boot instead of `next`, the best first: the newest of those that the machine has run. */
export function listFallbacks(
  { running, next, installed }: Kernels,
  { bad, booted }: Pick<KernelHistory, 'bad' | 'booted'>,
): string[] {
  const hasRun = (kernel: string): number => Number(kernel === running || booted?.includes(kernel) !== false);
  return installed
    .filter((kernel) => (kernel === running || isNewerKernel(next, kernel)) && !bad.includes(kernel))
    .toReversed()
    .toSorted((a, b) => hasRun(b) - hasRun(a));
}

/** Whether the machine runs a rejected kernel, and may boot this one instead of going back first. */
export function isWayForward(
  running: string,
  kernel: string | undefined,
  { bad, rejected, pastFirstRing = [] }: KernelHistory,
): boolean {
  if (kernel === undefined || !rejected.includes(running)) return false;
  return isNewerKernel(kernel, running) && pastFirstRing.includes(kernel) && !bad.includes(kernel);
}

/** Undefined unless the next boot is a way back. From a rejected kernel, any older one is. */
export function judgeWayBack(
  { running, next }: Omit<Kernels, 'installed'>,
  { bad, rejected, booted }: KernelHistory,
): KnownNeed['goesBack'] {
  if (!isNewerKernel(running, next) || bad.includes(next)) return undefined;
  if (rejected.includes(running)) return 'rejected';
  return booted?.includes(next) === false ? undefined : 'pinned';
}
