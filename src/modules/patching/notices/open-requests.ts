/** An owner's request about her findings ends when they do. */
import { needsDecision, type OwnerReply } from '../../openstack/owners/replies.ts';
import { isGone, type ServerHistory } from '../findings/finding-history.ts';

/** Returns the ids of the replies that would need a decision, if none of their findings were gone. */
export async function findEndedRequests(
  replies: Iterable<OwnerReply>,
  historyOf: (server: string) => Promise<ServerHistory | undefined>,
  now: Date,
): Promise<Set<string>> {
  const ended = new Set<string>();
  for (const reply of replies)
    if (
      reply.topic === 'patch' &&
      needsDecision(reply, now) &&
      hasEnded(reply, await historyOf(reply.server.id))
    )
      ended.add(reply.id);
  return ended;
}

function hasEnded(
  { server: { findings }, askedAt }: OwnerReply,
  history: ServerHistory | undefined,
): boolean {
  if (findings === undefined) return false;
  const left = history?.cases.filter((known) => findings.includes(known.id) && !isGone(known)) ?? [];
  return left.every(({ renewedAt }) => renewedAt !== undefined && Date.parse(renewedAt) > askedAt);
}
