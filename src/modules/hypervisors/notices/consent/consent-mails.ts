/** Decides when owners are asked to agree to a restart, and when they are reminded. */

import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Owner, Server } from '../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import type { ConsentRequest } from '../../../openstack/owners/linked-mail.ts';
import type { OwnerRules } from '../../options/owner-options.ts';
import type { LastMail } from '../../tables/owner-notices.ts';
import { nextMailAt } from '../owner-notices.ts';
import type { NoticeAndAnswer } from './consent.ts';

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
