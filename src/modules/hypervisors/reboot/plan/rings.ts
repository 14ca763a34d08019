/**
 * Rollout rings: a new kernel goes to a few hypervisors first, so that a bad one affects only those. With the rings
 * `[{ hypervisors: 2 }, 'all']`, two hypervisors get it, and the others follow once those have run it with guests for
 * `ringDays`. No progress is stored: it is derived from the latest reboot of each hypervisor.
 */

import { formatCount, formatDay, formatDuration } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Fleet, Hypervisor } from '../../../openstack/fleet/cloud.ts';
import {
  describeDisabled,
  maintenancePurposeInReason,
  rebootRunIdInReason,
} from '../../compute-service/disable-reason.ts';
import { Verdict } from '../../names/verdict.ts';
import { isProven } from '../../state/crashes.ts';
import { type Claims, currentClaim } from '../../tables/claims.ts';
import { kernelToBoot, type RebootNeed } from '../../tables/reboot-need.ts';
import { failedDrainSinceBoot, type RebootRecord } from '../../tables/reboots.ts';
import type { WaitingHypervisor } from '../../tables/waiting-hypervisors.ts';
import { type GuestInput, type GuestSource, KernelGuests } from './ring-guests.ts';
import type { StartRule } from './start-rules.ts';

/** A number of hypervisors, an aggregate, or all. Each ring takes what earlier rings have left. */
export type Ring = { readonly hypervisors: number } | { readonly aggregate: string } | 'all';

export interface RingSettings {
  readonly rings: readonly Ring[];
  /** Days for which a ring must have run the kernel in good health before the next one begins. */
  readonly ringDays: number;
}

export interface RingInput extends GuestInput {
  readonly needs: Readonly<Record<string, RebootNeed>>;
  readonly claims: Claims;
  /** Ids of the servers that were recently lost after a move or a restart. */
  readonly lost: readonly string[];
  /** Names of the hypervisors that only the rings could hold back tonight. */
  readonly ready: readonly string[];
  /** Those of them whose drain could give a kernel its first guests. */
  readonly sources: readonly GuestSource[];
  /** Names of the hypervisors that other runs are about to reboot. They take their places first. */
  readonly underWay: readonly string[];
  readonly now: EpochMs;
  readonly zone: string;
}

/** A hypervisor that was verified with a kernel. */
interface VerifiedHost {
  readonly hypervisor: Hypervisor;
  readonly record: RebootRecord;
}

/** Progress of a kernel's rollout: the completed rings and the current one. */
interface Rollout {
  readonly kernel: string;
  /** The members of each completed ring. */
  readonly completed: readonly (readonly VerifiedHost[])[];
  /** The current ring. Undefined once all are completed. */
  readonly ring: Ring | undefined;
  /** How many more hypervisors the current ring takes. */
  freePlaces: number;
  /** How many hypervisors have the kernel or get it tonight. */
  size: number;
  readonly guests: KernelGuests;
  readonly isProven: boolean;
}

/** One hypervisor alone stays empty after its reboot, so guests are expected from the second on. */
const LEAST_FOR_GUESTS = 2;

/** Holds the hypervisors of later rings. Without rings it holds none. */
export function limitByRings(rule: RingSettings, input: RingInput): StartRule<{ readonly name: string }> {
  const rollouts = new Map<string, Rollout>();
  const findRollout = (name: string): Rollout | undefined => {
    const need = input.needs[name];
    if (rule.rings.length === 0 || need === undefined || need.need === 'unclear') return undefined;
    const kernel = kernelToBoot(need);
    const rollout = rollouts.get(kernel) ?? traceRollout(kernel, rule.rings, input);
    rollouts.set(kernel, rollout);
    return rollout;
  };
  return {
    code: 'ring',
    whyNot({ name }) {
      const rollout = findRollout(name);
      return rollout === undefined ? undefined : whyHeldByRing(rollout, rule, input, name);
    },
    take({ name }) {
      const rollout = findRollout(name);
      if (rollout !== undefined) takePlace(rollout, name);
    },
  };
}

/** Whether the hypervisor would take one of a limited number of places. */
export function competesForPlace({ rings }: RingSettings, input: RingInput, name: string): boolean {
  const kernel = pendingKernel(input.needs[name]);
  return kernel !== undefined && Number.isFinite(traceRollout(kernel, rings, input).freePlaces);
}

/** The hypervisors that a run has disabled for a reboot, unless that run has ended or is waiting for servers. */
export function listUnderWay(
  { hypervisors }: Fleet,
  {
    ended,
    waiting,
  }: { readonly ended: readonly string[]; readonly waiting: Readonly<Record<string, WaitingHypervisor>> },
): string[] {
  return hypervisors.flatMap(({ name, disabled = '' }) => {
    const run = rebootRunIdInReason(disabled);
    return run === undefined || ended.includes(run) || waiting[name]?.run === run ? [] : [name];
  });
}

