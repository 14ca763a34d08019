/** Names of the tables that store mails with links, and the replies of owners. */
import type { MailReceipt } from '../../../core/engine/job.ts';
import { defineConvertedTable, defineTable } from '../../../core/engine/table-name.ts';
import type { PersonalTables } from '../../../core/module-api/personal-tables.ts';
import type { Membership } from '../fleet/membership.ts';
import type { ConsentRequest, LinkedMail } from './linked-mail.ts';
import type { OwnerReply } from './replies.ts';

export const REPLY_INSTANTS = { at: true, askedAt: true, time: true, decision: { at: true } } as const;

/** By id of a mail. */
export const LINKED_MAILS = defineTable<LinkedMail>('linked-mails');
/** By id of a mail, for those that a YAML job has sent. A receipt lasts as long as its mail, even if the run is deleted. */
export const MAIL_RECEIPTS = defineTable<MailReceipt>('owner-mail-receipts');
/** Id of a mail → when its links expire. Expired mails are found without loading all others. */
export const LINK_EXPIRIES = defineTable<number>('link-expiries');
/** `key` → the key that signs links; `pruned` → the day on which expired rows were last deleted. */
export const LINK_STATE = defineTable<string>('link-state');
/** By `replyId`. */
export const OWNER_REPLIES = defineConvertedTable<OwnerReply>('owner-replies', { instants: REPLY_INSTANTS });
/** `replyId` → what has been mailed about the reply. Separate, so that a run never overwrites a decision. */
export const REPLIES_MAILED = defineTable<string>('owner-replies-mailed');

/** Open questions of all runs, by server id. */
export const OWNER_QUESTIONS = defineConvertedTable<ConsentRequest>('owner-questions', {
  instants: { at: true, deadline: true, remindAt: true },
});

export type StoredCreator = { readonly membership: Membership; readonly address: string };
/** By `creatorKey`: Keystone's last answer about the creator of servers in a project, and her `mailKey`. */
export const CREATORS = defineTable<StoredCreator>('creators');
/** By server id: the `mailKey` of a creator who has left. Her links no longer cover the server. */
export const FORMER_OWNERS = defineTable<{ readonly address: string }>('former-owners');

/** `person erase` deletes whole rows from these tables, and only the address from others. */
export default [LINKED_MAILS, OWNER_REPLIES.name, CREATORS, FORMER_OWNERS] satisfies PersonalTables;
