/** Port for sources of announcements (mailboxes and feeds), which are read incrementally by a cursor. */

import { defineTable } from '../../../core/engine/table-name.ts';
import type { MailboxWatcher, PageLimits } from '../../../core/mail/mailbox.ts';
import type { WatchedSource } from '../../../core/steps/signs-of-life.ts';
import type { Announcement } from './announcement.ts';

/**
 * The position up to which a source was read; opaque to all but the source. If it no longer fits (a renumbered mailbox, an
 * overwritten file), everything is read again, so readers must recognize items that they have already processed.
 */
export type SourceCursor = { readonly [key: string]: string | number | readonly string[] };

/** A raw mail, or an entry of a feed. */
export type SourceItem =
  | {
      readonly kind: 'mail';
      /** From the first byte, up to the requested length. */
      readonly raw: Uint8Array;
      readonly isCut: boolean;
      /** When it was received; ISO 8601. Copies may have lost that. */
      readonly receivedAt: string;
    }
  | { readonly kind: 'news'; readonly entry: NewsEntry };

/** An entry of a feed. All text is decoded and untrusted. */
export interface NewsEntry {
  /** Stable between reads of the feed. */
  readonly id: string;
  readonly title: string;
  /** The page, as the feed links it. */
  readonly link?: string;
  /** ISO 8601. */
  readonly date?: string;
  /** Plain text or HTML, unchanged. */
  readonly text: string;
}

export interface SourcePage {
  /** In order of arrival, as far as the source knows it. */
  readonly items: readonly SourceItem[];
  /** Where to continue. Store it together with the results of the items, never earlier. */
  readonly cursor: SourceCursor;
  /** There are more items after these. */
  readonly more: boolean;
}

export interface AnnouncementSource {
  /** Name in the configuration. */
  readonly name: string;
  /** A feed is only a hint: it never overrides a mail. */
  readonly kind: 'mail' | 'feed';
  /**
   * Returns items after the cursor, or all without one; `most` and `maxBytes` apply to mails and entries alike. Changes
   * nothing at the source. Includes mails that cannot be parsed. The same cursor returns the same items, and possibly
   * more. Throws an error with `retryable`.
   */
  read(after: SourceCursor | undefined, limits: PageLimits): Promise<SourcePage>;
  /** As `Mailbox.watch`; absent if the source can only be polled. */
  readonly watch?: (watcher: MailboxWatcher) => Promise<void>;
}

/** Cursors, by name of the source. Each also has the version of the `channel` that its items were judged by. */
export const ANNOUNCEMENT_CURSORS = defineTable<SourceCursor>('announcement-cursors');

export function watchedSource(name: string): WatchedSource {
  return {
    title: `the source ${name}`,
    sign: 'announcement',
    advice: "Check that it is still subscribed, and that the vendor's list and addresses have not changed.",
  };
}

/** All sources of the site, and the evaluation of their items. */
export interface Announcements {
  /** Each is opened on its first read. */
  readonly sources: readonly AnnouncementSource[];
  /** The `versionOfChannel` of the channel file as it is now. */
  channelVersion(): Promise<string>;
  /**
   * Returns what an item announces, for any content. Throws only if the channel file cannot be read. May query DNS for
   * DKIM keys.
   */
  judge(item: SourceItem): Promise<Announcement>;
  /** Adds what its release notes say about the bundle; see `readNotes`. */
  completed(announcement: Announcement, page: string): Promise<Announcement>;
}
