/** An owner's request about her findings ends when they do, and its acceptance with its exemptions. */
import { needsDecision, type OwnerReply } from '../../openstack/owners/replies.ts';
import { isGone, type ServerHistory } from '../findings/finding-history.ts';
import { type ExemptionRow, exemptionKey, isEnded } from '../policy/exempting.ts';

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

/** Returns the accepted requests for which a finding is no longer exempt for as long as was granted. */
export function findLapsedGrants(
  replies: readonly OwnerReply[],
  exemptions: Iterable<ExemptionRow>,
  now: Date,
): OwnerReply[] {
  const standing = [...exemptions].flatMap((row) => (isEnded(row, now) ? [] : [row.exemption]));
  const bySubject = Map.groupBy(standing, (exemption) => exemptionKey(exemption));
  return replies.filter(({ topic, answer, decision, server, time = 0 }) => {
    if (topic !== 'patch' || decision?.verdict !== 'accepted' || answer === 'may-stop') return false;
    const isExempt = (cve: string) =>
      bySubject.get(exemptionKey({ server: server.id, cve }))?.some(({ until }) => Date.parse(until) >= time);
    return !(server.findings ?? []).every(isExempt);
  });
}

function hasEnded(
  { server: { findings }, askedAt }: OwnerReply,
  history: ServerHistory | undefined,
): boolean {
  if (findings === undefined) return false;
  const left = history?.cases.filter((known) => findings.includes(known.id) && !isGone(known)) ?? [];
  return left.every(({ renewedAt }) => renewedAt !== undefined && Date.parse(renewedAt) > askedAt);
}
