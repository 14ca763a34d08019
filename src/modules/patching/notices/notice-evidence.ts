/** What the time of a scan proves: that a finding has outlasted automatic updates, or its deadline. */
import { type EvaluatedFinding, type EvaluatedServer, steadyDue } from '../findings/finding-history.ts';
import { autoUpdateWaitMs, type Policy } from '../policy/policy.ts';
import type { NoticeClock } from './notice-clock.ts';
import { askedSince, type NoticeTimes } from './notice-log.ts';

/**
 * When a finding that the poll shows was last observed, in milliseconds since 1970. `polledAt` stands in for a scan
 * without a time. After a failed login, an export may repeat what the last good scan found in the packages, so the
 * result is then 0.
 */
export function observedAt(
  { kind, shown }: EvaluatedFinding,
  { report }: EvaluatedServer,
  polledAt: number,
): number {
  if (kind === 'silence') return polledAt;
  if (report?.scanFailed && !shown?.outsideSystem) return 0;
  return Math.min(Date.parse(report?.lastReport ?? '') || polledAt, polledAt);
}

/**
 * `ahead`: the owner still has time. `missed`: a scan from after the deadline shows the finding. `needs scan`: the
 * deadline has passed, but the owner may have fixed the finding since it was last observed.
 */
export type DeadlineState = 'ahead' | 'missed' | 'needs scan';

export function deadlineState(
  finding: EvaluatedFinding,
  notified: NoticeTimes | undefined,
  { clock, observed }: { readonly clock: NoticeClock; readonly observed: number },
): DeadlineState {
  if (finding.due > clock.at) return 'ahead';
  const deadline = clock.askedBy(finding, askedSince(notified, finding, clock.at));
  if (deadline > clock.at) return 'ahead';
  return observed >= Date.parse(deadline) ? 'missed' : 'needs scan';
}

/**
 * Until when a first notice waits for automatic updates at most, in milliseconds since 1970; 0 if it does not wait. The
 * wait ends with a scan that is late enough and still shows the finding. The owner always keeps half of the time.
 */
export function waitsUntil(
  finding: EvaluatedFinding,
  observed: number,
  policy: Pick<Policy, 'waitForAutoUpdates' | 'preset'>,
): number {
  const { kind, since, exploited, rule } = finding;
  const waitMs = autoUpdateWaitMs(policy, kind);
  if (waitMs === 0 || exploited || rule?.critical || kind === 'silence') return 0;
  const found = Date.parse(since);
  return observed >= found + waitMs ? 0 : (found + Date.parse(steadyDue(finding))) / 2;
}
