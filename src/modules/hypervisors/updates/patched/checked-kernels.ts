/** Follows from check to check which kernels a machine has run, and whether its repositories have withdrawn one. */

import { isNewerKernel } from '../../names/kernel-releases.ts';
import type { CheckedKernels } from '../../tables/fix-evidence.ts';
import type { JudgedHost } from '../package-managers/host-packages.ts';
import { compareKernels, isAheadOfOffer, isKernelOnOffer } from './package-versions.ts';

export function checkKernels(
  host: JudgedHost,
  earlier: CheckedKernels | undefined,
): CheckedKernels | undefined {
  const { runningRelease: running, nextKernel: next } = host;
  if (running === undefined) return undefined;
  const booted = host.kernels
    .map(({ release }) => release)
    .filter(
      (kernel) => kernel === running || (earlier?.booted.includes(kernel) ?? isNewerKernel(running, kernel)),
    );
  return { running, next, booted, ...followOffer(host, earlier) };
}

type Offer = Pick<CheckedKernels, 'offered' | 'isWithdrawn'>;

/**
 * A failed refresh shows nothing. A pruned mirror has a newer kernel or none at all, and one that has gone back in time has
 * no newer content.
 */
function followOffer(host: JudgedHost, { offered, isWithdrawn }: Offer = {}): Offer {
  const { repositories, kernels } = host;
  if (repositories.kind === 'unknown' || repositories.refreshFailure !== undefined)
    return { offered, isWithdrawn };
  const { contentAt } = repositories;
  const newest = kernels.toSorted((a, b) => compareKernels(host)(a.version, b.version)).at(-1);
  if (newest === undefined || contentAt === undefined) return {};
  const earlierAt = offered?.kernel === newest.release ? offered.contentAt : undefined;
  // A dry run reads lists of its own, so a later check may see older ones.
  if (earlierAt !== undefined && contentAt <= earlierAt) return { offered, isWithdrawn };
  if (isKernelOnOffer(host, newest)) return { offered: { kernel: newest.release, contentAt } };
  return earlierAt === undefined ? {} : { offered, isWithdrawn: isAheadOfOffer(host, newest) || undefined };
}
