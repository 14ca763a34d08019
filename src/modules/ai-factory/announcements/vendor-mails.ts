/**
 * The mails that operators have to see. Whether they see a mail depends only on its sender and its route, never on its
 * wording, because no rule understands every way of saying "please hold off".
 */
import { fingerprint } from '../../../common/fingerprint.ts';
import { formatList } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import { type AnnouncementFacts, type ReleaseRecord } from '../releases/release-record.ts';
import type { Announcement, UntrustedSender } from './announcement.ts';
import { preferMails } from './statements.ts';

/** By Message-ID. Rows are kept for good, because a source may deliver its mails again. */
export const VENDOR_MAILS = defineTable<VendorMail>('announcements-to-pass-on');

export type VendorMail = {
  /** ISO 8601. */
  readonly date: string;
  readonly subject: string;
  readonly why: string;
  /** Removed once operators have it. Empty if the sender is not trusted. */
  readonly text?: string;
  /** When Nightshift first read it. Absent if that is unknown. */
  readonly readAt?: string;
  /** Recognizes a copy that has another Message-ID. */
  readonly digest?: string;
  /** The claimed sender, and why the mail is not trusted. */
  readonly untrusted?: UntrustedSender;
  /** When operators were told of it, if it is not trusted. */
  readonly toldAt?: string;
  /** It was already old when Nightshift began to read the list, so it is not forwarded by itself. */
  readonly isHistory?: true;
};

export type VendorMails = ReadonlyMap<string, VendorMail>;

/** A mail of the vendor that an operator has to read before approving an update. */
export type LaterMail = Pick<VendorMail, 'date' | 'subject'> & { readonly id: string };

const HISTORY_MS = 30 * DAY_MS;
const RECURRING_MS = 45 * DAY_MS;
const MAX_SUBJECT_LENGTH = 200;

/** An untrusted mail must not hide a trusted one by using its Message-ID. */
export function untrustedId(messageId: string): string {
  return `untrusted ${messageId}`;
}

/** The rows for the mails that are not known yet, including those inside digests. */
export function newVendorMails(
  announcements: readonly Announcement[],
  known: VendorMails,
  now: Date,
): VendorMails {
  const readAt = now.toISOString();
  const [firstRead = readAt] = [...known.values()].flatMap((row) => row.readAt ?? []).toSorted();
  const digests = new Set([...known.values()].map(({ digest }) => digest));
  const added = new Map<string, VendorMail>();
  for (const mail of announcements.flatMap((announcement) => announcement.contains ?? [announcement])) {
    const { messageId, date = readAt, passOn: why, text = '', untrusted } = mail;
    if (why === undefined) continue;
    const id = untrusted === undefined ? messageId : untrustedId(messageId);
    const digest = `${date} ${fingerprint(JSON.stringify([mail.subject, text, untrusted?.from]))}`;
    if (known.has(id) || added.has(id) || digests.has(digest)) continue;
    digests.add(digest);
    const isHistory = Date.parse(date) < Date.parse(firstRead) - HISTORY_MS;
    if (isHistory && untrusted !== undefined) continue;
    const subject = plainName(mail.subject, MAX_SUBJECT_LENGTH);
    const isRoutine = untrusted?.kind === 'robot' && isRecurring({ subject, date }, [known, added]);
    added.set(id, {
      date,
      subject,
      why,
      ...(!isRoutine && { text }),
      readAt,
      digest,
      ...(untrusted && { untrusted }),
      ...(isHistory && { isHistory }),
    });
  }
  return added;
}

/** Whether the list's robot has sent the same subject lately, as it does with its monthly reminder. */
function isRecurring(
  { subject, date }: Pick<VendorMail, 'subject' | 'date'>,
  mails: readonly VendorMails[],
): boolean {
  const isSame = (other: VendorMail): boolean =>
    other.untrusted?.kind === 'robot' &&
    other.subject === subject &&
    Math.abs(Date.parse(date) - Date.parse(other.date)) < RECURRING_MS;
  return mails.some((some) => some.values().some(isSame));
}

/** The first announcement that links to the bundle, which an advance notice does not; otherwise the first one. */
export function mainAnnouncement(announcements: readonly AnnouncementFacts[]): AnnouncementFacts | undefined {
  const oldestFirst = preferMails(announcements).toSorted((a, b) =>
    compareText(a.date ?? a.at, b.date ?? b.at),
  );
  return oldestFirst.find(({ url }) => url !== undefined) ?? oldestFirst[0];
}

/**
 * The trusted mails that were written or read after the announcement of a release, oldest first. Every such mail counts,
 * because a warning need not name the release or answer its announcement.
 */
export function laterMails(
  { announcements }: Pick<ReleaseRecord, 'announcements'>,
  mails: VendorMails = new Map(),
): readonly LaterMail[] {
  const first = mainAnnouncement(announcements);
  if (first === undefined) return [];
  const isLater = ({ date, readAt = '', isHistory }: VendorMail) =>
    date >= (first.date ?? first.at) || (readAt > first.at && !isHistory);
  return [...mails]
    .filter(([id, mail]) => mail.untrusted === undefined && isLater(mail) && id !== first.messageId)
    .map(([id, { date, subject }]) => ({ id, date, subject }))
    .toSorted((a, b) => compareText(a.date, b.date) || compareText(a.id, b.id));
}

/** Names the newest three: `the vendor has written since the announcement: "Re: 2.4.0"`. */
export function formatLaterMails(mails: readonly LaterMail[]): string {
  const subjects = mails.map(({ subject }) => `"${plainName(subject)}"`).toReversed();
  return `the vendor has written since the announcement: ${formatList(subjects, 3)}`;
}
