/** Whether a notice has reached its owner, and when its period ends. Every way of interrupting a server asks here. */
import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { AddressStatus, NoticeReceipt, SentMail, ServerNotice } from '../tables/owner-notices.ts';

export type Delivery =
  | { readonly kind: 'no-owner' }
  /** The mail is in the outbox. */
  | { readonly kind: 'sending' }
  /** The relay has refused the mail, or it has come back. `lacksRelay` and `isOutdated` are those of its receipt. */
  | { readonly kind: 'undelivered'; readonly lacksRelay?: true; readonly isOutdated?: true }
  | { readonly kind: 'delivered'; readonly at: EpochMs };

export type TrackedNotice = ServerNotice & { readonly delivery: Delivery };

/** By server id. `reply` says why the latest try has failed. A mail behind others in the outbox has had no try. */
export type UnsentQuestions = Readonly<Record<string, { readonly reply?: string | undefined }>>;

export interface DeliveryFacts {
  readonly receipt?: NoticeReceipt;
  readonly deliveryProblem?: AddressStatus;
}

export function judgeDelivery(
  { email, at: sentAt, receipt: receiptId }: SentMail,
  { receipt: relayAnswer, deliveryProblem }: DeliveryFacts,
): Delivery {
  if (email === null) return { kind: 'no-owner' };
  if (relayAnswer?.lacksRelay) return { kind: 'undelivered', lacksRelay: true };
  if (relayAnswer?.isOutdated) return { kind: 'undelivered', isOutdated: true };
  if (relayAnswer?.state === 'refused' || mayHaveBounced(sentAt, deliveryProblem))
    return { kind: 'undelivered' };
  const isTracked = receiptId !== undefined;
  if (!isTracked) return { kind: 'delivered', at: sentAt };
  return relayAnswer?.state === 'accepted' ? { kind: 'delivered', at: relayAnswer.at } : { kind: 'sending' };
}

/** The outbox has given the mail up for a reason that has nothing to do with its address. */
export function isToBeWrittenAgain(receipt: NoticeReceipt | undefined): boolean {
  return receipt?.lacksRelay === true || receipt?.isOutdated === true;
}

/** The owner may also have missed the mail if mail to her has come back, or her address had to be cleared, since it was sent. */
function mayHaveBounced(sentAt: EpochMs, address: AddressStatus | undefined): boolean {
  if (address?.returnedAt?.some((at) => Date.parse(at) >= sentAt)) return true;
  if (address?.state === 'doubtful' || address?.state === 'clear') return address.since >= sentAt;
  return address?.state === 'bounced';
}

const NO_PERIOD: EpochMs = 0;
const ENDLESS: EpochMs = Infinity;

/**
 * The period begins when the relay accepts the mail. Until then, its end is an estimate that stays in the future.
 * It never ends if the mail was not delivered, and there is none if nobody can be notified.
 */
export function endOfNotice(delivery: Delivery, noticeHours: number, now: EpochMs): EpochMs {
  switch (delivery.kind) {
    case 'no-owner':
      return NO_PERIOD;
    case 'sending':
      return now + MINUTE_MS + noticeHours * HOUR_MS;
    case 'undelivered':
      return ENDLESS;
    case 'delivered':
      return delivery.at + noticeHours * HOUR_MS;
  }
}

/** A clause, such as `alice@alpha.example was notified`. */
export function describeDelivery({ email, delivery }: Pick<TrackedNotice, 'email' | 'delivery'>): string {
  switch (delivery.kind) {
    case 'no-owner':
      return 'no owner is known who could be notified';
    case 'sending':
      return `the mail relay has not accepted the notice to ${email} yet`;
    case 'undelivered':
      if (delivery.isOutdated)
        return `the notice to ${email} was not sent, because it was delayed past its date`;
      return delivery.lacksRelay
        ? `the notice to ${email} was not sent, because no mail relay was configured`
        : `the notice to ${email} was refused or has bounced`;
    case 'delivered':
      return `${email} was notified`;
  }
}
