/**
 * Plans a night of a campaign. Each hypervisor that needs a reboot ends up in one of four lists:
 *
 * - `order`: it is rebooted tonight.
 * - `waits`: it is disabled until the servers that block it have ended, or their owners have agreed to a restart.
 * - `held`: an obstacle or a rule keeps it out of this night.
 * - `later`: it could be rebooted, but is over the limit.
 */

import { formatDay } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import { beginSentence } from '../../../common/text/sentence.ts';
import { toIso } from '../../../common/time/instant.ts';
import type { Hypervisor } from '../../openstack/fleet/cloud.ts';
import { type MemoryLoad, measureLoad } from '../../openstack/fleet/memory-load.ts';
import {
  asStrainedGroup,
  listMoreStrained,
  measureStrains,
  type StrainedGroup,
} from '../../openstack/fleet/soft-groups.ts';
import { endOfNotices } from '../names/reason-times.ts';
import { SAME_NIGHT_MS } from '../notices/restart-dates/revised-dates.ts';
import { withWhy } from '../obstacles/describe-reason.ts';
import { LONG_AGO } from '../options/timetable.ts';
import { holderOf } from '../tables/holder.ts';
import { classifyHypervisors } from './classify-hypervisors.ts';
import { findSortFacts, prepareInput } from './prepare-input.ts';
import {
  hasFailedDrain,
  isUnderWay,
  type LeftDisabled,
  type LeftOutHypervisor,
  type PlannedReboot,
  type PlannedWait,
  type RebootPlan,
  type RebootPlanInput,
} from './reboot-plan.ts';
import { patchesFirst, type SortFacts, sortForReboot } from './reboot-sort-order.ts';
import { chooseFirstBoots, onlyAddsRestarts } from './restarts/first-boots.ts';
import { allowsLastResort } from './restarts/last-resort.ts';
import { type Postponement, postponeForRestarts } from './restarts/restart-dates.ts';
import { withRingsFirst } from './rings/kind-rings.ts';
import type { GuestSource } from './rings/ring-guests.ts';
import { listUnderWay } from './rings/rings.ts';
import { applyRoom, markScarceRoom, withRestarts, withRoom } from './room/apply-room.ts';
import { PlannedFleet } from './room/planned-fleet.ts';
import { keepRoomDuringTrial } from './room/room-during-trial.ts';
import { RoomOrder } from './room/room-order.ts';
import { createStartRules, isTonight } from './start-limits.ts';
import { applyStartRules } from './start-rules.ts';
import { afterWaits, markConsents, withLaterObstacles } from './waits/after-the-wait.ts';
import { chooseWaits, withEarlyStarts } from './waits/choose-waits.ts';

/** The hypervisors pass through several stages. Each stage leaves some out, with a reason, and passes on the rest. */
export function planReboots(rawInput: RebootPlanInput): RebootPlan {
  const { input, serversByHost } = prepareInput(rawInput);

  // 1. Look at each hypervisor by itself.
  const classified = classifyHypervisors(input, serversByHost);

  // 2. Simulate the drains, and leave out the hypervisors whose servers find no room.
  const arranged = arrangeWithFirstBoots(input, classified, findSortFacts(rawInput));
  const { ready, roomOrder, drainable, waits, leftOut: withObstacles, postponed } = arranged;

  // 3. Leave out those that have to wait for the date of a restart.
  const { queue, awaitingRestarts } = applyPostponements(input, drainable, postponed);

  // 4. Apply rings, window, budgets and limit.
  const awaiting = awaitingRestarts.map((hypervisor) => markLaterTonight(input, hypervisor));
  const allowed = applyStartLimits(input, roomOrder, { queue, waits });
  const { allowedWaits, overLimits } = allowed;
  const { tonight, later } = keepPlacesOfDates(allowed, [...awaiting, ...overLimits], input.limit);
  const order = tonight.map(({ name, bringsFirstGuests }) => {
    // Tonight's drains may differ from those of stage 2, so each reboot is completed anew from its bare estimate.
    const estimate = ready.find((reboot) => reboot.name === name)!;
    const replanned = withRestarts(roomOrder, withRoom(input, roomOrder, estimate));
    return { ...replanned, bringsFirstGuests, notBefore: postponed.get(name)?.until };
  });

  // 5. Choose the blocked hypervisors to wait for.
  const { chosen, tooMany, neededAsTargets } = chooseWaits(input, allowedWaits);

  const held = [...withObstacles, ...awaiting, ...overLimits, ...tooMany, ...neededAsTargets];
  // Journals store the plan, so its fields keep their short names. `RebootPlan` describes them.
  return {
    order: markScarceRoom(order),
    waits: withEarlyStarts(input, withObstaclesAfterWaits(rawInput, chosen), order),
    held: held
      .map((hypervisor) => markLaterTonight(input, hypervisor))
      .toSorted((a, b) => byName(a.name, b.name)),
    later: later.map(({ name }) => name),
    left: unlessEmpty(listLeftDisabled(input)),
    unwaited: unlessEmpty(tooMany)?.length,
    stubborn: unlessEmpty(rawInput.policy.serversThatKeepFailing ?? []),
    announcements: collectAnnouncements(input, postponed),
  };
}

