/**
 * Decides from the checks of all machines whether the repositories have withdrawn a kernel. One machine cannot tell,
 * because the loss of one of its repositories looks the same.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { isNewerKernel } from '../../names/kernel-releases.ts';
import type { CheckedKernels, HostEvidence } from '../../tables/fix-evidence.ts';

/** A kernel that the repositories of a machine had at its latest check, with the date of their content. */
type Offer = NonNullable<CheckedKernels['offered']>;

export type MachineKernels = Partial<Pick<CheckedKernels, 'running' | 'next'>> & {
  readonly offers: readonly Offer[];
  /** The last offer of an installed kernel that its repositories have dropped without a successor. */
  readonly dropped?: Offer | undefined;
  /** The newest installed kernel that its repositories have offered. */
  readonly installed?: string | undefined;
};

export function toMachineKernels({ answer, failure }: HostEvidence): MachineKernels {
  const { running, next, offered, isWithdrawn } = answer?.kernels ?? {};
  const { pendingKernel, contentAt = 0 } = answer?.updates ?? {};
  const pending = pendingKernel === undefined ? [] : [{ kernel: pendingKernel, contentAt }];
  return {
    running,
    next,
    installed: offered?.kernel,
    offers: offered === undefined || isWithdrawn ? pending : [offered, ...pending],
    // A machine that no longer answers may have missed the successor.
    dropped: isWithdrawn && failure === undefined ? offered : undefined,
  };
}

export function listWithdrawnKernels(machines: readonly MachineKernels[]): string[] {
  const dropped = Map.groupBy(
    machines.flatMap((machine) => machine.dropped ?? []),
    ({ kernel }) => kernel,
  );
  return [...dropped].flatMap(([kernel, lastOffers]) => {
    // A stale mirror does not contradict several machines, but anything contradicts a single one.
    const since = lastOffers.length === 1 ? -1 : Math.max(...lastOffers.map(({ contentAt }) => contentAt));
    const contradicting = machines.filter(({ offers }) =>
      offers.some((offer) => offer.contentAt > since && isOrSucceeds(offer.kernel, kernel)),
    );
    return lastOffers.length > contradicting.length ? kernel : [];
  });
}

/**
 * Whether a kernel that was found to be withdrawn at `since` is on offer again, or has been removed from all machines. A
 * successor ends nothing yet, because machines would boot this kernel until that is installed.
 */
export function hasWithdrawalEnded(
  kernel: string,
  since: EpochMs,
  machines: readonly MachineKernels[],
): boolean {
  if (listWithdrawnKernels(machines).includes(kernel)) return false;
  const offers = machines.flatMap((machine) => machine.offers);
  if (offers.some((offer) => offer.kernel === kernel && offer.contentAt > since)) return true;
  const known = machines.flatMap(({ running, next, installed }) => [running, next, installed]);
  return ![...known, ...offers.map((offer) => offer.kernel)].some(
    (other) => other !== undefined && isOrSucceeds(other, kernel),
  );
}

/** A kernel of another series, such as one of another release of the distribution, is no successor. */
function isOrSucceeds(other: string, kernel: string): boolean {
  const seriesOf = (release: string) => release.split('.', 2).join();
  return other === kernel || (seriesOf(other) === seriesOf(kernel) && isNewerKernel(other, kernel));
}
