/**
 * Plans a night of a campaign. Each hypervisor that needs a reboot ends up in one of four lists:
 *
 * - `order`: it is rebooted tonight.
 * - `waits`: it is disabled until the servers that block it have ended, or their owners have agreed to a restart.
 * - `held`: an obstacle or a rule keeps it out of this night.
 * - `later`: it could be rebooted, but is over the limit.
 */

import { formatCount, formatDay } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { beginSentence, joinClauses } from '../../../../common/text/sentence.ts';
import { toIso } from '../../../../common/time/instant.ts';
import { usualSpeed } from '../../../openstack/fleet/bandwidth.ts';
import type { Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { domainsOf } from '../../../openstack/fleet/failure-domains.ts';
import { type ColdTargets, findColdTargets } from '../../../openstack/fleet/free-devices.ts';
import { cpuOf } from '../../../openstack/fleet/migration-compatibility.ts';
import { rebootRunOf } from '../../compute-service/disable-reason.ts';
import { decideDrain, needsDeviceElsewhere, withGroupTies } from '../../drain/drain-policy.ts';
import { mayRestartNow } from '../../drain/restart-notices.ts';
import type { Reason } from '../../names/reason.ts';
import { findOwnHypervisors } from '../../options/own-servers.ts';
import { withRoles } from '../../roles/host-roles.ts';
import { withWhy } from '../../state/describe-reason.ts';
import { describeRestarts } from '../../state/describe-restarts.ts';
import { causeOf, isUnchecked } from '../../state/unchecked.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { findAbandonedReboot, hasFailedOnSeveralNights } from '../../tables/reboots.ts';
import { isReserved, type Reservations, withoutReservations } from '../../tables/reservations.ts';
import { admit } from './admission.ts';
import { admissionRules, isTonight } from './admission-rules.ts';
import { afterWaits, markConsents, withLaterObstacles } from './after-the-wait.ts';
import { hasLastResort, restartedBlockers, withBlockersRestarted } from './last-resort.ts';
import { predictSeconds } from './prediction.ts';
import {
  asRoomMove,
  type HeldHypervisor,
  isUnderWay,
  type LeftOut,
  type PlannedReboot,
  type PlannedWait,
  type RebootPlan,
  type RebootPlanInput,
  type RoomMove,
} from './reboot-plan.ts';
import { drainFailedReason, sortForReboot } from './reboot-sort-order.ts';
import {
  chooseWaits,
  findRunningWait,
  plannedWait,
  whyNoSecondWait,
  withEarlyStarts,
} from './reboot-waits.ts';
import { type Postponement, postponeForRestarts } from './restart-dates.ts';
import { listUnderWay } from './rings.ts';
import { ROOM_LATER, RoomOrder } from './room-order.ts';
import {
  listMigratingServers,
  whyHeld,
  whyNoRestartForRoom,
  whyNoticeIsPending,
  whyRefused,
  whyServersBlock,
} from './why-held.ts';

/** Overhead of each migration, in addition to copying. */
const OVERHEAD_SECONDS = 5;

/** The hypervisors pass through several stages. Each stage holds some back, with a reason, and passes on the rest. */
export function planReboots(rawInput: RebootPlanInput): RebootPlan {
  const { needs, limit } = rawInput;
  const { zone } = rawInput.exclusions;
  const unmovableServerIds = rawInput.policy.stubborn ?? [];
  const { input, serversByHost, reservedNames } = prepareInput(rawInput);

  // 1. Look at each hypervisor by itself.
  const classified = classify(input, serversByHost);

  // 2. Simulate the drains, and hold back the hypervisors whose servers find no room.
  const own = findOwnHypervisors(input.fleet, input.policy);
  const roomOrder = new RoomOrder(input, sortForReboot(classified.ready, { reserved: reservedNames, own }));
  const { drainable, waits, heldByObstacles } = applyRoom(input, roomOrder, classified);

  // 3. Hold back those that have to wait for the date of a restart.
  const postponed = postponeForRestarts(input, roomOrder, drainable);
  const { queue, heldForRestarts } = applyPostponements(input, drainable, postponed);

  // 4. Apply rings, window, budgets and limit. A ring must not wait for a hypervisor that needs the room of a later ring.
  const withRoomNow = queue.filter(({ after: predecessor }) => predecessor === undefined);
  const ringCandidates = [...withRoomNow, ...waits].map(({ name }) => name);
  const sources = withRoomNow
    .filter(({ guests, restarts, givenBackAt }) => (guests > 0 || restarts) && givenBackAt === undefined)
    .map(({ name, restarts }) => ({ name, keepsGuests: restarts !== undefined }));
  const underWay = listUnderWay(input.fleet, input).filter((name) => !ringCandidates.includes(name));
  const gates = admissionRules(input, ringCandidates, { sources, reach: input.room.reach, underWay });
  const admitted = admit(queue, [...gates.all, roomOrder.replanningGate(limit)], limit);
  const order = admitted.order.map(({ name }) => {
    // The gate has stored tonight's drains in `roomOrder`. The entries of `queue` still count the moves of stage 2, so
    // each reboot is completed anew from its bare estimate.
    const estimate = classified.ready.find((reboot) => reboot.name === name)!;
    const replanned = withRestarts(roomOrder, withRoom(input, roomOrder, estimate));
    return { ...replanned, notBefore: postponed.get(name)?.until };
  });

  // 5. Choose the blocked hypervisors to wait for.
  const runningWaits = waits.filter(isUnderWay);
  const newWaits = waits.filter((wait) => !isUnderWay(wait));
  const admittedWaits = admit(newWaits, [gates.rings], waits.length);
  const {
    chosen,
    tooMany: heldByMaxWaiting,
    neededAsTargets: heldAsTargets,
  } = chooseWaits(input, [...runningWaits, ...admittedWaits.order]);

  const heldByRules = [...admitted.held, ...admittedWaits.held].map(({ name, code, why }) => ({
    name,
    ...withWhy([{ code, facts: { finding: why } }], zone),
  }));
  const leftDisabled = input.fleet.hypervisors.flatMap((hypervisor) =>
    needs[hypervisor.name] === undefined ? [] : findLeftDisabled(input, hypervisor),
  );
  // This plans a second time, which prepares its input itself, so it gets the raw input.
  const chosenWaits = withObstaclesAfterWaits(rawInput, chosen);
  // Journals store the plan, so its fields keep their short names. `RebootPlan` describes them.
  return {
    order,
    waits: withEarlyStarts(input, chosenWaits, order),
    held: [...heldByObstacles, ...heldForRestarts, ...heldByRules, ...heldByMaxWaiting, ...heldAsTargets]
      .map((hypervisor) => markLaterTonight(input, hypervisor))
      .toSorted((a, b) => byName(a.name, b.name)),
    later: admitted.later.map(({ name }) => name),
    left: leftDisabled.length > 0 ? leftDisabled : undefined,
    unwaited: heldByMaxWaiting.length > 0 ? heldByMaxWaiting.length : undefined,
    stubborn: unmovableServerIds.length > 0 ? unmovableServerIds : undefined,
    announcements: Object.keys(needs).some((name) => hasLastResort(input, name))
      ? [...postponed.values()].flatMap(({ announcements }) => announcements)
      : undefined,
  };
}

/** Counts reserved hypervisors as enabled, and completes the drain policy with what follows from the whole fleet. */
export function prepareInput(rawInput: RebootPlanInput) {
  const reserved = findUsableReservations(rawInput);
  // Reserved hypervisors are rebooted first, so the servers of later ones find room on them.
  const fleet = withoutReservations(rawInput.fleet, reserved);
  const reservedNames = new Set(
    rawInput.fleet.hypervisors.filter((host) => isReserved(reserved, host)).map(({ name }) => name),
  );
  const serversByHost = Map.groupBy(fleet.servers, (server) => server.hypervisor);
  const policy = withGroupTies(rawInput.policy, fleet, rawInput.room.reach);
  const input = withBlockersRestarted(
    withColdTargets({ ...rawInput, fleet, policy }, serversByHost),
    serversByHost,
  );
  return { input, serversByHost, reservedNames };
}

/** Divides the hypervisors that need a reboot into those that can go, those that servers block, and those that are left out. */
export function classify(input: RebootPlanInput, serversByHost: ReadonlyMap<string, readonly Server[]>) {
  const { fleet, needs, only } = input;
  const { zone } = input.exclusions;
  const ready: PlannedReboot[] = [];
  const waits: PlannedWait[] = [];
  const held: HeldHypervisor[] = [];

  for (const hypervisor of fleet.hypervisors) {
    const { name } = hypervisor;
    const need = needs[name];
    if (need === undefined || need.need === 'no' || only?.includes(name) === false) continue;
    const servers = serversByHost.get(name) ?? [];
    const runningWait = findRunningWait(input, hypervisor);
    const blockingServers = whyServersBlock(input, servers);
    if (runningWait !== undefined) {
      const reason: Reason = blockingServers ?? { code: 'awaiting-turn', facts: {} };
      waits.push({ name, ...withWhy([reason], zone), ...runningWait });
      continue;
    }
    const heldEntry = findHeld(input, { hypervisor, need, servers, blockingServers });
    if (heldEntry !== undefined) held.push(heldEntry);
    else if (blockingServers !== undefined)
      waits.push(plannedWait(input, { hypervisor, whyBlocked: blockingServers, servers }));
    else ready.push(estimateReboot(input, { hypervisor, why: withRoles(need), servers }));
  }
  return { ready, waits, held };
}

function applyPostponements(
  { lastResort, exclusions }: RebootPlanInput,
  queue: readonly PlannedReboot[],
  postponed: ReadonlyMap<string, Postponement>,
): { readonly queue: readonly PlannedReboot[]; readonly heldForRestarts: readonly HeldHypervisor[] } {
  // A forecast covers later nights too, so it keeps the postponed hypervisors in the queue.
  if (lastResort?.looksAhead) return { queue, heldForRestarts: [] };
  const heldForRestarts = Array.from(postponed, ([name, { reason, lacksRoom }]) => ({
    name,
    ...withWhy([reason], exclusions.zone),
    lacksRoom,
  }));
  return { queue: queue.filter(({ name }) => !postponed.has(name)), heldForRestarts };
}

/** Adds the servers that are restarted for lack of room to those that block the hypervisor. */
export function withRestarts(roomOrder: RoomOrder, planned: PlannedReboot): PlannedReboot {
  const forRoom = roomOrder.restartsFor(planned.name).map(({ id, name }) => ({ id, name }));
  const restarts = [...(planned.restarts ?? []), ...forRoom];
  if (restarts.length === 0) return planned;
  const why = joinClauses(planned.why, describeRestarts(restarts, forRoom.length === restarts.length));
  return { ...planned, why, restarts, restartsForRoom: forRoom.length > 0 };
}

/** When the notice periods that hold a hypervisor end. Undefined while an owner has yet to be notified. */
function endOfNotices(reason: Reason | undefined): string | undefined {
  if (reason?.code === 'notice-period') return reason.facts.until;
  if (reason?.code !== 'restart-planned') return undefined;
  return reason.facts.servers.every(({ notifiedAt }) => notifiedAt !== undefined)
    ? reason.facts.from
    : undefined;
}

/** Marks a hypervisor whose only obstacle is a notice period that ends tonight. */
function markLaterTonight({ admission, exclusions }: RebootPlanInput, held: HeldHypervisor): HeldHypervisor {
  const [reason, ...others] = held.reasons ?? [];
  const until = others.length === 0 ? endOfNotices(reason) : undefined;
  const endsTonight = until !== undefined && isTonight(Date.parse(until), admission.window, exclusions.now);
  return endsTonight ? { ...held, laterTonight: until } : held;
}

/**
 * Plans once more as if the waits whose owners have agreed were over, to find what would still stop their drains. That
 * second plan no longer has those waits, which ends the recursion.
 */
function withObstaclesAfterWaits(input: RebootPlanInput, waits: readonly PlannedWait[]): PlannedWait[] {
  const marked = markConsents(input, waits);
  const futureInput = afterWaits(input, marked);
  return futureInput === undefined ? marked : withLaterObstacles(marked, planReboots(futureInput).held);
}

/** Returns the hypervisor's entry for `held` if the campaign may neither drain it nor wait for it. */
function findHeld(
  input: RebootPlanInput,
  {
    hypervisor,
    need,
    servers,
    blockingServers,
  }: {
    hypervisor: Hypervisor;
    need: RebootNeed;
    servers: readonly Server[];
    blockingServers: Reason | undefined;
  },
): HeldHypervisor | undefined {
  const { name } = hypervisor;
  const { zone } = input.exclusions;
  const notice = whyNoticeIsPending(input, servers);
  const reason =
    whyHeld(input, hypervisor, servers) ??
    whyNoSecondWait(input, hypervisor) ??
    notice?.reason ??
    whyRefused(input, servers);
  if (reason === undefined) return undefined;
  // Servers take longest to clear, so people should not learn of them only when the first reason is gone.
  const reasons =
    blockingServers === undefined || blockingServers.code === reason.code
      ? [reason]
      : [reason, blockingServers];
  const { why: whyOfFirstReason } = withWhy([reason], zone);
  const held = { name, why: whyOfFirstReason, reasons };
  // If the host could not be checked, a claim, a breaker or a disabled service is given as the cause where there is
  // one.
  if (isUnchecked(need))
    return { ...held, unchecked: reason.code === 'need-unclear' ? causeOf(need) : held.why };
  const isHeldForNotice = notice !== undefined && reason.code === 'notice-period';
  // `tell` lists the servers whose owners have yet to be notified.
  return isHeldForNotice ? { ...held, tell: notice.unnotified } : held;
}

/** Orders the ready hypervisors by room. Without room, no hypervisor is waited for, and no owner gets a notice. */
export function applyRoom(
  input: RebootPlanInput,
  roomOrder: RoomOrder,
  { ready, waits, held }: Pick<RebootPlan, 'waits' | 'held'> & { readonly ready: readonly PlannedReboot[] },
) {
  const { zone } = input.exclusions;
  const heldFor = (name: string, reason: Reason | undefined) =>
    reason && { name, ...withWhy([reason], zone) };
  const readyByName = new Map(ready.map((reboot) => [reboot.name, reboot]));
  const namesWithoutRoom = new Set(readyByName.keys()).difference(new Set(roomOrder.names));
  const readyWithoutRoom = [...namesWithoutRoom].map((name) => {
    const bars = whyNoRestartForRoom(input, roomOrder.barredWithoutRoom(name));
    const reasons = bars.length > 0 ? bars : [roomOrder.whyNever(name) ?? ROOM_LATER];
    return { name, ...withWhy(reasons, zone), lacksRoom: true as const };
  });
  const newWaits = waits.filter((wait) => !isUnderWay(wait));
  const waitsWithoutRoom = newWaits.flatMap(({ name, reasons = [] }) => {
    const lacking = heldFor(name, roomOrder.whyNotNow(name));
    return lacking ? [{ ...lacking, reasons: [...lacking.reasons, ...reasons] }] : [];
  });
  const alreadyHeld = held.map((hypervisor) => {
    const hasOwnersToNotify = hypervisor.tell !== undefined;
    if (!hasOwnersToNotify) return hypervisor;
    // If there will never be room, an entry without `tell` replaces this one, so that nobody is notified in vain.
    return heldFor(hypervisor.name, roomOrder.whyNever(hypervisor.name)) ?? hypervisor;
  });
  return {
    drainable: roomOrder.names.map((name) => withRoom(input, roomOrder, readyByName.get(name)!)),
    waits: waits.filter(({ name }) => waitsWithoutRoom.every((wait) => wait.name !== name)),
    heldByObstacles: [...alreadyHeld, ...readyWithoutRoom, ...waitsWithoutRoom],
  };
}

/** Adds how the hypervisor gets its room, and the time that this takes. */
function withRoom(input: RebootPlanInput, roomOrder: RoomOrder, planned: PlannedReboot): PlannedReboot {
  const {
    exclusions,
    admission: { backSeconds },
  } = input;
  const { name } = planned;
  const after = roomOrder.findPredecessor(name);
  if (after !== undefined) return { ...planned, after };
  const makesRoom = roomOrder.movesFor(name).map(asRoomMove);
  if (makesRoom.length === 0) return planned;
  const drainSeconds = planned.drainSeconds + estimateDrain(input, name, makesRoom).drainSeconds;
  const needSeconds = predictSeconds(exclusions.records, { name, drainSeconds, backSeconds });
  const why = joinClauses(
    planned.why,
    `${formatCount(makesRoom.length, 'server')} of other hypervisors must move first`,
  );
  return { ...planned, why, drainSeconds, needSeconds, makesRoom };
}

/** Returns one entry if a run that has ended has left the hypervisor disabled, and otherwise none. */
function findLeftDisabled(
  { exclusions, ended }: RebootPlanInput,
  { name, disabled = '' }: Hypervisor,
): LeftOut[] {
  const run = rebootRunOf(disabled);
  if (run === undefined || !ended.includes(run)) return [];
  const record = exclusions.records[name];
  const why =
    record?.run === run
      ? `it failed on ${formatDay(new Date(record.at), exclusions.zone)}. ${beginSentence(record.why)}`
      : 'the run that disabled it has ended without re-enabling it';
  return [{ name, why, run }];
}

/**
 * Returns the reservations of hypervisors that were emptied for this campaign. A reserved hypervisor that is not empty,
 * or whose drain has failed, does not go first and does not count as room.
 */
function findUsableReservations({ reserved, needs, exclusions }: RebootPlanInput): Reservations {
  const usable = Object.entries(reserved).filter(
    ([name, { forRestarts }]) =>
      !forRestarts && findAbandonedReboot(exclusions.records[name], needs[name]) === undefined,
  );
  return Object.fromEntries(usable);
}

/** Adds a target for each server that is to be migrated cold with its device. Hypervisors are drained one at a time. */
function withColdTargets(
  input: RebootPlanInput,
  serversByHost: ReadonlyMap<string, readonly Server[]>,
): RebootPlanInput {
  const {
    fleet,
    needs,
    policy,
    devices,
    room: { reach },
  } = input;
  if (policy === undefined || devices === undefined) return input;
  const places = fleet.hypervisors.map((from) => {
    const withDevices = (needs[from.name] === undefined ? [] : (serversByHost.get(from.name) ?? [])).filter(
      (server) => needsDeviceElsewhere(server, policy),
    );
    return findColdTargets({ fleet, devices, from, reach }, withDevices);
  });
  return { ...input, policy: { ...policy, coldPlaces: Object.assign({}, ...places) as ColdTargets } };
}

/** Size and duration of moving `guests` off a hypervisor, one after the other. */
export function estimateDrain(
  { mbPerSecond, measured }: Pick<RebootPlanInput, 'mbPerSecond' | 'measured'>,
  name: string,
  guests: readonly Pick<RoomMove, 'size'>[],
): Pick<PlannedReboot, 'ramMb' | 'diskGb' | 'drainSeconds'> {
  const ramMb = guests.reduce((sum, { size }) => sum + size.ramMb, 0);
  const diskGb = guests.reduce((sum, { size }) => sum + size.diskGb, 0);
  const speed = usualSpeed(measured[name] ?? [], mbPerSecond);
  const drainSeconds = Math.ceil(guests.length * OVERHEAD_SECONDS + (ramMb + diskGb * 1024) / speed);
  return { ramMb, diskGb, drainSeconds };
}

function estimateReboot(
  input: RebootPlanInput,
  { hypervisor, why, servers }: { hypervisor: Hypervisor; why: string; servers: readonly Server[] },
): PlannedReboot {
  const { needs, urgencies, mbPerSecond, measured, policy, exclusions, admission, room } = input;
  const { name } = hypervisor;
  const guests = listMigratingServers(servers, policy);
  const { ramMb, diskGb, drainSeconds } = estimateDrain({ mbPerSecond, measured }, name, guests);
  const needSeconds = predictSeconds(exclusions.records, {
    name,
    drainSeconds,
    backSeconds: admission.backSeconds,
  });
  const domains = domainsOf(hypervisor, admission.rackPrefixes);
  const cpuFeatures = room.reach.cpuDirection && guests.length > 0 ? cpuOf(hypervisor).size : 0;
  const stopped = servers.filter((server) => decideDrain(server, policy).does === 'stop').length;
  const failedDrain = findAbandonedReboot(exclusions.records[name], needs[name]);
  const restarts = restartedBlockers(input, servers).map((server) => ({ id: server.id, name: server.name }));
  const isAnnounced = restarts.every(({ id }) =>
    mayRestartNow(input.lastResort?.statuses[id], exclusions.now),
  );
  return {
    name,
    ...urgencies[name],
    guests: guests.length + stopped,
    ramMb,
    diskGb,
    why: joinClauses(why, failedDrain && withWhy([drainFailedReason(failedDrain)], exclusions.zone).why),
    drainSeconds,
    needSeconds,
    domains,
    restarts: restarts.length > 0 ? restarts : undefined,
    isAnnounced: restarts.length > 0 ? isAnnounced : undefined,
    cpuFeatures: cpuFeatures > 0 ? cpuFeatures : undefined,
    givenBackAt: toIso(failedDrain?.at),
    keepsFailing: failedDrain && hasFailedOnSeveralNights(failedDrain),
  };
}
