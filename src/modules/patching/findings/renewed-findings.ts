/** Decides when a pending reboot or a count of updates stands for a new update, and so gets a new deadline. */
import { byName } from '../../../common/names.ts';
import { PENDING_UPDATES, REBOOT_REQUIRED } from '../policy/policy.ts';
import type { ReportedHost } from '../polls/patch-feed.ts';
import type { ServerHistory, TrackedFinding } from './finding-history.ts';

type RenewalFacts = Pick<ServerHistory, 'kernel' | 'updates'>;

/** What earlier reports have said about a server, and its present report. */
interface Reports {
  readonly before: RenewalFacts | undefined;
  readonly host: ReportedHost | undefined;
}

/** Such a finding has the same id for every update, unlike a CVE. */
export function isFlagOrCount({ id }: TrackedFinding): boolean {
  return id === REBOOT_REQUIRED || id === PENDING_UPDATES;
}

/** Whether the owner has done what the stored finding asked for, although the poll at `takenAt` shows its id. */
export function standsForNewUpdate(stored: TrackedFinding, takenAt: string, reports: Reports): boolean {
  if (!isFlagOrCount(stored) || takenAt <= stored.since) return false;
  if (stored.id === REBOOT_REQUIRED) return wasSeenFixed(stored, takenAt) || runsNewerKernel(reports);
  return wasSeenFixed(stored, takenAt) && !mayBeSameBacklog(reports);
}

/** What to store beside these findings, so that the next report can be compared with this one. */
export function renewalFactsOf(findings: readonly TrackedFinding[], reports: Reports): RenewalFacts {
  const { before, host } = reports;
  // The newest is kept, so that booting an older kernel and then the previous one gains no time.
  const newestKernel = runsNewerKernel(reports) ? host?.kernel : (before?.kernel ?? host?.kernel);
  const isOpen = (id: string) => findings.some((one) => one.id === id && one.resolvedAt === undefined);
  return {
    kernel: isOpen(REBOOT_REQUIRED) ? newestKernel : undefined,
    updates: isOpen(PENDING_UPDATES) ? host?.securityUpdates || before?.updates : undefined,
  };
}

/** Collectors also report 0 if the package manager fails. Until the finding is closed, only a lower count shows an update. */
function mayBeSameBacklog({ before, host }: Reports): boolean {
  return before?.updates !== undefined && (host?.securityUpdates ?? 0) >= before.updates;
}

/** One report is enough, because the next update may arrive before a second one. */
function wasSeenFixed({ resolvedAt, outcome, seenBy, missed }: TrackedFinding, takenAt: string): boolean {
  if (resolvedAt !== undefined) return outcome === 'fixed' && resolvedAt < takenAt;
  return seenBy.every((feed) => missed?.[feed]?.isFixed && missed[feed].at < takenAt);
}

/** Compares only the leading numbers, as in `6.8.0-51`, because another flavour is no update. */
function runsNewerKernel({ before, host }: Reports): boolean {
  const [earlier, present] = [before?.kernel, host?.kernel].map(
    (release) => release?.match(/^\d+(?:[.-]\d+)*/)?.[0],
  );
  return earlier !== undefined && present !== undefined && byName(present, earlier) > 0;
}
