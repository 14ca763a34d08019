/** Tells an owner on her page what follows from each answer that she has given. */

import { formatInstant } from '../../../../common/format.ts';
import type { OwnerList } from '../owner-list.ts';
import { asksForException, formatReply, formatServers, groupReplies, type OwnerReply } from '../replies.ts';
import { formatDecision } from '../reply-mails.ts';

interface AnswerInWords {
  readonly servers: string;
  readonly summary: string;
  readonly comment: string;
  readonly result: string;
}

const MAX_NAMED = 20;
const LAPSED = 'We had agreed to this, but that no longer holds. The deadline below applies now.';
/** The end of an exemption is cut to the minute. */
const ROUNDING_MS = 60_000;

export function describeAnswers(
  replies: readonly OwnerReply[],
  list: OwnerList,
  zone: string,
): AnswerInWords[] {
  const current = replies.filter(
    ({ server, answer }) => answer === 'not-mine' || (list.findings?.stillAsked.has(server.id) ?? true),
  );
  return [...Map.groupBy(current, (reply) => describeResult(reply, list, zone))].flatMap(([result, alike]) =>
    groupReplies(alike).map((group) => ({
      servers: formatServers(group, MAX_NAMED),
      summary: formatReply(group.first, zone),
      comment: group.first.comment,
      result,
    })),
  );
}

function describeResult(reply: OwnerReply, list: OwnerList, zone: string): string {
  if (hasLapsed(reply, list)) return LAPSED;
  const { topic, time = 0, server, decision } = reply;
  const outage = list.outages.get(server.id);
  if (topic === 'reboot' && decision?.verdict !== 'declined' && outage !== undefined && outage < time)
    return `This holds for the restart only. The outage from ${formatInstant(outage, zone)} cannot wait, and affects it all the same.`;
  return formatDecision(reply, zone) || describeUndecided(reply, list);
}

function describeUndecided(reply: OwnerReply, { openRestarts }: OwnerList): string {
  const { topic, answer, at, time, server, isDispute } = reply;
  if (isDispute) return 'Our check may be wrong, so our team will look into it and write to you.';
  if (answer === 'fixed') return 'We will check its next report, and tell you if we cannot confirm the fix.';
  if (answer === 'not-mine') return 'We will not ask you about this server again.';
  if (topic === 'patch')
    return 'We will review this and send you our decision. Until then, the deadline in our latest notice applies.';
  if (server.restartAt !== undefined && !openRestarts.has(server.id))
    return 'This was your answer about an earlier plan. Its card below says how things stand now.';
  if (asksForException(reply, at))
    return 'We will not restart it before then, unless we send you a new notice or you change your answer.';
  if (server.restartAt !== undefined)
    return `${time === at ? '' : 'We will not restart it before then. '}Its card below has the date.`;
  if (answer === 'more-time') return 'We will not ask you again before then.';
  const when = time === at ? '. We will not restart it before the time given in our mail' : ' before then';
  return `Please save your work${when}. Your consent applies to this maintenance only, and we will tell you when it is over.`;
}

/** Whether the exemption that an accepted answer has led to has ended, or no longer covers the findings. */
export function hasLapsed({ answer, decision, time, server }: OwnerReply, { findings }: OwnerList): boolean {
  const exemptUntil = findings?.exemptUntil.get(server.id);
  if (exemptUntil === undefined || decision?.verdict !== 'accepted' || answer === 'may-stop') return false;
  return exemptUntil + ROUNDING_MS <= (time ?? decision.at);
}
