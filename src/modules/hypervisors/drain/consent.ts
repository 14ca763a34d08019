/** Decides which owners are asked or reminded to agree to a restart, and what their answers mean. */

import { quoteReason } from '../../../common/text/no-reason.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Owner, Server } from '../../openstack/fleet/cloud.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import type { ConsentRequest } from '../../openstack/owners/linked-mail.ts';
import type { OwnerReply } from '../../openstack/owners/replies.ts';
import type { OwnerRules } from '../options/owner-options.ts';
import { describeDelivery, endOfNotice, type TrackedNotice } from '../state/notice-delivery.ts';
import type { LastMail, OwnerRefusal } from '../tables/owner-notices.ts';
import { hasVeto, ownPreferenceOf } from './drain-preference.ts';
import { nextMailAt } from './owner-notices.ts';

export type Answer =
  | {
      readonly kind: 'yes';
      readonly by: 'owner' | 'operator' | 'link';
      readonly why: string;
      readonly from?: EpochMs;
    }
  | { readonly kind: 'no'; readonly by: 'operator' | 'link'; readonly why: string; readonly until?: EpochMs };

/** A reply that an operator has recorded. */
interface RecordedAnswer {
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
  // An operator's record overrides the owner's reply.
  if (recorded === undefined && reply?.time !== undefined) {
    if (reply.answer === 'more-time')
      return {
        kind: 'no',
        by: 'link',
        why: 'its owner replied that it must keep running',
        until: reply.time,
      };
    if (!hasVeto(ownPreference))
      return { kind: 'yes', by: 'link', why: 'its owner replied that it may be restarted', from: reply.time };
  }
  if (ownPreference?.preference === 'stop')
    return { kind: 'yes', by: 'owner', why: `its owner agrees to a restart (${ownPreference.says})` };
  if (recorded === undefined || hasVeto(ownPreference)) return undefined;
  const { answer, by, why } = recorded;
  if (answer === 'yes')
    return {
      kind: 'yes',
      by: 'operator',
      why: quoteReason(`${by} recorded that its owner agrees to a restart`, why),
    };
  return {
    kind: 'no',
    by: 'operator',
    why: quoteReason(`${by} recorded that its owner does not agree to a restart`, why),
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
  if (answer !== undefined && answer.by !== 'owner')
    return { ...notice, delivery: { kind: 'delivered', at: notice.at } };
  return notice.delivery.kind === 'undelivered' && nextMailAt(notice, now) === undefined ? undefined : notice;
}

/** An open question with its current state. */
export interface OpenQuestion extends NoticeAndAnswer {
  readonly server: Pick<Server, 'id' | 'name' | 'projectId' | 'addresses'>;
  readonly question: ConsentRequest;
  /** Undefined if no owner is known. */
  readonly owner: Owner | undefined;
}

/** One mail to one owner. */
export interface OwnerDigest {
  readonly owner: Owner;
  /** Questions asked for the first time. */
  readonly asked: readonly OpenQuestion[];
  /** Questions asked before and not yet answered. */
  readonly reminded: readonly OpenQuestion[];
}

export interface MailsToSend {
  readonly digests: readonly OwnerDigest[];
  /** Questions without a known owner. */
  readonly unowned: readonly OpenQuestion[];
}

export interface DigestContext {
  readonly now: EpochMs;
  /** The last mail to each address. */
  readonly mails: Readonly<Record<string, LastMail>>;
  /** How long a question waits for others to the same owner. */
  readonly gatherMs: number;
}

/**
 * The mails that are due now. A question waits for a while so that others can join it. When one is due, all questions
 * to that owner go with it. Nobody gets two mails within a day. Owners who have already agreed are still notified,
 * because nothing is done without notice. Owners who refused get no mail, and owners who answered get no reminder.
 */
export function findMailsToSend(
  open: readonly OpenQuestion[],
  { now, mails, gatherMs }: DigestContext,
): MailsToSend {
  const withOwner = open.filter((openQuestion) => openQuestion.owner !== undefined);
  const digests = [...Map.groupBy(withOwner, ({ owner }) => mailKey(owner!.email))].flatMap(
    ([address, ownersQuestions]): OwnerDigest[] => {
      if (nextMailAt(mails[address], now) !== undefined) return [];
      const asked = ownersQuestions.filter(isToBeAsked);
      const reminded = ownersQuestions.filter((openQuestion) => isToBeReminded(openQuestion, now));
      const isDue = asked.some(({ question }) => question.at + gatherMs <= now);
      if (!isDue && reminded.length === 0) return [];
      return [{ owner: ownersQuestions[0]!.owner!, asked, reminded }];
    },
  );
  return {
    digests,
    unowned: open.filter((openQuestion) => openQuestion.owner === undefined && isToBeAsked(openQuestion)),
  };
}

/** Earliest time at which all of these servers may be stopped. Notice periods not yet started count from now. */
export function findEarliestStop(
  { asked, reminded }: Pick<OwnerDigest, 'asked' | 'reminded'>,
  now: EpochMs,
): EpochMs {
  const times = [...asked, ...reminded].map(
    ({ question, notice }) =>
      (notice?.delivery.kind === 'delivered' ? notice.delivery.at : now) + question.noticeHours * HOUR_MS,
  );
  return Math.max(now, ...times);
}

type AnswerTerms = Pick<OwnerRules, 'deadlineDays' | 'reminderDays'>;

/** Owners are asked to answer a day before the hypervisor is due, but they get at least a day and the notice period. */
export function termsForAnswer(
  { deadlineDays, reminderDays, noticeHours }: AnswerTerms & { readonly noticeHours: number },
  { since, dueAt = Infinity }: { readonly since: EpochMs; readonly dueAt?: EpochMs },
): AnswerTerms {
  const daysUntilDue = (dueAt - since) / DAY_MS;
  const days = Math.min(deadlineDays, Math.max(daysUntilDue - 1, noticeHours / 24, 1));
  // The reminder keeps its relative place in a shortened period.
  return { deadlineDays: days, reminderDays: reminderDays && reminderDays * (days / deadlineDays) };
}

/** Returns when to send the reminder, or null for none. By default, it is sent after two thirds of the time. */
export function remindAt(
  deadline: EpochMs,
  { deadlineDays, reminderDays = deadlineDays / 3 }: AnswerTerms,
): EpochMs | null {
  return reminderDays === 0 ? null : deadline - reminderDays * DAY_MS;
}

/** Whether a mail about the question may be due, regardless of its owner. */
export function mayNeedMail(
  question: ConsentRequest,
  { now, ...known }: NoticeAndAnswer & { readonly now: EpochMs },
): boolean {
  return isToBeAsked(known) || isToBeReminded({ question, ...known }, now);
}

function isToBeAsked({ notice, answer }: NoticeAndAnswer): boolean {
  return notice === undefined && answer?.kind !== 'no';
}

function isToBeReminded(
  { question, notice, answer }: NoticeAndAnswer & { readonly question: ConsentRequest },
  now: EpochMs,
): boolean {
  if (notice?.delivery.kind !== 'delivered' || answer !== undefined) return false;
  const wasReminded = notice.remindedAt !== undefined;
  if (wasReminded || question.remindAt === null) return false;
  return question.remindAt <= now && now < question.deadline;
}

/** Status of the question for one server. */
export type ConsentStatus =
  | { readonly kind: 'agreed'; readonly answer: Answer & { readonly kind: 'yes' } }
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
