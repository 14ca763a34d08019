/** Postpones due dates that would be unfair: those of a stopped server, and that of the reboot after an update. */
import { DAY_MS } from '../../../common/time/duration.ts';
import { REBOOT_REQUIRED } from '../policy/policy.ts';
import type { TrackedFinding } from './finding-history.ts';
import { toIsoSeconds } from './finding-lifecycle.ts';

interface Pause {
  /** The previous poll, if the server was stopped then too. */
  readonly pausedAt: string | undefined;
  readonly takenAt: string;
  readonly lastReport: string | undefined;
}

/** Adds a day for each day on which the server is stopped. A due date that had passed before stays as it is. */
export function pauseDeadlines(
  findings: readonly TrackedFinding[],
  { pausedAt, takenAt, lastReport }: Pause,
): readonly TrackedFinding[] {
  const hasRunMeanwhile =
    lastReport !== undefined && pausedAt !== undefined && Date.parse(lastReport) > Date.parse(pausedAt);
  const days = pausedAt === undefined ? 1 : dayNumber(takenAt) - dayNumber(pausedAt);
  if (hasRunMeanwhile || days <= 0) return findings;
  return findings.map((finding) => {
    if (finding.resolvedAt !== undefined || finding.due <= (pausedAt ?? takenAt)) return finding;
    return { ...finding, due: toIsoSeconds(new Date(Date.parse(finding.due) + days * DAY_MS)) };
  });
}

/** A reboot that has just become necessary is due no earlier than the first deadline that the owner had for updates. */
export function keepTimeForReboot(
  findings: readonly TrackedFinding[],
  before: readonly TrackedFinding[],
): readonly TrackedFinding[] {
  const reboot = findings.find(isOpenReboot);
  if (reboot === undefined || before.some(isOpenReboot)) return findings;
  const openUpdates = before.filter(({ kind, resolvedAt }) => kind !== 'silence' && resolvedAt === undefined);
  const [firstUpdateDue] = openUpdates.map((update) => update.due).toSorted();
  if (firstUpdateDue === undefined || firstUpdateDue <= reboot.due) return findings;
  return findings.map((finding) => (finding === reboot ? { ...reboot, due: firstUpdateDue } : finding));
}

function isOpenReboot({ id, resolvedAt }: TrackedFinding): boolean {
  return id === REBOOT_REQUIRED && resolvedAt === undefined;
}

function dayNumber(instant: string): number {
  return Math.floor(Date.parse(instant) / DAY_MS);
}
