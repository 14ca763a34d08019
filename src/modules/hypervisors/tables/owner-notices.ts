/** What owners have been told about maintenance, and what they have refused. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { MailReceipt } from '../../../core/engine/job.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { PersonalTables } from '../../../core/module-api/personal-tables.ts';
import type { Owner } from '../../openstack/fleet/cloud.ts';
import { ADDRESSES, type DeliveryProblem } from '../../openstack/owners/delivery-problems.ts';
import { ENTRY_INSTANTS, type ListEntry } from '../names/list-entry.ts';

/** The latest notice to the owner of each server, by server id. */
export const OWNER_NOTICES = defineConvertedTable<ServerNotice>('owner-notices', {
  instants: {
    at: true,
    remindedAt: true,
    entry: ENTRY_INSTANTS,
    restart: {
      from: true,
      until: true,
      revisedDates: { ifSentFrom: true, from: true },
      putOff: { at: true, to: true },
    },
  },
});

/** Whether the relay has accepted each mail with notices. */
export const NOTICE_RECEIPTS = defineConvertedTable<NoticeReceipt>('restart-receipts', {
  instants: { postedAt: true, at: true },
});

export type NoticeReceipt = Pick<MailReceipt, 'state' | 'why' | 'lacksRelay' | 'isOutdated'> & {
  readonly postedAt: EpochMs;
  /** The time of the latest try. */
  readonly at: EpochMs;
};

/** The addresses at which mail has bounced or was refused. The module `openstack` owns these rows. */
export const DELIVERY_PROBLEMS = defineConvertedTable<AddressStatus>(ADDRESSES, {
  instants: { since: true, retryAt: true },
});

export type AddressStatus = Pick<DeliveryProblem, 'state' | 'returnedAt'> & {
  readonly since: EpochMs;
  readonly retryAt?: EpochMs;
};

/** A block that has run out counts as cleared, so that the owner gets a new notice. */
export function addressStatusAt(status: AddressStatus | undefined, now: EpochMs): AddressStatus | undefined {
  return status?.retryAt !== undefined && status.retryAt <= now
    ? { state: 'clear', since: status.retryAt }
    : status;
}

/** The latest mail to each owner, by address. */
export const OWNER_MAILS = defineConvertedTable<LastMail>('owner-mails', { instants: { at: true } });

/** By server id. */
export const OWNER_REFUSALS = defineConvertedTable<OwnerRefusal>('owner-refusals', {
  instants: { at: true, until: true },
});

/** What owners were told apart from notices, by `newsKey`. */
export const OWNER_NEWS = defineConvertedTable<OwnerNews>('owner-news', {
  instants: { at: true, noticeAt: true, entry: ENTRY_INSTANTS, firstNotice: { at: true, from: true } },
});

/** Each server has at most one row of each topic. */
export type NewsTopic = 'request' | 'outcome' | 'harm' | 'silence';

export function newsKey(topic: NewsTopic, serverId: string): string {
  return `${topic} ${serverId}`;
}

/** A server also has one row for each maintenance, which is named by its run. */
export function maintenanceNewsKey(run: string, serverId: string): string {
  return `maintenance ${run} ${serverId}`;
}

export type SentMail = Pick<ServerNotice, 'email' | 'at' | 'receipt'>;

/** `from` is the start that its owner has read last, in this mail or a later one. */
export type FirstNotice = SentMail & { readonly from: EpochMs };

export type OwnerNews = SentMail & {
  readonly entry: ListEntry;
  readonly hypervisor: string;
  /** Its reader is the contact of the server's project. */
  readonly isContact?: boolean | undefined;
  /** For an outcome: the time of the notice that it follows. */
  readonly noticeAt?: EpochMs;
  /** No mail was written. The row only tells operators whom to ask, or settles a notice that never arrived. */
  readonly isUnsent?: true;
  /** The run that names the maintenance, in a row with a `maintenanceNewsKey`. */
  readonly maintenance?: string | undefined;
  /** The mail from which the notice period of that maintenance counts. */
  readonly firstNotice?: FirstNotice | undefined;
};

/** Record that an owner was notified, or that none is known. */
export type ServerNotice = {
  /** Null if no owner is known. */
  readonly email: string | null;
  readonly by: Owner['by'] | null;
  /** When the mail was written, or the search for one failed. */
  readonly at: EpochMs;
  /** The run that sent it. For a question, this is the run that began the wait, and later the one that reboots. */
  readonly run: string;
  /** The owner had already agreed, so the mail was a notice and not a question. */
  readonly hadAgreed?: true;
  /** The key in `NOTICE_RECEIPTS`. Without one, its delivery is not tracked, and it counts from `at`. */
  readonly receipt?: string;
  /** What the mail said about the server. Absent, like `work`, if there was no mail or its content is unknown. */
  readonly entry?: ListEntry;
  /** The work that it announces. A notice for a maintenance lasts even if the hypervisor needs no reboot. */
  readonly work?: { readonly kind: 'reboot' | 'wait' | 'maintenance'; readonly hypervisor: string };
  /** When a reminder was sent. */
  readonly remindedAt?: EpochMs;
  /** Set if it announces a restart as the last resort. With `email` null, a `RestartProhibition` prevents the restart. */
  readonly restart?: {
    readonly hypervisor: string;
    readonly from: EpochMs;
    readonly until: EpochMs;
    /** The date was put off to serve several updates with one restart. */
    readonly isLate?: true;
    /** The key in `NOTICE_RECEIPTS`. */
    readonly receipt: string;
    readonly revisedDates?: readonly RevisedDate[];
    /** Another owner on the hypervisor has chosen a later night, which the page of this one has shown since `at`. */
    readonly putOff?: { readonly at: EpochMs; readonly to: EpochMs };
  };
};

/** Whether the owner is due a mail about how the announced work has ended, however long that takes. */
export function expectsOutcome({ entry }: ServerNotice): boolean {
  return entry !== undefined;
}

/** The date that a delayed mail gives for a restart. If it is after the announced nights, the mail says "postponed". */
export type RevisedDate = { readonly ifSentFrom: EpochMs; readonly from: EpochMs };

/** An owner's refusal to have a server stopped, given by link or recorded by an operator. */
export type OwnerRefusal = {
  /** `kim noted that its owner does not agree to a stop: …` */
  readonly why: string;
  readonly at: EpochMs;
  /** The end that the owner chose. Default: after 30 days. */
  readonly until?: EpochMs;
};

/** The last mail to an address, from any campaign. */
export type LastMail = {
  readonly at: EpochMs;
  readonly run: string;
  /** The mail announced restarts. Questions leave a day after it, but the next night's plan need not. */
  readonly delaysOnlyQuestions?: true;
};

export default [OWNER_NOTICES.name, OWNER_MAILS.name, OWNER_NEWS.name] satisfies PersonalTables;
