/** The replies that owners give by link, and their descriptions for owners and operators. */

import { formatInstant, formatList } from '../../../common/format.ts';
import { compareText } from '../../../common/text/compare-text.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Owner } from '../fleet/cloud.ts';
import type { AskedServer, MailQuestion } from './linked-mail.ts';

export const ANSWERS = ['fixed', 'more-time', 'may-stop', 'not-mine'] as const;
export type OwnerAnswer = (typeof ANSWERS)[number];

/** Has declined the requests of a creator who has left the project. */
export const NO_OPERATOR = 'nightshift';

/** One answer about one server. */
export type OwnerReply = {
  readonly id: string;
  readonly at: EpochMs;
  /** The address that the link was sent to, and when. */
  readonly from: string;
  readonly askedAt: EpochMs;
  readonly topic: MailQuestion['topic'];
  readonly server: AskedServer;
  readonly answer: OwnerAnswer;
  /** `more-time`: until when; `may-stop`: from when, which equals `at` if the owner has chosen no time. */
  readonly time?: EpochMs;
  readonly comment: string;
  /** For `fixed`: the owner has said so before, and the feed still reports the finding. */
  readonly isDispute?: true;
  /** By an operator. A declined reply has no effect. */
  readonly decision?: {
    readonly verdict: 'accepted' | 'declined';
    readonly by: string;
    readonly why: string;
    readonly at: EpochMs;
  };
};

/** A mail has one id for each of its servers, so that two answers at the same moment cannot both be stored. */
export function replyId(mail: string, serverIndex: number): string {
  return `${mail}-${serverIndex + 1}`;
}

/** The id of the answer that replaces this one: `…-1` is followed by `…-1.2` and `…-1.3`. */
export function nextReplyId(id: string): string {
  const [first, version = '1'] = id.split('.');
  return `${first}.${Number(version) + 1}`;
}

/** The replies that one submitted form gave for several servers, and that have the same decision so far. */
export interface GroupedReply<Reply extends OwnerReply = OwnerReply> {
  /** Stands for all of them in a decision. A single reply keeps its own id. */
  readonly id: string;
  readonly first: Reply;
  /** By the names of their servers. */
  readonly replies: readonly Reply[];
}

export function groupReplies<Reply extends OwnerReply>(replies: Iterable<Reply>): GroupedReply<Reply>[] {
  const groups = Map.groupBy(replies, ({ from, askedAt, at, answer, time, comment, decision, isDispute }) =>
    JSON.stringify([from, askedAt, at, answer, time, comment, decision, isDispute]),
  );
  return [...groups.values()].map((group) => {
    const sorted = group.toSorted((a, b) => byServerName(a.server, b.server));
    const first = sorted[0]!;
    return { id: sorted.length === 1 ? first.id : `${first.id}-all`, first, replies: sorted };
  });
}

/** `web-2` comes before `web-10`. */
export function byServerName(a: AskedServer, b: AskedServer): number {
  return a.name.localeCompare(b.name, 'en', { numeric: true }) || compareText(a.id, b.id);
}

/** `web-1, web-2, web-3 and 197 more` */
export function formatServers({ replies }: Pick<GroupedReply, 'replies'>, most = 3): string {
  return formatList(
    replies.map(({ server }) => server.name),
    most,
  );
}

/** The replies of a person about a server that were not declined, newest first. */
export type RepliesOf = (server: string, owner: Pick<Owner, 'email'> | undefined) => readonly OwnerReply[];

export function indexReplies(replies: Iterable<OwnerReply>): RepliesOf {
  const valid = [...replies].filter(({ decision }) => decision?.verdict !== 'declined').toSorted(newestFirst);
  const byServer = Map.groupBy(valid, ({ server }) => server.id);
  return (server, owner) =>
    byServer.get(server)?.filter((reply) => owner && isFrom(reply, owner.email)) ?? [];
}

export function isFrom({ from }: OwnerReply, address: string): boolean {
  return from.toLowerCase() === address.toLowerCase();
}

export function newestFirst(a: OwnerReply, b: OwnerReply): number {
  return b.at - a.at;
}

/** When the reply was given or decided on. */
export function lastChangeOfReply({ at, decision }: OwnerReply): EpochMs {
  return decision?.at ?? at;
}

/** One of the replies says "not my server". */
export function isDisowned(replies: readonly OwnerReply[]): boolean {
  return replies.some(({ answer }) => answer === 'not-mine');
}

/** Whether the owner wants a server to keep running beyond the last night for its announced restart. */
export function asksForException({ answer, time, server }: OwnerReply, now: EpochMs): boolean {
  if (server.restartAt === undefined || answer !== 'more-time' || time === undefined) return false;
  return time > Date.parse(server.deadline) && time > now;
}

/** After this time, a dispute that no operator has decided lapses, and the notices go on. */
const DISPUTE_MS = 14 * DAY_MS;

/** Whether the owner says "fixed" a second time. A finding that has come back since would have another deadline. */
export function repeatsFixed({ answer, from, server }: OwnerReply, earlier: readonly OwnerReply[]): boolean {
  const isSameClaim = (other: OwnerReply): boolean =>
    other.answer === 'fixed' &&
    other.decision === undefined &&
    isFrom(other, from) &&
    other.server.id === server.id &&
    other.server.deadline === server.deadline &&
    (other.server.findings ?? []).some((id) => server.findings?.includes(id));
  return answer === 'fixed' && earlier.some(isSameClaim);
}

/** Until when a dispute waits for the operators; 0 for other replies. */
export function disputedUntil({ isDispute, decision, at }: OwnerReply): EpochMs {
  return isDispute && decision === undefined ? at + DISPUTE_MS : 0;
}

/** Only operators move a deadline or stop an unpatched server. */
export function needsDecision(reply: OwnerReply, now: Date): boolean {
  const { topic, answer, time, decision } = reply;
  if (decision !== undefined) return false;
  if (topic === 'reboot') return asksForException(reply, now.getTime());
  if (answer === 'fixed') return disputedUntil(reply) > now.getTime();
  return answer === 'may-stop' || (answer === 'more-time' && time !== undefined && time > now.getTime());
}

/** The answer in the owner's voice, without a full stop. */
export function formatReply({ topic, answer, at, time = at, isDispute }: OwnerReply, zone: string): string {
  if (answer === 'fixed') return isDispute ? 'I have fixed it, as I said before' : 'I have fixed it';
  if (answer === 'not-mine') return 'This is not my server';
  const when = formatInstant(time, zone);
  if (answer === 'more-time')
    return topic === 'patch' ? `I need more time, until ${when}` : `It must keep running until ${when}`;
  return `You may stop ${topic === 'patch' ? 'it' : 'and restart it'}${time === at ? '' : ` from ${when}`}`;
}
