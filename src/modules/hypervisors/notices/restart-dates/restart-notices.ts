/** Decides whether a server may be restarted as the last resort, which needs no consent of its owner, and from when. */

import { type EpochMs, toIso } from '../../../../common/time/instant.ts';
import type { Fleet, Server } from '../../../openstack/fleet/cloud.ts';
import { mailKey } from '../../../openstack/fleet/owners.ts';
import { asksForException, type OwnerReply } from '../../../openstack/owners/replies.ts';
import type { RestartProhibition } from '../../names/restart-prohibition.ts';
import { clusterOf, membersToWaitFor } from '../../obstacles/servers/cluster-members.ts';
import {
  type DrainPolicy,
  isExemptFromLastResort,
  whyMightStayOff,
} from '../../obstacles/servers/drain-policy.ts';
import { LONG_AGO } from '../../options/timetable.ts';
import type { OwnerRefusal, ServerNotice } from '../../tables/owner-notices.ts';
import { type DeliveryFacts, endOfNotice, isToBeWrittenAgain, judgeDelivery } from '../notice-delivery.ts';
import { askedAgainAt } from '../owner-notices.ts';
import { deliveredRevisedDate } from './revised-dates.ts';

export type RestartStatus =
  | { readonly kind: 'prohibited'; readonly prohibition: RestartProhibition }
  /** It needs a notice, which must not name a time before `from`. */
  | { readonly kind: 'unannounced'; readonly from: EpochMs }
  | {
      readonly kind: 'announced';
      /** The earliest restart, after the notice period and every date that the owner has been shown or has chosen. */
      readonly from: EpochMs;
      /** When the notice expires. */
      readonly until: EpochMs;
      readonly notifiedAt: string;
      /** The date was put off to serve several updates with one restart. */
      readonly isLate?: true;
      /** The earliest time that the owner has chosen, if she has. */
      readonly chosenFrom?: EpochMs | undefined;
      /** The notice says that the server moves to an older CPU. */
      readonly olderCpu?: true | undefined;
      /** The notice says that the server is restarted only if the room runs out. */
      readonly isSpare?: true | undefined;
    };

export interface RestartFacts extends DeliveryFacts {
  /** The address of its present owner. */
  readonly owner?: string;
  /** That is the contact of its project. */
  readonly isContact?: boolean;
  readonly needsSecret?: boolean;
  /** An unused notice about the next reboot of the hypervisor that it is on. */
  readonly notice?: ServerNotice;
  /** The latest reply in which its owner has named a time. */
  readonly reply?: OwnerReply;
  readonly refusal?: OwnerRefusal;
}

export function restartStatus(facts: RestartFacts, noticeHours: number, now: EpochMs): RestartStatus {
  const prohibition = whyNotAnnounceable(facts, now);
  if (prohibition !== undefined) return { kind: 'prohibited', prohibition };

  const chosenByOwner = timeChosenByOwner(facts.reply) ?? LONG_AGO;
  const notice = validNotice(facts, now);
  if (notice === undefined) return { kind: 'unannounced', from: chosenByOwner };

  const delivery = judgeDelivery(notice, facts);
  if (delivery.kind === 'undelivered') return { kind: 'prohibited', prohibition: { code: 'undelivered' } };

  const { restart } = notice;
  const announcedFrom = deliveredRevisedDate(restart, delivery) ?? restart.from;
  const shownFrom = Math.max(announcedFrom, restart.putOff?.to ?? LONG_AGO);
  const from = Math.max(shownFrom, endOfNotice(delivery, noticeHours, now), chosenByOwner);
  const entry = notice.entry?.kind === 'restart' ? notice.entry : undefined;
  return {
    kind: 'announced',
    from,
    until: restart.until,
    notifiedAt: toIso(notice.at),
    isLate: restart.isLate,
    chosenFrom: timeChosenByOwner(facts.reply),
    olderCpu: entry?.olderCpu,
    isSpare: entry?.cause === 'spare' || undefined,
  };
}

export function mayRestartNow(status: RestartStatus | undefined, now: EpochMs): boolean {
  return status?.kind === 'announced' && status.from <= now;
}

function timeChosenByOwner(reply: OwnerReply | undefined): EpochMs | undefined {
  return isDeclinedByOperator(reply) ? undefined : reply?.time;
}

function isDeclinedByOperator(reply: OwnerReply | undefined): boolean {
  return reply?.decision?.verdict === 'declined';
}

function whyNotAnnounceable(
  { owner, needsSecret, deliveryProblem, reply, refusal }: RestartFacts,
  now: EpochMs,
): RestartProhibition | undefined {
  if (needsSecret) return { code: 'needs-secret' };
  if (owner === undefined) return { code: 'no-owner' };
  if (deliveryProblem?.state === 'bounced') return { code: 'undelivered' };
  if (reply?.time !== undefined && asksForException(reply, now) && !isDeclinedByOperator(reply)) {
    const undecidedReplyId = reply.decision === undefined ? reply.id : undefined;
    return { code: 'exception', until: toIso(reply.time), reply: undecidedReplyId };
  }
  if (refusal !== undefined && askedAgainAt(refusal) > now)
    return { code: 'exception', until: toIso(askedAgainAt(refusal)) };
  return undefined;
}

/**
 * Returns the notice if it still counts. A new one is needed after an exception was declined, because the owner has
 * relied on that exception. It is also needed after a delivery problem was cleared, because the owner may have
 * missed the mail, and if the mail never left the outbox.
 */
function validNotice({ notice, owner = '', reply, receipt, deliveryProblem }: RestartFacts, now: EpochMs) {
  if (isToBeWrittenAgain(receipt)) return undefined;
  if (notice?.restart === undefined || mailKey(notice.email ?? '') !== mailKey(owner)) return undefined;
  const { restart } = notice;
  const hasLapsed = restart.until <= now;
  const isDeclinedSince = reply?.decision?.verdict === 'declined' && reply.decision.at > notice.at;
  const isClearedSince = deliveryProblem?.state === 'clear' && deliveryProblem.since > notice.at;
  return hasLapsed || isDeclinedSince || isClearedSince ? undefined : { ...notice, restart };
}

interface Surroundings {
  readonly fleet: Fleet;
  readonly policy: DrainPolicy;
}

/** Returns what forbids a restart even after a notice. `stoppedTogether` are the servers that stop for the same reboot. */
export function whyUnsafeToRestart(
  server: Server,
  stoppedTogether: readonly Server[],
  { fleet, policy }: Surroundings,
): RestartProhibition | undefined {
  if (isExemptFromLastResort(server, policy))
    return { code: 'protected', isLocked: server.locked, status: server.status };
  const mightStayOff = whyMightStayOff(server, policy);
  if (mightStayOff !== undefined) return { code: mightStayOff };

  const cluster = clusterOf(server, policy.classes);
  if (cluster === undefined) return undefined;
  // A member on a disabled hypervisor may be waiting for us to start it again.
  const disabled = new Set(
    fleet.hypervisors.filter((host) => host.disabled !== undefined).map(({ name }) => name),
  );
  disabled.delete(server.hypervisor);
  const leftDown = fleet.servers.filter(
    ({ status, hypervisor }) => status !== 'ACTIVE' && disabled.has(hypervisor),
  );
  const member = [
    ...stoppedTogether,
    ...leftDown,
    ...membersToWaitFor(server, fleet.servers, policy.classes),
  ].find((other) => other.id !== server.id && clusterOf(other, policy.classes) === cluster);
  return member && { code: 'cluster', member: member.name };
}
