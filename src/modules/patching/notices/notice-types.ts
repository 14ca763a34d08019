/** Input and output types of the decisions about patch notices. */

import type { Owner, Server } from '../../openstack/fleet/cloud.ts';
import type { AnnouncedRestart } from '../../openstack/owners/owner-list.ts';
import type { Takeover } from '../../openstack/owners/recipient.ts';
import type { OwnerReply } from '../../openstack/owners/replies.ts';
import type { EvaluatedFinding, EvaluatedServer } from '../findings/finding-history.ts';
import type { EscalationStep, Policy } from '../policy/policy.ts';
import type { NoticeKind, NoticeLog, NoticeRow } from './notice-log.ts';

/** An evaluated server and its owner. */
export interface ServerWithOwner {
  readonly server: Pick<Server, 'id' | 'name' | 'projectId' | 'addresses' | 'image'>;
  readonly evaluated: EvaluatedServer;
  readonly owner: Owner;
  /** Set if `owner` is the project contact, who stands in for somebody else. */
  readonly takeover?: Takeover;
  /** What this owner has replied about it, newest first. */
  readonly replies?: readonly OwnerReply[];
  /** Set if the cloud's own maintenance is going to restart it. */
  readonly restart?: AnnouncedRestart;
}

/** Input of the decisions about notices. */
export interface NoticeRound {
  /** Servers without findings may be left out. */
  readonly owned: readonly ServerWithOwner[];
  /** Some servers with findings may be missing, so a missing one proves nothing. */
  readonly partial?: true;
  readonly log: NoticeLog;
  readonly undelivered?: DeliveredLog['undelivered'];
  readonly policy: Policy;
  /** The site's time zone, for a policy that names none. */
  readonly zone: string;
  readonly now: Date;
  /** When the poll was taken, ISO 8601 in UTC. Default: `now`. */
  readonly polledAt?: string;
  /** By project id. */
  readonly contacts: Readonly<Record<string, Owner>>;
  /** Why mail to an address does not arrive, by `mailKey`. */
  readonly unreachable: ReadonlyMap<string, string>;
  /**
   * The servers whose owners are tried again after a block. What the project contact was told about them is kept,
   * so that her deadlines and their escalation do not start afresh if the mail comes back.
   */
  readonly retried?: ReadonlySet<string>;
  /** Ids of the projects whose owners get mail; left out: all projects. */
  readonly pilot?: ReadonlySet<string>;
  /** Maximum number of owners who get mail on one day, the most urgent first. */
  readonly maxOwnersPerDay: number;
  /** The notices go to an operator who is waiting for them, so they are sent at any hour. */
  readonly isTest?: boolean;
  /** Why no mails are sent at all, such as too many bounces. */
  readonly broken?: string;
}

/** What a notice says about one server. */
export interface NoticeServer extends ServerWithOwner {
  /** Open findings, the earliest due date first. */
  readonly open: readonly NoticeFinding[];
  /** Resolved findings that the owner had been notified of. */
  readonly resolved: readonly EvaluatedFinding[];
}

export interface NoticeFinding {
  readonly finding: EvaluatedFinding;
  /** The deadline for its owner: the due date, or later if that had passed when the owner was first notified. */
  readonly askedBy: string;
  /** See `askedSince`. */
  readonly notifiedAt: string;
  readonly overdue: boolean;
  /** What is new about the finding since the last notice, if anything. */
  readonly news?: Exclude<NoticeKind, 'contact'>;
}

/** One mail to one reader. Repeated decisions for the same reader, kind and period have the same id. */
export interface PatchNotice {
  /** The mail's Message-ID is derived from it. */
  readonly id: string;
  /** Ids of earlier notices in the mail thread. */
  readonly thread: readonly string[];
  readonly kind: NoticeKind;
  /** `20261127` */
  readonly period: string;
  readonly to: Owner;
  /** The most urgent first; never empty. */
  readonly servers: readonly NoticeServer[];
}

/**
 * `nothing`: nothing is open · `grace`: notified, and no reminder is due yet · `exempt` · `not shown`: the latest poll
 * does not show the findings · `pilot`: outside the projects that get mail · `sent`: there was a mail today ·
 * `digest`, `quiet hours`: not at this hour · `bounced`: mail does not arrive · `too many`: the daily limit is
 * reached, and others are more urgent · `broken`: no mails are sent at all · `answered`: the owner has replied ·
 * `undelivered`: the relay has not accepted the latest notice · `too new`: automatic updates may still fix the
 * findings · `needs scan`: the deadline has passed, and no later scan shows the findings.
 */
export type Hold =
  | 'nothing'
  | 'grace'
  | 'exempt'
  | 'answered'
  | 'not shown'
  | 'contradictory'
  | 'pilot'
  | 'sent'
  | 'digest'
  | 'quiet hours'
  | 'bounced'
  | 'undelivered'
  | 'too many'
  | 'too new'
  | 'needs scan'
  | 'broken';

/** Whether somebody gets a notice, and why; `key` is the key of the row in the log. */
export type NoticeDecision = {
  readonly key: string;
  readonly to: Owner;
  /** A sentence without its full stop. */
  readonly why: string;
  /** The next notice if nothing changes. */
  readonly nextAt?: number;
  /**
   * The row to store if it changes; null: to be deleted. Written in the step that sends the mail, so that the log
   * never claims a mail that was not sent.
   */
  readonly row?: NoticeRow | null;
  /** The reader's row as a project contact, if the notice also covers the servers of others. */
  readonly contactRow?: NoticeRow;
} & ({ readonly send: PatchNotice } | { readonly hold: Hold; readonly until?: Date });

/** A server with the findings whose deadline has passed, the earliest first. */
export interface PastDeadline {
  readonly owned: ServerWithOwner;
  readonly findings: readonly NoticeFinding[];
}

/** A server for operators to look at: its owner was notified, and the findings are still open. */
export interface Escalated extends PastDeadline {
  /** Proposed actions on the server; none is taken automatically. */
  readonly propose: NonNullable<EscalationStep['propose']>;
  /** When it was escalated to operators, ISO 8601 in UTC. */
  readonly since: string;
}

/** The daily limit will cost this many owners more than half of their time. */
export type LimitShortfall = {
  readonly limit: number;
  readonly owners: number;
  /** The earliest of their due dates. */
  readonly due: string;
  /** A limit that would do from the next digest on. */
  readonly needed: number;
};

export interface PatchNotices {
  readonly shortfall?: LimitShortfall | undefined;
  /** Every owner of a server in `owned`, the most urgent first. */
  readonly owners: readonly NoticeDecision[];
  /** Project contacts, about servers of others; only those with news. */
  readonly contacts: readonly NoticeDecision[];
  readonly operators: readonly Escalated[];
  /** See `DeadlineState`. */
  readonly overdue: readonly PastDeadline[];
  readonly needsScan: readonly PastDeadline[];
  /** Changed rows of readers without any decision. */
  readonly spent: ReadonlyMap<string, NoticeRow | null>;
}

/** The latest notice to a reader, if it has not reached them. */
export interface UndeliveredNotice {
  /** It is still in the outbox. */
  readonly isWaiting: boolean;
  /** The day on which it was written, `20261127`. */
  readonly period: string;
  readonly why: string;
}

export interface DeliveredLog {
  readonly log: NoticeLog;
  /** By the keys of the log. */
  readonly undelivered: ReadonlyMap<string, UndeliveredNotice>;
}
