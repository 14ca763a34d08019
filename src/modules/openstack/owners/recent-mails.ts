/** The mails that an owner has lately been sent, and what has become of each, as operators read them. */
import { plainName } from '../../../common/names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import type { Engine } from '../../../core/engine/engine.ts';
import type { MailReceipt } from '../../../core/engine/job.ts';
import type { MailDelivery } from '../../../core/engine/mail-delivery.ts';
import { type ReportText, reportText } from '../../../core/reports/text.ts';
import { mailKey } from '../fleet/owners.ts';
import { ADDRESSES } from './delivery-problems.ts';
import type { LinkedMail } from './linked-mail.ts';
import { LINKED_MAILS, MAIL_RECEIPTS } from './tables.ts';

export interface RecentMail {
  /** When it was written. */
  readonly at: string;
  readonly subject: string;
  /** Without its links. */
  readonly text: string;
  readonly delivery: keyof typeof DELIVERIES;
  readonly settledAt: string | undefined;
  /** The answer of a mail server. */
  readonly why: string | undefined;
}

const DELIVERIES = {
  sent: 'The mail relay accepted it',
  accepted: 'It was handed over for delivery',
  folder: 'It was not sent, but written to the mail folder',
  waiting: 'It is still waiting in the outbox',
  refused: 'The mail relay refused it',
  expired: 'It was given up',
  unknown: 'The mail relay did not confirm it',
  bounced: 'It came back as undeliverable',
  unrecorded: 'There is no record of its delivery',
} as const;
const MAX_REASON_LENGTH = 300;

/** The newest comes first. */
export async function readRecentMails(
  { control, runs }: Pick<Engine, 'control' | 'runs'>,
  address: string,
): Promise<RecentMail[]> {
  const key = mailKey(address);
  const rows = [...(await control.rows(LINKED_MAILS))]
    .filter(([, { to }]) => to.split(', ').map(mailKey).includes(key))
    .toSorted(([, a], [, b]) => compareText(b.at, a.at));
  // Of several mails with one Message-ID, the outbox has sent only the oldest.
  const distinct = new Map(rows.map(([id, mail]) => [mail.messageId ?? id, { id, mail }]));
  const mark = await control.row(ADDRESSES, key);
  const bounce = mark?.source === 'bounce' ? mark : undefined;
  return Promise.all(
    Array.from(distinct, async ([messageId, { id, mail }]): Promise<RecentMail> => {
      const sent = asSent(
        mail,
        (await runs.delivery(messageId)) ?? fromReceipt(await control.row(MAIL_RECEIPTS, id)),
      );
      return bounce?.mail === messageId
        ? { ...sent, delivery: 'bounced', why: bounce.why, settledAt: bounce.since }
        : sent;
    }),
  );
}

type Delivery = Omit<MailDelivery, 'state'> & { readonly state: RecentMail['delivery'] };

/** The outbox forgets a mail with its run. A receipt does not tell a relay from the site's mail folder. */
function fromReceipt(receipt: MailReceipt | undefined): Delivery | undefined {
  if (receipt === undefined || receipt.state === 'waiting') return undefined;
  const isGivenUp = receipt.lacksRelay ?? receipt.isOutdated;
  return { state: isGivenUp ? 'expired' : receipt.state, why: receipt.why, settledAt: receipt.at };
}

/** A mail that was delayed may have gone out in another wording. */
function asSent(mail: LinkedMail, delivery: Delivery | undefined): RecentMail {
  const settledAt = delivery?.settledAt;
  const { subject, text = '' } =
    mail.revisions?.findLast(({ ifSentFrom }) => ifSentFrom <= (settledAt ?? mail.at)) ?? mail;
  return {
    at: mail.at,
    subject,
    text,
    delivery: delivery?.state ?? 'unrecorded',
    settledAt,
    why: delivery?.why,
  };
}

export function describeMailDelivery({ delivery, settledAt, why }: RecentMail): ReportText {
  const time = settledAt === undefined ? '' : reportText` on ${{ at: settledAt }}`;
  const reason = why === undefined ? '' : `: "${plainName(why, MAX_REASON_LENGTH)}"`;
  return reportText`${DELIVERIES[delivery]}${time}${reason}.`;
}
