/** The stored log of notices for each recipient. It prevents a notice from being sent twice. */

import { interner } from '../../../common/intern.ts';
import type { Owner } from '../../openstack/fleet/cloud.ts';
import { mailKey } from '../../openstack/fleet/owners.ts';
import type { EvaluatedFinding, Warning } from '../findings/finding-history.ts';

/** Why a notice is sent, the most important reason first. `contact`: to a project contact, about servers of others. */
export const NOTICE_KINDS = ['escalated', 'worse', 'first', 'reminder', 'resolved', 'contact'] as const;
export type NoticeKind = (typeof NOTICE_KINDS)[number];

/** When a recipient was first and last notified of a finding, ISO 8601 in UTC. */
export type NoticeTimes = {
  readonly first: string;
  readonly at: string;
  /** When its owner was notified of the latest change of its deadline. */
  readonly again?: string;
  /** The daily limit has held up the warning of its present deadline for so long that its owner got more time. */
  readonly isDelayed?: true;
  /** What the notice that begins her period has given her. `hours` is set if the rule counts in hours. */
  readonly period?: { readonly due: string; readonly hours?: number };
  /** Set if she was told that an exemption has ended early. */
  readonly warning?: Warning;
};

/** By server id and finding id. */
export type NotifiedFindings = Readonly<Record<string, Readonly<Record<string, NoticeTimes>>>>;

/** The row of one reader; deleted when empty. */
export type NoticeRow = {
  /** The last day on which each kind was sent. */
  readonly sent: Readonly<Partial<Record<NoticeKind, string>>>;
  /** Id of the first notice of the mail thread. A thread lasts as long as anything is open. */
  readonly thread?: string;
  readonly told: NotifiedFindings;
  /** When the daily limit last held back a warning that is still to be sent. */
  readonly heldAt?: string;
};

/** Returns a function that makes equal times of all rows share one object. */
export function noticeRowInterner(): (row: NoticeRow) => NoticeRow {
  const share = interner<NoticeTimes>();
  const shared = <T, U>(all: Readonly<Record<string, T>>, each: (one: T) => U) =>
    Object.fromEntries(Object.entries(all).map(([id, one]) => [id, each(one)]));
  return (row) => ({ ...row, told: shared(row.told, (findings) => shared(findings, share)) });
}

/** By `ownerRow` or `contactRow`. */
export type NoticeLog = ReadonlyMap<string, NoticeRow>;

export const NO_ROW: NoticeRow = { sent: {}, told: {} };

const CONTACT = 'contact ';

/** A person has separate rows as an owner and as a project contact. */
export function ownerRow(owner: Pick<Owner, 'email'>): string {
  return mailKey(owner.email);
}

export function contactRow(contact: Pick<Owner, 'email'>): string {
  return `${CONTACT}${mailKey(contact.email)}`;
}

export function isContactRow(key: string): boolean {
  return key.startsWith(CONTACT);
}

/** `patch-compliance.alice@alpha.example.first.20261127`: the same for every run, so that the mail is sent once. */
export function noticeId(reader: Pick<Owner, 'email'>, kind: NoticeKind, period: string): string {
  return `patch-compliance.${mailKey(reader.email)}.${kind}.${period}`;
}

export function isNoticeMessageId(messageId: string): boolean {
  return /^<?patch-compliance\./.test(messageId);
}

/** The row with only the findings that `keep` accepts; the row itself if it accepts all. */
export function keptOf(row: NoticeRow, keep: (server: string, finding: string) => boolean): NoticeRow {
  let dropped = false;
  const told = Object.entries(row.told).flatMap(([server, findings]) => {
    const kept = Object.entries(findings).filter(([finding]) => keep(server, finding));
    if (kept.length === Object.keys(findings).length) return [[server, findings] as const];
    dropped = true;
    return kept.length === 0 ? [] : [[server, Object.fromEntries(kept)] as const];
  });
  if (!dropped) return row;
  if (told.length > 0) return { ...row, told: Object.fromEntries(told) };
  const { thread: _, ...rest } = row;
  return { ...rest, told: {} };
}

/** The row can be deleted: it has no findings, nothing is held back, and nothing was sent in this period. */
export function isSpent({ sent, told, heldAt }: NoticeRow, period: string): boolean {
  return (
    heldAt === undefined &&
    Object.keys(told).length === 0 &&
    Object.values(sent).every((each) => each < period)
  );
}

type Changes = Pick<EvaluatedFinding, 'worseAt' | 'reopenedAt' | 'exemptionEndedAt'>;

/** When the finding last became more urgent, came back or lost its exemption. Empty if it never did. */
export function changedAt({ worseAt = '', reopenedAt = '', exemptionEndedAt = '' }: Changes): string {
  const later = worseAt > reopenedAt ? worseAt : reopenedAt;
  return later > exemptionEndedAt ? later : exemptionEndedAt;
}

/**
 * The notice that warned an owner of the present deadline: the first one, or the first after the finding changed. `now`
 * if that notice is still to be sent. The deadline and its escalation count from it.
 */
export function askedSince(notified: NoticeTimes | undefined, finding: Changes, now: string): string {
  if (notified === undefined || changedAt(finding) > notified.at) return now;
  return notified.again ?? notified.first;
}

/** Safe for any id that a feed makes up, such as `constructor`. */
export function findNoticeTimes(
  { told }: NoticeRow,
  server: string,
  {
    id,
    renewedAt = '',
    since = '',
    notNotified,
  }: Pick<EvaluatedFinding, 'id' | 'renewedAt' | 'notNotified'> & { readonly since?: string },
): NoticeTimes | undefined {
  const findings = Object.hasOwn(told, server) ? told[server]! : {};
  const times = Object.hasOwn(findings, id) ? findings[id] : undefined;
  // The row may still have an earlier finding with this id.
  const earliest = notNotified && since > renewedAt ? since : renewedAt;
  return times !== undefined && times.at >= earliest ? times : undefined;
}
