/** Decides when a pending reboot or a count of updates stands for a new update, and so gets a new deadline. */
import { byName } from '../../../common/names.ts';
import { PENDING_UPDATES, REBOOT_REQUIRED } from '../policy/policy.ts';
import type { TrackedFinding } from './finding-history.ts';

interface Kernels {
  /** See `ServerHistory.kernel`. */
  readonly before: string | undefined;
  readonly running: string | undefined;
}

/** Such a finding has the same id for every update, unlike a CVE. */
export function isFlagOrCount({ id }: TrackedFinding): boolean {
  return id === REBOOT_REQUIRED || id === PENDING_UPDATES;
}

/** Whether the owner has done what the stored finding asked for, although the poll at `takenAt` shows its id. */
export function standsForNewUpdate(stored: TrackedFinding, takenAt: string, kernels: Kernels): boolean {
  if (!isFlagOrCount(stored) || takenAt <= stored.since) return false;
  return wasSeenFixed(stored, takenAt) || (stored.id === REBOOT_REQUIRED && runsNewerKernel(kernels));
}

/** The newest is kept, so that booting an older kernel and then the previous one gains no time. */
export function newestKernel(kernels: Kernels): string | undefined {
  return runsNewerKernel(kernels) ? kernels.running : (kernels.before ?? kernels.running);
}

/** One report is enough, because the next update may arrive before a second one. */
function wasSeenFixed({ resolvedAt, outcome, seenBy, missed }: TrackedFinding, takenAt: string): boolean {
  if (resolvedAt !== undefined) return outcome === 'fixed' && resolvedAt < takenAt;
  return seenBy.every((feed) => missed?.[feed]?.isFixed && missed[feed].at < takenAt);
}

/** Compares only the leading numbers, as in `6.8.0-51`, because another flavour is no update. */
function runsNewerKernel({ before, running }: Kernels): boolean {
  const [earlier, present] = [before, running].map((release) => release?.match(/^\d+(?:[.-]\d+)*/)?.[0]);
  return earlier !== undefined && present !== undefined && byName(present, earlier) > 0;
}
