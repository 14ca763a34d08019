/** Decides whether an owner has agreed to a restart of a server that cannot be moved, and from when that counts. */

import { quoteReason } from '../../../../common/text/no-reason.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Server } from '../../../openstack/fleet/cloud.ts';
import type { OwnerReply } from '../../../openstack/owners/replies.ts';
import { hasVeto, ownPreferenceOf } from '../../obstacles/servers/drain-preference.ts';
import type { OwnerRefusal } from '../../tables/owner-notices.ts';
import { describeDelivery, endOfNotice, type TrackedNotice } from '../notice-delivery.ts';
import { nextMailAt } from '../owner-notices.ts';

/** `by: 'owner'` means that the owner has set the drain policy `stop` on the server. */
export type Answer =
  | {
      readonly kind: 'yes';
      readonly by: 'owner' | 'operator' | 'link';
      readonly why: string;
      readonly from?: EpochMs;
    }
  | { readonly kind: 'no'; readonly by: 'operator' | 'link'; readonly why: string; readonly until?: EpochMs };

/** A reply that an operator has recorded. */
export interface RecordedAnswer {
  readonly answer: 'yes' | 'no';
  readonly by: string;
  readonly why: string;
}

/**
 * Returns the answer from the first of these sources that has one: the owner's reply by link (unless an operator
 * has recorded an answer), the server's metadata or tags, and the operator's record. No consent counts if the
 * server's own drain policy is `never`.
 */
export function findAnswer(
  server: Pick<Server, 'metadata' | 'tags'>,
  recorded: RecordedAnswer | undefined,
  reply?: OwnerReply,
): Answer | undefined {
  const ownPreference = ownPreferenceOf(server);
  const byLink = recorded === undefined ? answerByLink(reply) : undefined;
  if (hasVeto(ownPreference)) return byLink?.kind === 'no' ? byLink : undefined;
  if (byLink !== undefined) return byLink;
  if (ownPreference?.preference === 'stop')
    return { kind: 'yes', by: 'owner', why: `its owner agrees to a restart (${ownPreference.says})` };
  return recorded && answerByOperator(recorded);
}

function answerByLink(reply: OwnerReply | undefined): Answer | undefined {
  if (reply?.time === undefined) return undefined;
  return reply.answer === 'more-time'
    ? { kind: 'no', by: 'link', why: 'its owner replied that it must keep running', until: reply.time }
    : { kind: 'yes', by: 'link', why: 'its owner replied that it may be restarted', from: reply.time };
}

export function answerByOperator({ answer, by, why }: RecordedAnswer): Answer {
  const agrees = answer === 'yes' ? 'agrees' : 'does not agree';
  return {
    kind: answer,
    by: 'operator',
    why: quoteReason(`${by} recorded that its owner ${agrees} to a restart`, why),
  };
}

/** The reply to the question of this run. Consent to one maintenance is never taken for another. */
export function replyToQuestion(
  replies: readonly OwnerReply[],
  { run, now }: { readonly run: string; readonly now: EpochMs },
): OwnerReply | undefined {
  const reply = replies.find(({ server }) => server.run === run);
  const hasExtraTimeRunOut = reply?.answer === 'more-time' && (reply.time === undefined || reply.time <= now);
  return hasExtraTimeRunOut ? undefined : reply;
}

export interface NoticeAndAnswer {
  /** The notice for this question, if the owner has been notified. */
  readonly notice: TrackedNotice | undefined;
  readonly answer: Answer | undefined;
}

/**
 * An owner who has answered by link or through an operator knows of the question, whatever has become of its mail.
 * Otherwise, a mail that was not delivered is written again after a day, to whoever is responsible by then.
 */
export function noticeAsKnownToOwner(
  notice: TrackedNotice | undefined,
  answer: Answer | undefined,
  now: EpochMs,
): TrackedNotice | undefined {
  if (notice === undefined || notice.email === null || notice.delivery.kind === 'delivered') return notice;
  const hasAnsweredQuestion = answer?.by === 'link' || answer?.by === 'operator';
  if (hasAnsweredQuestion) return { ...notice, delivery: { kind: 'delivered', at: notice.at } };
  const isToBeSentAgain = notice.delivery.kind === 'undelivered' && nextMailAt(notice, now) === undefined;
  return isToBeSentAgain ? undefined : notice;
}

/** Status of the question for one server. */
export type ConsentStatus =
  | { readonly kind: 'agreed'; readonly answer: Answer & { readonly kind: 'yes' } }
  /** `isStored`: the refusal is in the table already, so that other runs do not ask again. */
  | { readonly kind: 'refused'; readonly why: string; readonly isStored: boolean }
  | { readonly kind: 'open'; readonly why: string }
  /** No answer of the owner would allow the restart. */
  | { readonly kind: 'unanswerable'; readonly why: string };

/** An agreement takes effect once the notice period is over, or at once if there is nobody to notify. */
export function judgeConsent(
  { answer, notice, refusal }: NoticeAndAnswer & { readonly refusal: OwnerRefusal | undefined },
  { now, noticeHours }: { now: EpochMs; noticeHours: number },
): ConsentStatus {
  if (refusal !== undefined && answer?.kind !== 'yes')
    return { kind: 'refused', why: refusal.why, isStored: true };
  if (answer?.kind === 'no') return { kind: 'refused', why: answer.why, isStored: false };
  const noticeText = notice === undefined ? 'its owner has not been notified yet' : describeDelivery(notice);
  if (answer === undefined) return { kind: 'open', why: noticeText };
  if (notice === undefined) return { kind: 'open', why: joinClauses(noticeText, answer.why) };
  if (noticeHours > 0 && endOfNotice(notice.delivery, noticeHours, now) > now)
    return { kind: 'open', why: `${noticeText}, and the notice period is not over` };
  const isAgreedForLater = answer.from !== undefined && answer.from > now;
  if (isAgreedForLater) return { kind: 'open', why: answer.why };
  return { kind: 'agreed', answer };
}

/** Short description of the answer, for lists. */
export function formatAnswer(status: ConsentStatus, { answer, notice }: NoticeAndAnswer): string {
  if (status.kind === 'refused' || status.kind === 'unanswerable') return status.why;
  if (answer !== undefined) return answer.why;
  if (notice === undefined) return 'not asked yet';
  if (notice.email === null) return 'no owner is known';
  if (notice.delivery.kind !== 'delivered') return describeDelivery(notice);
  return notice.remindedAt === undefined ? 'no answer yet' : 'no answer yet, despite a reminder';
}