function takePlace(rollout: Rollout, name: string): void {
  rollout.freePlaces -= 1;
  rollout.size += 1;
  rollout.guests.take(name);
}

/** The latest answer of such a hypervisor may be older than its next kernel, so it counts for every kernel. */
function withUnderWay(rollout: Rollout, verified: readonly VerifiedHost[], { underWay }: RingInput): Rollout {
  for (const name of underWay)
    if (verified.every(({ hypervisor }) => hypervisor.name !== name)) takePlace(rollout, name);
  return rollout;
}

function traceRollout(kernel: string, rings: readonly Ring[], input: RingInput): Rollout {
  const verified = verifiedWith(kernel, input);
  const hypervisors = verified.map(({ hypervisor }) => hypervisor);
  const sources = input.sources.filter(({ name }) => pendingKernel(input.needs[name]) === kernel);
  const machines = Object.fromEntries(hypervisors.map(({ name }) => [name, input.machines[name] ?? {}]));
  const progress = {
    kernel,
    size: verified.length,
    guests: new KernelGuests(input, hypervisors, sources),
    isProven: isProven(kernel, machines, input.now),
  };
  let inNoRing = verified;
  const completed: (readonly VerifiedHost[])[] = [];
  for (const ring of rings) {
    const members = listMembers(ring, inNoRing);
    const isLast = ring === rings.at(-1);
    // A hypervisor whose drain failed does not keep the next ring from starting.
    const ready = input.ready.filter(
      (name) => isLast || failedDrainSinceBoot(input.records[name], input.needs[name]) === undefined,
    );
    const freePlaces = countFreePlaces(ring, kernel, { ...input, ready, members });
    if (freePlaces > 0) return withUnderWay({ ...progress, completed, ring, freePlaces }, verified, input);
    completed.push(members);
    inNoRing = inNoRing.filter((candidate) => !members.includes(candidate));
  }
  return { ...progress, completed, ring: undefined, freePlaces: 0 };
}

/**
 * Hypervisors whose latest reboot was into this kernel and succeeded, the earliest first. One that is waiting for
 * another update has not tried that update yet.
 */
function verifiedWith(kernel: string, { fleet, records, needs }: RingInput): VerifiedHost[] {
  return fleet.hypervisors
    .flatMap((hypervisor) => {
      const record = records[hypervisor.name];
      const need = needs[hypervisor.name];
      if (need?.need === 'yes' && need.kernelAfterUpdate !== undefined) return [];
      return record?.kernel === kernel && record.verdict === Verdict.rebooted ? [{ hypervisor, record }] : [];
    })
    .toSorted((a, b) => a.record.at - b.record.at);
}

function listMembers(ring: Ring, verified: readonly VerifiedHost[]): readonly VerifiedHost[] {
  if (ring === 'all') return verified;
  if ('hypervisors' in ring) return verified.slice(0, ring.hypervisors);
  return verified.filter(({ hypervisor }) => hypervisor.aggregates.includes(ring.aggregate));
}

/**
 * Returns how many more hypervisors the ring takes, or 0 when it is complete. The ring of an aggregate takes all of its
 * hypervisors that are ready. If none is ready, one earlier success completes it.
 */
function countFreePlaces(
  ring: Ring,
  kernel: string,
  { fleet, needs, ready, members, records }: RingInput & { readonly members: readonly VerifiedHost[] },
): number {
  if (ring === 'all') return Number.POSITIVE_INFINITY;
  if ('hypervisors' in ring) return ring.hypervisors - members.length;
  const inAggregate = fleet.hypervisors.filter(({ aggregates }) => aggregates.includes(ring.aggregate));
  if (inAggregate.some(({ name }) => ready.includes(name) && pendingKernel(needs[name]) === kernel))
    return Number.POSITIVE_INFINITY;
  const hasSuccess = inAggregate.some(
    ({ name }) => records[name]?.kernel === kernel && records[name]?.verdict === Verdict.rebooted,
  );
  const isKernelPending = inAggregate.some(({ name }) => pendingKernel(needs[name]) === kernel);
  return isKernelPending && !hasSuccess ? 1 : 0;
}

function pendingKernel(need: RebootNeed | undefined): string | undefined {
  return need?.need === 'yes' ? kernelToBoot(need) : undefined;
}

