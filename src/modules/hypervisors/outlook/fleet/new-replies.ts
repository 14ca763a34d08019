/** What the replies of owners, and other news, mean for a plan or a forecast that was made before them. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { asksForException, lastChangeOfReply, type OwnerReply } from '../../../openstack/owners/replies.ts';
import type { BlockingServer, Reason } from '../../names/reason.ts';
import { startOfRestarts } from '../../names/reason-times.ts';
import type { PlannedRestarts } from '../../obstacles/servers/describe-restarts.ts';
import { SAME_RUN_MS } from '../../options/timetable.ts';
import type { StoredFacts } from './stored-facts.ts';

/**
 * The time from which the restarts may happen, with the nights that owners have chosen. The plan may count on a choice
 * that has been replaced since, or on a delay that the forecast of the same or a later run does not expect, such as for room
 * that a maintenance gives back. Then only the notices and the replies count.
 */
export function findIntendedStart(planned: PlannedRestarts, facts: StoredFacts): EpochMs {
  const chosen = listReplies(planned, facts).filter(namesNight);
  const announced = planned.servers.flatMap(({ id }) => facts.notices?.get(id)?.restart?.from ?? []);
  const { expected, plan } = facts;
  const plannedAt = plan?.checkedAt ?? 0;
  const isExpectedEarlier =
    expected !== undefined &&
    expected.forecastAt > plannedAt - SAME_RUN_MS &&
    expected.backAt < startOfRestarts(planned);
  const isPlanOvertaken =
    announced.length > 0 && (isExpectedEarlier || hasChoiceAfter(planned, facts, plannedAt));
  return Math.max(
    ...(isPlanOvertaken ? announced : [startOfRestarts(planned)]),
    ...chosen.map(({ time }) => time!),
  );
}

/** Whether the owner of one of these servers has chosen a night after this time. */
export function hasChoiceAfter(planned: PlannedRestarts, facts: StoredFacts, at: EpochMs): boolean {
  return listReplies(planned, facts).some((reply) => namesNight(reply) && reply.at > at);
}

/** Whether a reply or a decision after this time has left a restart in the hypervisor's plan without a date. */
export function hasLostDateAfter(facts: StoredFacts | undefined, at: EpochMs): boolean {
  const reasons = facts?.plan?.reasons.flatMap((reason) => applyNewReplies(reason, facts, at)) ?? [];
  return reasons.some(({ code }) => code === 'new-reply');
}

/** Whether the forecast of this time has to be renewed because of a reply about the hypervisor's servers. */
export function hasReplyAfter(facts: StoredFacts | undefined, at: EpochMs): boolean {
  const hasChoice = facts?.plan?.reasons.some(
    (reason) => reason.code === 'restart-planned' && hasChoiceAfter(reason.facts, facts, at),
  );
  return hasChoice === true || hasLostDateAfter(facts, at);
}

/** Only a new plan can tell what follows from an exception, from its end, or from "not my server". */
export function applyNewReplies(reason: Reason, { replies }: StoredFacts, knownUntil: EpochMs = 0): Reason[] {
  const findNewReply = ({ id }: { readonly id: string }): OwnerReply | undefined => {
    const reply = replies?.get(id);
    return reply !== undefined && lastChangeOfReply(reply) > knownUntil ? reply : undefined;
  };
  if (reason.code === 'restart-planned') {
    const servers = reason.facts.servers.filter((server) => {
      const reply = findNewReply(server);
      return reply !== undefined && !acceptsRestart(reply);
    });
    return servers.length === 0 ? [reason] : [{ code: 'new-reply', facts: { servers } }];
  }
  if (reason.code !== 'servers-block') return [reason];
  const { answered, others } = Object.groupBy(reason.facts.servers, (server) =>
    isExempt(server) && findNewReply(server) ? 'answered' : 'others',
  );
  const reasons: Reason[] = [];
  if (others !== undefined) reasons.push({ code: 'servers-block', facts: { servers: others } });
  if (answered !== undefined) reasons.push({ code: 'new-reply', facts: { servers: answered } });
  return reasons;
}

function listReplies({ servers }: PlannedRestarts, { replies }: StoredFacts): OwnerReply[] {
  return servers.flatMap(({ id }) => replies?.get(id) ?? []);
}

function acceptsRestart(reply: OwnerReply): boolean {
  return reply.time !== undefined && reply.decision === undefined && !asksForException(reply, reply.at);
}

function namesNight(reply: OwnerReply): boolean {
  return acceptsRestart(reply) && reply.time !== reply.at;
}

function isExempt({ bar: prohibition }: BlockingServer): boolean {
  return prohibition?.code === 'exception';
}
