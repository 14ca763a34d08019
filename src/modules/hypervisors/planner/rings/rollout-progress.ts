/** How far an update has come through its rollout rings. This is derived from the latest reboot of each hypervisor. */

import { memoize, memoizeWeakly } from '../../../../common/memoize.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { Fleet, Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import { isFenced } from '../../harm/crashed-machines/judge-machines.ts';
import { judgeTrialOf, type Pass, selectPasses } from '../../harm/trial/stage.ts';
import { listPasses, trialKey } from '../../harm/trial/watched-boots.ts';
import { type StandInSort, sortOfStandIn } from '../../names/stand-ins.ts';
import { bringsNothing, listNewVersions, listVersions } from '../../names/update.ts';
import { Verdict } from '../../names/verdict.ts';
import { isRingOfKinds, isWave, type Ring } from '../../options/start-limit-options.ts';
import type { Claims } from '../../tables/claims.ts';
import { isOwnReason } from '../../tables/disable-reason.ts';
import { type KnownNeed, type RebootNeed, updateOf } from '../../tables/reboot-need.ts';
import { failedDrainSinceBoot, type RebootRecord } from '../../tables/reboots.ts';
import { type GuestInput, type GuestSource, listOccupied, RingGuests } from './ring-guests.ts';

export interface RingSettings {
  readonly rings: readonly Ring[];
  /** Days for which a ring must have run the kernel in good health before the next one begins. */
  readonly ringDays: number;
}

/** A ring that all kinds share. */
export type SharedRing = Exclude<Ring, { perKind: number }>;

export interface RingInput extends GuestInput {
  readonly needs: Readonly<Record<string, RebootNeed>>;
  readonly claims: Claims;
  /** Ids of the servers that were recently lost after a move or a restart. */
  readonly lost: readonly string[];
  /** Names of the hypervisors that only the rings could leave out tonight. */
  readonly ready: readonly string[];
  /** Those of them whose drain could give a kernel its first guests. */
  readonly sources: readonly GuestSource[];
  /** Names of the hypervisors that other runs are about to reboot. They take their places first. */
  readonly underWay: readonly string[];
  readonly zone: string;
  /** The rings are those of the stand-ins of this sort. Default: those of the packages. */
  readonly sort?: StandInSort;
}

/** A hypervisor that was verified after its latest reboot. */
export interface VerifiedHost {
  readonly hypervisor: Hypervisor;
  readonly record: RebootRecord;
}

/** Progress of a version's rollout: the completed rings and the current one. */
export interface Rollout {
  /** Such as `kernel 6.1.0-51-amd64`. */
  readonly version: string;
  readonly rings: readonly Ring[];
  /** The members of each completed ring. */
  readonly completed: readonly (readonly VerifiedHost[])[];
  /** The current ring. Undefined once all are completed. */
  readonly ring: SharedRing | undefined;
  /** How many more hypervisors the current ring takes. */
  freePlaces: number;
  /** How many hypervisors have the version or get it tonight. */
  size: number;
  readonly guests: RingGuests;
  /** The hypervisors that count for it. */
  readonly passes: readonly Pass[];
}

export type NeedsRings = (version: string, need: KnownNeed) => boolean;

/** A forecast asks about each hypervisor for each ring of each night. */
const describeNeed = memoizeWeakly((need: KnownNeed) => {
  const update = updateOf(need);
  return { update, key: trialKey(update) + JSON.stringify(need.passedRings ?? {}) };
});

/**
 * Returns a function that finds the rollout in which a hypervisor takes its place: that of the version of its update that
 * the fewest hypervisors run. Hosts that differ in their drivers or in how far they lag thus share their rings. It returns
 * undefined if no version `needsRings`, or if the reboot brings nothing.
 */
