/** How far a kernel has come through its rollout rings. This is derived from the latest reboot of each hypervisor. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import { isProven } from '../../harm/crashed-machines/crashes.ts';
import { isFenced } from '../../harm/crashed-machines/judge-machines.ts';
import { Verdict } from '../../names/verdict.ts';
import { isRingOfKinds, type Ring } from '../../options/start-limit-options.ts';
import type { Claims } from '../../tables/claims.ts';
import { isOwnReason } from '../../tables/disable-reason.ts';
import { kernelToBoot, type RebootNeed } from '../../tables/reboot-need.ts';
import { failedDrainSinceBoot, type RebootRecord } from '../../tables/reboots.ts';
import { type GuestInput, type GuestSource, KernelGuests } from './ring-guests.ts';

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
  readonly now: EpochMs;
  readonly zone: string;
}

/** A hypervisor that was verified with a kernel. */
export interface VerifiedHost {
  readonly hypervisor: Hypervisor;
  readonly record: RebootRecord;
}

/** Progress of a kernel's rollout: the completed rings and the current one. */
export interface Rollout {
  readonly kernel: string;
  /** The members of each completed ring. */
  readonly completed: readonly (readonly VerifiedHost[])[];
  /** The current ring. Undefined once all are completed. */
  readonly ring: SharedRing | undefined;
  /** How many more hypervisors the current ring takes. */
  freePlaces: number;
  /** How many hypervisors have the kernel or get it tonight. */
  size: number;
  readonly guests: KernelGuests;
  /** Enough machines have run the kernel well that one failure no longer pauses it. */
  readonly isProven: boolean;
}

export function traceRollout(kernel: string, rings: readonly Ring[], input: RingInput): Rollout {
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
    // Each kind passes this ring at its own pace, which `kind-rings.ts` follows.
    if (isRingOfKinds(ring)) {
      const byKind = Map.groupBy(verified, ({ hypervisor }) => kindOf(hypervisor));
      const firstOfKinds = [...byKind.values()].flatMap((alike) => alike.slice(0, ring.perKind));
      inNoRing = inNoRing.filter((candidate) => !firstOfKinds.includes(candidate));
      completed.push([]);
      continue;
    }
    const members = listMembers(ring, inNoRing);
    const isLast = ring === rings.at(-1);
    // A hypervisor whose drain failed does not keep the next ring from starting.
    const ready = input.ready.filter(
      (name) => isLast || failedDrainSinceBoot(input.records[name], input.needs[name]) === undefined,
    );
    const freePlaces = countFreePlaces(ring, kernel, { ...input, ready, members });
    if (freePlaces > 0)
      return withPlacesOfOtherRuns({ ...progress, completed, ring, freePlaces }, verified, input);
    completed.push(members);
    inNoRing = inNoRing.filter((candidate) => !members.includes(candidate));
  }
  return { ...progress, completed, ring: undefined, freePlaces: 0 };
}

/** The latest answer of such a hypervisor may be older than its next kernel, so it counts for every kernel. */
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

/**
 * Hypervisors whose latest reboot was into this kernel and succeeded, the earliest first. One that is waiting for
 * another update has not tried that update yet.
 */
function verifiedWith(kernel: string, input: RingInput): VerifiedHost[] {
  const { fleet, records, needs } = input;
  return fleet.hypervisors
    .filter((hypervisor) => !isSetAside(hypervisor, input))
    .flatMap((hypervisor) => {
      const record = records[hypervisor.name];
      const need = needs[hypervisor.name];
      if (need?.need === 'yes' && need.kernelAfterUpdate !== undefined) return [];
      return record?.kernel === kernel && record.verdict === Verdict.rebooted ? [{ hypervisor, record }] : [];
    })
    .toSorted((a, b) => a.record.at - b.record.at);
}

/** A person has disabled it, and nothing has gone wrong on it. It gets no guests, so another takes its place in the ring. */
function isSetAside({ name, up, disabled }: Hypervisor, { fleet, machines, lost }: RingInput): boolean {
  if (!up || disabled === undefined || isOwnReason(disabled) || isFenced(disabled)) return false;
  const hasLostGuest = fleet.servers.some(({ id, hypervisor }) => hypervisor === name && lost.includes(id));
  return !hasLostGuest && !machines[name]?.boot?.crashes.length;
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

export function pendingKernel(need: RebootNeed | undefined): string | undefined {
  return need?.need === 'yes' ? kernelToBoot(need) : undefined;
}
