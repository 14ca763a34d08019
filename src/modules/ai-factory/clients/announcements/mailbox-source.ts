/** Announcements from a mailbox that is subscribed to the list. Implements the `AnnouncementSource` port. */
import type { Mailbox, MailboxCursor } from '../../../../core/mail/mailbox.ts';
import type { AnnouncementSource, SourceCursor } from '../../announcements/announcement-source.ts';

/** If the server has renumbered the mailbox (UIDVALIDITY), it is read again from the beginning. */
export function mailboxSource(name: string, mailbox: Mailbox): AnnouncementSource {
  return {
    name,
    kind: 'mail',
    async read(after, limits) {
      const { mails, cursor, more } = await mailbox.read(mailboxCursor(after), limits);
      const items = mails.map(({ raw, isCut, receivedAt }) => ({
        kind: 'mail' as const,
        raw,
        isCut,
        receivedAt: receivedAt.toISOString(),
      }));
      return { items, cursor: { ...cursor }, more };
    },
    watch: (watcher) => mailbox.watch(watcher),
  };
}

/** Undefined if another kind of source with the same name wrote the cursor. */
function mailboxCursor(cursor: SourceCursor | undefined): MailboxCursor | undefined {
  if (typeof cursor?.uidValidity !== 'string' || typeof cursor.uid !== 'number') return undefined;
  const { uidValidity, uid, mark } = cursor;
  return { uidValidity, uid, ...(typeof mark === 'string' && { mark }) };
}