export function traceRollouts(
  settings: RingSettings,
  input: RingInput,
  needsRings: NeedsRings = () => true,
): (hypervisor: string) => Rollout | undefined {
  const verified = listVerified(input);
  const records = verified.map(({ record }) => record);
  // If nothing is on record, a kernel that some waiting hosts already run is older than the rest of the update.
  const isLaggedBehind = memoize((version: string) =>
    Object.values(input.needs).some((need) => wouldRun(need, version) && !wouldBring(need, version)),
  );
  const chosen = new Map<string, string | undefined>();
  const versionOf = (name: string): string | undefined => {
    const need = input.needs[name];
    if (need === undefined || need.need === 'unclear' || need.goesBack) return undefined;
    const { update, key } = describeNeed(need);
    if (bringsNothing(update)) return undefined;
    const rank = (version: string): number =>
      selectPasses(version, update, records).length || (isLaggedBehind(version) ? 0 : -1);
    if (!chosen.has(key))
      chosen.set(
        key,
        listNewVersions(update)
          .filter((version) => sortOfStandIn(version) === input.sort && needsRings(version, need))
          .filter((version) => need.passedRings?.[version] !== 'all')
          .toSorted((a, b) => rank(a) - rank(b))[0],
      );
    return chosen.get(key);
  };
  const rolloutOf = memoize((version: string) =>
    traceRollout(
      version,
      settings,
      verified.filter((host) => countsFor(version, host, input)),
      {
        ...input,
        sources: input.sources.filter(({ name }) => versionOf(name) === version),
      },
    ),
  );
  return memoize((name: string) => {
    const version = versionOf(name);
    return version === undefined ? undefined : rolloutOf(version);
  });
}

function traceRollout(
  version: string,
  { rings, ringDays }: RingSettings,
  verified: readonly VerifiedHost[],
  input: RingInput,
): Rollout {
  const guests = new RingGuests(
    input,
    verified.map(({ hypervisor }) => hypervisor),
    input.sources,
    ringDays * DAY_MS,
  );
  const passes = verified.map(({ hypervisor, record: { kernel, brings, at } }) => ({
    kernel,
    brings,
    at,
    kind: kindOf(hypervisor),
    ...guests.timesByHost.get(hypervisor.name),
  }));
  const progress = { version, rings, size: verified.length, guests, passes };
  let inNoRing = verified;
  const completed: (readonly VerifiedHost[])[] = [];
  for (const [index, ring] of rings.entries()) {
    // Each kind passes this ring at its own pace, which `kind-rings.ts` follows.
    if (isRingOfKinds(ring)) {
      const byKind = Map.groupBy(verified, ({ hypervisor }) => kindOf(hypervisor));
      const firstOfKinds = [...byKind.values()].flatMap((alike) => alike.slice(0, ring.perKind));
      inNoRing = inNoRing.filter((candidate) => !firstOfKinds.includes(candidate));
      completed.push([]);
      continue;
    }
    const members = listMembers(ring, isWave(ring, index, rings) ? selectInUse(inNoRing, input) : inNoRing);
    const isLast = ring === rings.at(-1);
    // A hypervisor whose drain failed does not keep the next ring from starting.
    const ready = input.ready.filter(
      (name) => isLast || failedDrainSinceBoot(input.records[name], input.needs[name]) === undefined,
    );
    const freePlaces = countFreePlaces(ring, version, { ...input, ready, members });
    if (freePlaces > 0)
      return withPlacesOfOtherRuns({ ...progress, completed, ring, freePlaces }, verified, input);
    completed.push(members);
    const placed = new Set(members);
    inNoRing = inNoRing.filter((candidate) => !placed.has(candidate));
  }
  return { ...progress, completed, ring: undefined, freePlaces: 0 };
}

/** The latest answer of such a hypervisor may be older than its next update, so it counts for every version. */
function withPlacesOfOtherRuns(
  rollout: Rollout,
  verified: readonly VerifiedHost[],
  { underWay }: RingInput,
): Rollout {
  for (const name of underWay)
    if (verified.every(({ hypervisor }) => hypervisor.name !== name)) takePlace(rollout, name);
  return rollout;
}

export function takePlace(rollout: Rollout, name: string): void {
  rollout.freePlaces -= 1;
  rollout.size += 1;
  rollout.guests.take(name);
}

