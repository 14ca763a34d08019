/** Decides whether a finding triggers a notice now and, if not, when it will. */
import { type EvaluatedFinding, steadyDue } from '../findings/finding-history.ts';
import type { EscalationStep, Policy } from '../policy/policy.ts';
import type { NoticeClock } from './notice-clock.ts';
import { deadlineState, waitsUntil } from './notice-evidence.ts';
import { askedSince, type NoticeKind, type NoticeTimes } from './notice-log.ts';

/** `news`: the reason for a notice; `quiet`: why none is due. */
export type NoticeTrigger =
  | { readonly news: Exclude<NoticeKind, 'contact'>; readonly why: string }
  /** `nextAt` is the time of the next notice if nothing changes, in ms since 1970. */
  | { readonly quiet: QuietReason; readonly nextAt?: number };

/** `over` means that the finding was resolved before its owner heard of it. `Hold` explains the other reasons. */
export type QuietReason =
  'grace' | 'answered' | 'exempt' | 'not shown' | 'contradictory' | 'over' | 'too new' | 'needs scan';

/** Whether its owner can be asked about the finding: it is open, this poll shows it, and a rule matches it. */
export function isNotifiable(finding: EvaluatedFinding): boolean {
  const { standing, shown, rule } = finding;
  return standing === 'open' && shown !== undefined && rule !== undefined && !contradictsItself(finding);
}

/** The feed calls a version vulnerable, and names the same version as the fix. No owner can act on that. */
export function contradictsItself({ standing, shown }: EvaluatedFinding): boolean {
  if (standing !== 'open' || shown === undefined || shown.needsReboot || (shown.packages?.length ?? 0) > 1)
    return false;
  return Boolean(shown.installed) && shown.installed === shown.fixed;
}

interface TriggerContext {
  readonly policy: Policy;
  readonly clock: NoticeClock;
  /** See `observedAt`. */
  readonly observed: number;
  /** The end of a pause after a reply. */
  readonly answeredUntil: number;
}

/** `notified`: when its owner was notified; undefined for never. */
export function findNoticeTrigger(
  finding: EvaluatedFinding,
  notified: NoticeTimes | undefined,
  { policy, clock, observed, answeredUntil }: TriggerContext,
): NoticeTrigger {
  const { standing, worseAt, urgentAt = '', reopenedAt, exemptionEndedAt = '', rule } = finding;
  if (standing === 'resolved')
    return notified ? { news: 'resolved', why: 'is no longer found' } : { quiet: 'over' };
  if (standing === 'exempt') return { quiet: 'exempt' };
  if (contradictsItself(finding)) return { quiet: 'contradictory' };
  if (!isNotifiable(finding)) return { quiet: 'not shown' };
  const ownerSteps = policy.escalation.filter(({ to }) => to.includes('owner'));
  const now = clock.now.getTime();
  if (answeredUntil > now)
    return quiet('answered', now, Number.isFinite(answeredUntil) ? [answeredUntil] : []);
  if (notified === undefined) {
    const waitEnd = waitsUntil(finding, observed, policy);
    if (waitEnd > now) return quiet('too new', now, [waitEnd]);
    const asFound = { ...finding, due: steadyDue(finding) };
    const moments = ownerSteps.map(({ at }) => clock.stepAt(at, asFound, clock.at));
    if (moments.some((at) => at <= now)) return { news: 'first', why: 'is new to this recipient' };
    return quiet('grace', now, [Math.min(...moments)]);
  }
  if (deadlineState(finding, notified, { clock, observed }) === 'needs scan') return { quiet: 'needs scan' };
  const reached = ownerSteps.filter((step) => isNewlyReached(step, finding, { notified, clock }));
  if (reached.some(isEscalation)) return { news: 'escalated', why: 'has been escalated' };
  if (worseAt !== undefined && worseAt > notified.at)
    return { news: 'worse', why: 'now has an earlier deadline' };
  if (urgentAt > notified.at) return { news: 'worse', why: 'has become urgent' };
  if (reopenedAt !== undefined && reopenedAt > notified.at) return { news: 'worse', why: 'has reappeared' };
  if (exemptionEndedAt > notified.at) return { news: 'reminder', why: 'is no longer exempt' };
  if (reached.length > 0) return { news: 'reminder', why: 'is due soon' };
  // The log stores whole seconds, so the pause must have ended at least a second after the last notice.
  const hasPauseEndedSinceNotice = answeredUntil >= Date.parse(notified.at) + 1000;
  if (hasPauseEndedSinceNotice) return { news: 'reminder', why: 'is still listed after a reply' };
  const remindAt = clock.remindAt(rule!.remind, notified.at);
  if (remindAt !== undefined && remindAt <= now) return { news: 'reminder', why: 'is due for a reminder' };
  return quiet('grace', now, [
    ...(remindAt === undefined ? [] : [remindAt]),
    ...ownerSteps.map((step) => clock.stepAt(step.at, finding, askedSince(notified, finding, clock.at))),
  ]);
}

/** No notice is due now. The next one is due at the earliest of the moments that are still ahead. */
function quiet(why: QuietReason, now: number, moments: readonly number[]): NoticeTrigger {
  let next: number | undefined;
  for (const moment of moments) if (moment > now && moment < (next ?? Infinity)) next = moment;
  return { quiet: why, nextAt: next };
}

/** The step took effect after the owner was last notified. */
function isNewlyReached(
  { at }: EscalationStep,
  finding: EvaluatedFinding,
  { notified, clock }: { notified: NoticeTimes; clock: NoticeClock },
): boolean {
  const since = askedSince(notified, finding, clock.at);
  // The warning itself was the step `first`. If the relay accepted it late, its time would make the step look new.
  if (at === 'first' && since === (notified.again ?? notified.first)) return false;
  const moment = clock.stepAt(at, finding, since);
  return moment <= clock.now.getTime() && moment > Date.parse(notified.at);
}

/** The step comes after the due date, or informs others than the owner. */
function isEscalation({ at, to }: EscalationStep): boolean {
  return at.startsWith('+') || (at !== 'first' && to.some((each) => each !== 'owner'));
}
