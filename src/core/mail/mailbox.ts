/** Port for reading a mailbox incrementally and for watching it for new mail. */
import { defineTable } from '../engine/table-name.ts';

/**
 * Position of the last message that was read. If the server has renumbered the mailbox (another
 * `uidValidity`) or was restored from a backup, the position is void and everything is read again, so readers must recognize mails that
 * they have already processed.
 */
export type MailboxCursor = {
  readonly uidValidity: string;
  readonly uid: number;
  /** Tells that message from a later one with the same UID. Absent if it is unknown, as in an empty mailbox. */
  readonly mark?: string;
};

interface ReceivedMail {
  readonly uid: number;
  /** When the server received it; copied mailboxes may lose this. */
  readonly receivedAt: Date;
  /** The beginning of the message, up to the requested size. */
  readonly raw: Uint8Array;
  readonly isCut: boolean;
}

export interface MailboxPage {
  /** Oldest first. */
  readonly mails: readonly ReceivedMail[];
  /** Where to continue. Save it together with the result of processing the mails, not before. */
  readonly cursor: MailboxCursor;
  /** Whether more mails follow. */
  readonly more: boolean;
  /** Whether the mailbox was renumbered since the given cursor. */
  readonly renumbered: boolean;
}

export interface PageLimits {
  /** Maximum number of mails per page. */
  readonly most: number;
  /** Maximum size read per mail. */
  readonly maxBytes: number;
  readonly signal: AbortSignal;
}

export interface Mailbox {
  /**
   * Reads the mails after the cursor, or all without one. Changes nothing in the mailbox, not even read
   * flags. Throws an error with `retryable`.
   */
  read(after: MailboxCursor | undefined, limits: PageLimits): Promise<MailboxPage>;
  /**
   * Calls `tell` whenever there may be new mails: at once, and after each interruption of the connection.
   * Continues after every error, which is passed to `troubled`, until `signal` aborts.
   */
  watch(watcher: MailboxWatcher): Promise<void>;
}

export interface MailboxWatcher {
  tell(): void;
  troubled(why: Error): void;
  readonly signal: AbortSignal;
}

/** Cursors, by name of the mailbox. */
export const MAILBOX_CURSORS = defineTable<MailboxCursor>('mailbox-cursors');