/** Hypervisors whose latest reboot succeeded, the earliest first. One whose guests are in doubt leaves its place to another. */
function listVerified(input: RingInput): VerifiedHost[] {
  const { fleet, records, machines } = input;
  return fleet.hypervisors
    .filter(
      (hypervisor) => !isSetAside(hypervisor, input) && !machines[hypervisor.name]?.boot?.lacksLivingGuests,
    )
    .flatMap((hypervisor) => {
      const record = records[hypervisor.name];
      return record?.verdict === Verdict.rebooted ? [{ hypervisor, record }] : [];
    })
    .toSorted((a, b) => a.record.at - b.record.at);
}

/** A hypervisor that is waiting for more under the same name, as that of its batch, has not tried it. */
function countsFor(version: string, { hypervisor, record }: VerifiedHost, { needs }: RingInput): boolean {
  const need = needs[hypervisor.name];
  const awaitsIt = need?.need === 'yes' && need.kernelAfterUpdate !== undefined && wouldBring(need, version);
  return !awaitsIt && listVersions(record).includes(version);
}

/** A person has disabled it, and nothing has gone wrong on it. It gets no guests, so another takes its place in the ring. */
function isSetAside({ name, up, disabled }: Hypervisor, { fleet, machines, lost }: RingInput): boolean {
  if (!up || disabled === undefined || isOwnReason(disabled) || isFenced(disabled)) return false;
  const hasLostGuest = fleet.servers.some(({ id, hypervisor }) => hypervisor === name && lost.includes(id));
  return !hasLostGuest && !machines[name]?.boot?.crashes.length;
}

/** The kinds that have running servers. No other kind can try an update. */
export function listKindsInUse({ hypervisors, servers }: Fleet): Set<string> {
  const occupied = listOccupied(servers);
  return new Set(hypervisors.filter(({ name }) => occupied.has(name)).map(kindOf));
}

function selectInUse(hosts: readonly VerifiedHost[], { fleet }: RingInput): VerifiedHost[] {
  const inUse = listKindsInUse(fleet);
  return hosts.filter(({ hypervisor }) => inUse.has(kindOf(hypervisor)));
}

function listMembers(ring: SharedRing, verified: readonly VerifiedHost[]): readonly VerifiedHost[] {
  if (ring === 'all') return verified;
  if ('hypervisors' in ring) return verified.slice(0, ring.hypervisors);
  return verified.filter(({ hypervisor }) => hypervisor.aggregates.includes(ring.aggregate));
}

/**
 * Returns how many more hypervisors the ring takes, or 0 when it is complete. The ring of an aggregate takes all of its
 * hypervisors that are ready. If none is ready, one earlier success completes it.
 */
function countFreePlaces(
  ring: SharedRing,
  version: string,
  { fleet, needs, ready, members, records }: RingInput & { readonly members: readonly VerifiedHost[] },
): number {
  if (ring === 'all') return Number.POSITIVE_INFINITY;
  if ('hypervisors' in ring) return ring.hypervisors - members.length;
  const inAggregate = fleet.hypervisors.filter(({ aggregates }) => aggregates.includes(ring.aggregate));
  if (inAggregate.some(({ name }) => ready.includes(name) && wouldRun(needs[name], version)))
    return Number.POSITIVE_INFINITY;
  const hasSuccess = inAggregate.some(
    ({ name }) =>
      records[name]?.verdict === Verdict.rebooted && listVersions(records[name]).includes(version),
  );
  const isPending = inAggregate.some(({ name }) => wouldRun(needs[name], version));
  return isPending && !hasSuccess ? 1 : 0;
}

function wouldRun(need: RebootNeed | undefined, version: string): boolean {
  return need?.need === 'yes' && listVersions(updateOf(need)).includes(version);
}

function wouldBring(need: RebootNeed, version: string): boolean {
  return need.need === 'yes' && listNewVersions(updateOf(need)).includes(version);
}

/** Once enough machines have run the version well, one failure no longer pauses it. */
export function hasProvenItself({ version }: Rollout, input: RingInput): boolean {
  const { machines, now } = input;
  const members = listVerified(input).filter((host) => countsFor(version, host, input));
  const passes = listPasses(
    Object.fromEntries(members.map(({ hypervisor: { name } }) => [name, machines[name] ?? {}])),
  );
  return judgeTrialOf(version, undefined, passes, now).stage === 'proven';
}