type Classified = ReturnType<typeof classifyHypervisors>;

/** Orders the hypervisors by room, and dates the restarts that this order needs. */
function arrange(input: RebootPlanInput, classified: Classified, sortFacts: SortFacts) {
  const { ready } = classified;
  const roomOrder = new RoomOrder(input, sortForReboot(ready, sortFacts));
  const byRoom = applyRoom(input, roomOrder, classified);
  const drainable = byRoom.drainable.map((reboot) => withRestarts(roomOrder, reboot));
  return {
    ...byRoom,
    ready,
    roomOrder,
    drainable,
    postponed: postponeForRestarts(input, roomOrder, drainable),
  };
}

/** Only an order shows which servers are shut down. A hypervisor that then has to go first changes the room of the others. */
function arrangeWithFirstBoots(input: RebootPlanInput, classified: Classified, sortFacts: SortFacts) {
  const arranged = arrange(input, classified, sortFacts);
  const { drainable: queue, waits, postponed, roomOrder } = arranged;
  const { lastResort, exclusions } = input;
  // The first night of a forecast can be days after its notices.
  const firstNight = lastResort?.looksAhead ? lastResort.nights[0]?.start : lastResort?.notifiesAt;
  const endOfNight = (firstNight ?? exclusions.now) + SAME_NIGHT_MS;
  let rules: ReturnType<typeof createRulesFor> | undefined;
  const firstBoots = chooseFirstBoots(input, queue, {
    isPostponed: ({ name }) => (postponed.get(name)?.until ?? LONG_AGO) > endOfNight,
    mayGoFirst(reboot) {
      rules ??= createRulesFor(input, { queue, waits });
      const first = { ...reboot, keepsDate: true };
      return roomOrder.hasRoomNow(reboot.name) && rules.all.every((rule) => rule.whyNot(first) === undefined);
    },
  });
  if (firstBoots.size === 0) return arranged;
  const ready = classified.ready.map((reboot) => ({ ...reboot, ...firstBoots.get(reboot.name) }));
  const rearranged = arrange(input, { ...classified, ready }, sortFacts);
  return onlyAddsRestarts(queue, rearranged.drainable) ? arranged : rearranged;
}

/** The load of the cloud after the drains of a plan, and the soft groups that they would strain. */
export function projectDrains(
  rawInput: RebootPlanInput,
  order: readonly PlannedReboot[],
): { plannedLoad: MemoryLoad | undefined; plannedStrains: StrainedGroup[] } {
  const planned = new PlannedFleet(prepareInput(rawInput).input);
  for (const { name, restarts = [] } of order) {
    const staying = planned.serversOn(name).filter((server) => restarts.some(({ id }) => id === server.id));
    const drain = planned.findDrain(name) ?? planned.findDrainWithRestarts(name, staying);
    if (drain !== undefined) planned.reboot(name, drain);
  }
  const strained = listMoreStrained(planned.fleet, measureStrains(rawInput.fleet));
  return { plannedLoad: measureLoad(planned.hypervisors), plannedStrains: strained.map(asStrainedGroup) };
}