function whyHeldByRing(
  rollout: Rollout,
  rule: RingSettings,
  input: RingInput,
  name: string,
): string | undefined {
  const { kernel, completed, ring, freePlaces } = rollout;
  if (ring === undefined)
    return `it is not in any rollout ring of kernel ${kernel}; the last is ring ${rule.rings.length}`;
  const whyClosed = whyRingIsPaused(rollout, input) ?? whyRingStartsLater(rollout, rule, input);
  if (whyClosed !== undefined) return whyClosed;
  if (freePlaces <= 0 || !belongsToRing(ring, input.fleet, name))
    return `it is in a later rollout ring of kernel ${kernel}, and ring ${completed.length + 1} (${formatRing(ring)}) comes first`;
  return rule.ringDays > 0 ? whyGuestsComeFirst(rollout, ring, name) : undefined;
}

function whyRingIsPaused({ kernel, completed, isProven }: Rollout, input: RingInput): string | undefined {
  if (isProven) return undefined;
  for (const [index, members] of completed.entries()) {
    const fault = members
      .map((member) => whyMemberFailed(member, kernel, input))
      .find((why) => why !== undefined);
    if (fault !== undefined)
      return `ring ${completed.length + 1} of kernel ${kernel} is paused, because ${fault} (ring ${index + 1})`;
  }
  return undefined;
}

function whyRingStartsLater(
  rollout: Rollout,
  { ringDays }: RingSettings,
  { now, zone }: RingInput,
): string | undefined {
  const { kernel, completed, guests } = rollout;
  const rebootTimes = completed.flat().map(({ record }) => record.at);
  const testedSince = Math.max(expectsGuests(rollout) ? (guests.since ?? 0) : 0, ...rebootTimes);
  const startsAt = testedSince + ringDays * DAY_MS;
  if (completed.length === 0 || now >= startsAt) return undefined;
  const days = ringDays === 1 ? '1 day' : formatDuration(ringDays * DAY_MS);
  return `ring ${completed.length + 1} of kernel ${kernel} starts on ${formatDay(startsAt, zone)}, after ring ${completed.length} has run that kernel for ${days}`;
}

function whyGuestsComeFirst(rollout: Rollout, ring: Ring, name: string): string | undefined {
  const { kernel, completed, freePlaces, guests, size } = rollout;
  // After rings that have stayed empty, one more hypervisor goes ahead to bring them guests.
  if (expectsGuests(rollout) && guests.areComing)
    return `kernel ${kernel} has had no guests yet, so ring ${completed.length + 1} begins with one hypervisor that brings some`;
  const isLastChance = expectsGuests(rollout) || (freePlaces === 1 && size + 1 >= LEAST_FOR_GUESTS);
  const mayChoose = ring === 'all' || 'hypervisors' in ring;
  if (isLastChance && mayChoose && guests.prefersAnotherTo(name))
    return `kernel ${kernel} has had no guests yet, so a hypervisor whose servers can move to it goes first`;
  return undefined;
}

function expectsGuests({ completed }: Rollout): boolean {
  return completed.flat().length >= LEAST_FOR_GUESTS;
}

function belongsToRing(ring: Ring, fleet: Fleet, name: string): boolean {
  if (ring === 'all' || 'hypervisors' in ring) return true;
  const hypervisor = fleet.hypervisors.find((host) => host.name === name);
  return hypervisor?.aggregates.includes(ring.aggregate) === true;
}

/**
 * Returns the first thing that has got worse since the hypervisor was verified. What an operator does with it does not
 * count, and after a crash the breaker of the kernel decides.
 */
function whyMemberFailed(
  { hypervisor }: VerifiedHost,
  kernel: string,
  { fleet, needs, lost, machines, claims, now }: RingInput,
): string | undefined {
  const { name, up, disabled } = hypervisor;
  const isWithOperator =
    currentClaim(claims, name, now) !== undefined || maintenancePurposeInReason(disabled ?? '') !== undefined;
  if (isWithOperator || machines[name]?.boot?.crashes.length) return undefined;
  if (!up) return `the compute service of ${name} is down`;
  if (disabled !== undefined) return `${name} is ${describeDisabled(disabled)}`;
  const need = needs[name];
  if (need !== undefined && need.need !== 'unclear' && need.running !== kernel)
    return `${name} is now running a different kernel, ${need.running}`;
  // Most losses open the kernel's breaker. A single late one does not, so it is caught here.
  const lostServer = fleet.servers.find(
    (server) => server.status === 'ERROR' && server.hypervisor === name && lost.includes(server.id),
  );
  return lostServer && `${lostServer.name} was lost on ${name}, and is still in ERROR`;
}

function formatRing(ring: Ring): string {
  if (ring === 'all') return 'all';
  return 'aggregate' in ring ? `aggregate ${ring.aggregate}` : formatCount(ring.hypervisors, 'hypervisor');
}
