/** Chooses the targets of a parallel drain, among those that the network links still allow. */

import type { Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { findRoom, type Room } from '../../../openstack/fleet/find-room.ts';
import { linksBetween } from '../../drain/parallel-limits.ts';
import { listClaimed, noSafeTarget } from '../../drain/targets/avoided-targets.ts';
import { toOutageFacts } from '../../drain/targets/outage-targets.ts';
import { BARRED, Drawback, placeGuests } from '../../drain/targets/target-ranks.ts';
import {
  describeClaimedRoom,
  describeNoSafeTarget,
  describeOutageAhead,
} from '../../obstacles/describe-room.ts';
import { listAwaitedOutages } from '../room/room-after-outages.ts';
import { mustMoveOnce, type SchedulerInput } from './commitments.ts';

/** The links between two hypervisors, with the number of further migrations that each can carry. */
export function listSpareLinks(
  from: Hypervisor,
  to: Hypervisor,
  { limits, migrationsByLink }: SchedulerInput,
): [string, number][] {
  return [...linksBetween(from, to, limits)].map(([link, limit]) => [
    link,
    limit - (migrationsByLink.get(link) ?? 0),
  ]);
}

/** The drawbacks that a target has only beside other drains. Its network links must be able to carry a migration. */
function createParallelRanking(from: Hypervisor, planning: SchedulerInput): (to: Hypervisor) => number {
  const { limits } = planning;
  // A migration that needs more links than one within the same rack crosses an uplink.
  const localLinks = linksBetween(from, from, limits).size;
  return (to) => {
    const spare = listSpareLinks(from, to, planning).map(([, count]) => count);
    if (spare.some((count) => count <= 0)) return BARRED;
    return (
      (spare.some((count) => count < limits.servers) ? Drawback.lacksBandwidth : 0) +
      (spare.length > localLinks ? Drawback.needsUplinks : 0)
    );
  };
}

export function chooseParallelTargets(
  from: Hypervisor,
  { live, cold }: Record<'live' | 'cold', readonly Server[]>,
  planning: SchedulerInput,
): Room {
  const { futureFleet, futureDraft, pending, avoided, reach } = planning;
  const guests = [...live, ...cold];
  if (guests.length === 0) return { found: true, places: new Map() };
  // A drain whose servers must leave their host type goes alone, because Nova will probably refuse it.
  const question = { ...reach, ...avoided, cold, pending, keepsAllHostTypes: true };
  const onFreeLinks = { ...question, rankFurther: createParallelRanking(from, planning) };
  const besideOthers = { ...onFreeLinks, mustMoveOnce: mustMoveOnce(planning) };
  // One that would overfill a target or risk its CPU lets others go first, and then goes alone, so that it can make room.
  const withinMemory = { ...besideOthers, hasAnotherWay: true };
  const places = placeGuests(futureDraft, from, guests, { ...withinMemory, avoidsCpuRisk: true });
  if (places !== undefined) return { found: true, places };

  // The servers do not fit. The remaining searches only find out why.
  if (placeGuests(futureDraft, from, guests, withinMemory) !== undefined)
    return { found: false, why: 'its servers would have to move to a CPU with fewer features' };
  if (placeGuests(futureDraft, from, guests, besideOthers) !== undefined)
    return { found: false, why: 'its servers would fill other hypervisors beyond their physical memory' };
  if (besideOthers.mustMoveOnce && placeGuests(futureDraft, from, guests, onFreeLinks) !== undefined)
    return {
      found: false,
      why: 'its servers do not fit on suitable hypervisors that need no reboot (parallel.moveOnce)',
    };
  const anywhere = findRoom(futureFleet, from, guests, question);
  if (!anywhere.found) return anywhere;
  const hasSafeTargets = placeGuests(futureDraft, from, guests, question) !== undefined;
  const outages =
    hasSafeTargets || !avoided.outages ? [] : listAwaitedOutages(futureFleet, from.name, guests, question);
  if (outages.length > 0) return { found: false, why: describeOutageAhead(toOutageFacts(outages)) };
  const claims = hasSafeTargets ? [] : listClaimed(avoided, from.name, futureFleet.hypervisors);
  if (claims.length > 0 && placeGuests(futureDraft, from, guests, { ...question, claims: undefined }))
    return { found: false, why: describeClaimedRoom({ claims }) };
  const why = hasSafeTargets
    ? 'the network links to its targets are in use'
    : describeNoSafeTarget(noSafeTarget(avoided, from.name, futureFleet.hypervisors).facts);
  return { found: false, why };
}