function unlessEmpty<Item>(list: readonly Item[]): readonly Item[] | undefined {
  return list.length > 0 ? list : undefined;
}

interface Candidates {
  readonly queue: readonly PlannedReboot[];
  readonly waits: readonly PlannedWait[];
}

/** Stores tonight's drains in `roomOrder`. Of all the rules, only the rings apply to new waits. */
function applyStartLimits(input: RebootPlanInput, roomOrder: RoomOrder, candidates: Candidates) {
  const { exclusions, startLimits } = input;
  const { waits } = candidates;
  const { queue, rules, reboots } = chooseWithRoomKept(input, roomOrder, candidates);
  const newWaits = waits.filter((wait) => !isUnderWay(wait));
  const startingWaits = applyStartRules(newWaits, [rules.rings.forWaits], waits.length);

  const overLimits = [...reboots.held, ...startingWaits.held].map(({ name, code, why }) => {
    const held = withWhy([{ code, facts: { finding: why } }], exclusions.zone);
    // The servers that block a hypervisor will still be there when its ring begins.
    const blocking = newWaits.find((wait) => wait.name === name)?.reasons ?? [];
    const planned = queue.find((reboot) => reboot.name === name);
    const followsAt = rules.rings.followsAt(planned ?? { name });
    const followsTonight =
      followsAt !== undefined && isTonight(followsAt, startLimits.window, exclusions.now);
    return {
      name,
      ...held,
      reasons: [...held.reasons, ...blocking],
      ...(followsTonight && { laterTonight: toIso(followsAt), keepsDate: planned?.keepsDate }),
    };
  });
  const allowedWaits = [...waits.filter(isUnderWay), ...startingWaits.order];
  const tonight = reboots.order.map(({ name, keepsDate, after }) => ({
    name,
    keepsDate,
    after,
    bringsFirstGuests: rules.rings.bringsFirstGuests(name) || undefined,
  }));
  return { tonight, later: reboots.later, allowedWaits, overLimits };
}

/** A hypervisor that has to leave its room to others cannot lead a ring, so the rings choose again without it. */
function chooseWithRoomKept(input: RebootPlanInput, roomOrder: RoomOrder, candidates: Candidates) {
  const choose = (yielding: ReadonlySet<string>, keepsRoomFor: 'any ring' | 'a trial') => {
    const createRules = (order: readonly PlannedReboot[]) =>
      createRulesFor(input, { ...candidates, queue: order.filter(({ name }) => !yielding.has(name)) });
    const queue = withRingsFirst(candidates.queue, createRules(candidates.queue).rings).toSorted(
      patchesFirst,
    );
    const rules = createRules(queue);
    const { rings, all } = rules;
    const follows = (reboot: PlannedReboot): boolean => {
      const isExcused = keepsRoomFor === 'any ring' && rings.pausedBy(reboot.name) === undefined;
      const allows = (rule: (typeof all)[number]) =>
        (rule === rings && isExcused) || rule.whyNot(reboot) === undefined;
      return rings.awaitsTrial(reboot.name) || all.every(allows);
    };
    const keptRoom = keepRoomDuringTrial(input, { queue: candidates.queue, roomOrder, follows });
    const reboots = applyStartRules(
      queue,
      [...all, roomOrder.limitByRoom(input.limit), keptRoom],
      input.limit,
    );
    return { queue, rules, reboots, refused: keptRoom.refused };
  };
  for (let yielding: ReadonlySet<string> = new Set(); ;) {
    const chosen = choose(yielding, 'any ring');
    if (!chosen.refused.isSubsetOf(yielding)) yielding = yielding.union(chosen.refused);
    // The others may be in a ring that never begins without those that wait for them.
    else
      return chosen.refused.size > 0 && chosen.reboots.order.length === 0
        ? choose(yielding, 'a trial')
        : chosen;
  }
}

/** The last hypervisors without a date leave the night to those with one that follow later in it. */
function keepPlacesOfDates(
  { tonight, later }: Pick<ReturnType<typeof applyStartLimits>, 'tonight' | 'later'>,
  held: readonly LeftOutHypervisor[],
  limit: number,
) {
  const places = limit - held.filter(({ keepsDate }) => keepsDate).length;
  const staying = [...tonight];
  for (const host of tonight.toReversed()) {
    if (staying.length <= places) break;
    const isNeeded = host.keepsDate || staying.some(({ after }) => after === host.name);
    if (!isNeeded) staying.splice(staying.indexOf(host), 1);
  }
  return { tonight: staying, later: [...tonight.filter((host) => !staying.includes(host)), ...later] };
}

/** A ring must not wait for a hypervisor that needs the room of a later ring, so only those that have room count. */
function createRulesFor(input: RebootPlanInput, { queue, waits }: Candidates) {
  const withRoomNow = queue.filter(({ after: predecessor }) => predecessor === undefined);
  const ringCandidates = [...withRoomNow, ...waits].map(({ name }) => name);
  const sources = listGuestSources(queue);
  const underWay = [...new Set([...listUnderWay(input.fleet, input), ...(input.queued ?? [])])].filter(
    (name) => !ringCandidates.includes(name),
  );
  return createStartRules(input, ringCandidates, { sources, reach: input.rules, underWay });
}

/** The hypervisors whose reboot could give a kernel its first guests. */
export function listGuestSources(queue: readonly PlannedReboot[]): GuestSource[] {
  return queue
    .filter((reboot) => (reboot.guests > 0 || reboot.restarts) && !hasFailedDrain(reboot))
    .map(({ name, restarts = [], after, ramMb }) => ({
      name,
      after,
      ramMb,
      keepsGuests: restarts.some(({ coldTo }) => !coldTo),
    }));
}

/** Undefined unless the last resort applies to some hypervisor. */
function collectAnnouncements(input: RebootPlanInput, postponed: ReadonlyMap<string, Postponement>) {
  if (!Object.keys(input.needs).some((name) => allowsLastResort(input, name))) return undefined;
  return [...postponed.values()].flatMap(({ announcements }) => announcements);
}

function listLeftDisabled(input: RebootPlanInput): LeftDisabled[] {
  return input.fleet.hypervisors
    .filter(({ name }) => input.needs[name] !== undefined)
    .flatMap((hypervisor) => findLeftDisabled(input, hypervisor));
}

function applyPostponements(
  { lastResort, exclusions }: RebootPlanInput,
  queue: readonly PlannedReboot[],
  postponed: ReadonlyMap<string, Postponement>,
): { readonly queue: readonly PlannedReboot[]; readonly awaitingRestarts: readonly LeftOutHypervisor[] } {
  // A forecast covers later nights too, so it keeps the postponed hypervisors in the queue.
  if (lastResort?.looksAhead) return { queue, awaitingRestarts: [] };
  const awaitingRestarts = Array.from(postponed, ([name, { reason, lacksRoom }]) => ({
    name,
    ...withWhy([reason], exclusions.zone),
    lacksRoom,
  }));
  return { queue: queue.filter(({ name }) => !postponed.has(name)), awaitingRestarts };
}

/** Marks a hypervisor whose only obstacle is a notice period that ends tonight. */
function markLaterTonight(
  { startLimits, exclusions }: RebootPlanInput,
  held: LeftOutHypervisor,
): LeftOutHypervisor {
  const [reason, ...others] = held.reasons ?? [];
  const until = reason && others.length === 0 ? endOfNotices(reason) : undefined;
  const endsTonight = until !== undefined && isTonight(until, startLimits.window, exclusions.now);
  if (!endsTonight) return held;
  return { ...held, laterTonight: toIso(until), keepsDate: reason?.code === 'restart-planned' || undefined };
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

/** Returns one entry if a run that has ended has left the hypervisor disabled, and otherwise none. */
function findLeftDisabled(input: RebootPlanInput, { name, disabled }: Hypervisor): LeftDisabled[] {
  const holder = holderOf({ name, disabled }, input);
  if (holder?.kind !== 'nobody' || holder.purpose !== 'reboot') return [];
  const [{ exclusions }, { run }] = [input, holder];
  const record = exclusions.records[name];
  const why =
    record?.run === run
      ? `it failed on ${formatDay(record.at, exclusions.zone)}. ${beginSentence(record.why)}`
      : 'the run that disabled it has ended without re-enabling it';
  return [{ name, why, run }];
}
