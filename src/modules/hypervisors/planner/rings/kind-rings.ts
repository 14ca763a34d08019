/**
 * The ring `{ perKind: 2 }`: two hypervisors of each kind get a kernel first, and the rest of a kind follows once they
 * have run it with guests for `ringDays`. Members of earlier rings count, so those are of one kind where possible.
 */

import { formatCount, formatDay } from '../../../../common/format.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Hypervisor } from '../../../openstack/fleet/cloud.ts';
import { kindOf } from '../../../openstack/fleet/host-kinds.ts';
import { isProven } from '../../harm/crashed-machines/crashes.ts';
import { isRingOfKinds } from '../../options/start-limit-options.ts';
import { failedDrainSinceBoot } from '../../tables/reboots.ts';
import { limitByRings, type RingRule, type RingSettings, whyMemberFailed } from './rings.ts';
import { pendingKernel, type RingInput, type Rollout, takePlace, traceRollout } from './rollout-progress.ts';

/** The rollout of one kernel on one kind. */
export interface KindRollout extends Rollout {
  readonly kind: string;
  /** A kind without running servers cannot try a kernel, and so does not wait for that. */
  readonly hasServers: boolean;
}

type FindRollout = (hypervisor: string) => KindRollout | undefined;

export interface RolloutRule extends RingRule {
  /** For hypervisors that begin to wait for their servers. They take their places in their kind's ring afterwards. */
  readonly forWaits: RingRule;
  /** When the hypervisor may follow, if only the trial of its kind holds it back. */
  followsAt(name: string): EpochMs | undefined;
  /** Whether the trial of its kind still needs members or guests. */
  isAwaited(name: string): boolean;
}

/** All rings of the site as one rule. */
export function limitByRollout(settings: RingSettings, input: RingInput): RolloutRule {
  const { rings, ringDays } = settings;
  const shared = limitByRings(settings, input);
  const ring = rings.find(isRingOfKinds);
  if (ring === undefined)
    return { ...shared, forWaits: shared, followsAt: () => undefined, isAwaited: () => false };

  const earlierRings = rings.slice(0, rings.indexOf(ring));
  const earlier = limitByRings({ ringDays, rings: [...earlierRings, 'all'] }, input);
  const findRollout = traceKinds(ring.perKind, input);
  const takesAnyKind = earlierRings.every((one) => one !== 'all' && 'hypervisors' in one);
  const isEarly = (name: string): boolean => !earlier.isInLastRing(name);
  const firstSources = new Set<string>();
  const whyAnotherLeads = (name: string, among: 'all kinds' | 'its kind'): string | undefined =>
    ringDays > 0 && hasBetterMember(name, among, findRollout, input)
      ? `kernel ${findRollout(name)?.kernel} goes first to hypervisors of one kind that can give each other guests`
      : undefined;

  return {
    ...shared,
    forWaits: earlier,
    followsAt(name) {
      const rollout = findRollout(name);
      const triedAt = (rollout && endOfTrial(rollout, ringDays)) ?? input.now;
      return triedAt > input.now && !isEarly(name) && shared.whyNot({ name }) === undefined
        ? triedAt
        : undefined;
    },
    isAwaited(name) {
      const rollout = findRollout(name);
      return rollout?.hasServers === true && (hasPlace(rollout) || rollout.guests.areMissing);
    },
    whyNot({ name }) {
      const rollout = findRollout(name);
      const whyTooEarly = earlier.whyNot({ name });
      if (rollout === undefined || whyTooEarly !== undefined) return whyTooEarly;
      if (isEarly(name)) return takesAnyKind ? whyAnotherLeads(name, 'all kinds') : undefined;
      if (hasPlace(rollout)) return whyAnotherLeads(name, 'its kind');
      if (!rollout.hasServers) return shared.whyNot({ name });
      if (rollout.completed.length === 0)
        return `kernel ${rollout.kernel} goes to ${formatCount(ring.perKind, 'hypervisor')} of each kind first`;
      return (
        whyKindIsUntried(rollout, settings, input) ??
        whyAnotherLeads(name, 'its kind') ??
        shared.whyNot({ name })
      );
    },
    take({ name }) {
      const rollout = findRollout(name);
      if (rollout === undefined) return;
      if (!isEarly(name) && !hasPlace(rollout)) shared.take({ name });
      earlier.take({ name });
      if (ringDays > 0 && rollout.guests.firstMigrateFrom(name)) firstSources.add(name);
      takePlace(rollout, name);
    },
    bringsFirstGuests: (name) => firstSources.has(name) || earlier.bringsFirstGuests(name),
    competesForPlace: (name) => shared.competesForPlace(name) || findRollout(name)?.completed.length === 0,
  };
}

/**
 * Moves the members of the kinds' rings to the front of the queue, behind announced restarts. A full night would otherwise
 * never reach them. This uses up `rule`.
 */
export function withRingsFirst<
  Host extends { readonly name: string; readonly isAnnounced?: boolean; readonly after?: string | undefined },
>(queue: readonly Host[], rule: RolloutRule): readonly Host[] {
  const members = new Set<Host>();
  for (const host of queue) {
    if (host.after !== undefined || !rule.isAwaited(host.name) || rule.whyNot(host) !== undefined) continue;
    rule.take(host);
    members.add(host);
  }
  if (members.size === 0) return queue;
  const goesFirst = (host: Host): boolean =>
    members.has(host) || (host.isAnnounced === true && host.after === undefined);
  return [...queue.filter(goesFirst), ...queue.filter((host) => !goesFirst(host))];
}

/** The function returns one object for all hypervisors of a kind that need the same kernel. */
export function traceKinds(perKind: number, input: RingInput): FindRollout {
  const kinds = new Map(input.fleet.hypervisors.map((host) => [host.name, kindOf(host)]));
  const running = input.fleet.servers.filter(({ status }) => status === 'ACTIVE');
  const withServers = new Set(running.map(({ hypervisor }) => kinds.get(hypervisor ?? '')));
  const rollouts = new Map<string, KindRollout>();

  function trace(kernel: string, kind: string): KindRollout {
    const isAlike = ({ name }: Pick<Hypervisor, 'name'>): boolean => kinds.get(name) === kind;
    const rollout = traceRollout(kernel, [{ hypervisors: perKind }, 'all'], {
      ...input,
      fleet: { ...input.fleet, hypervisors: input.fleet.hypervisors.filter(isAlike) },
      sources: input.sources.filter(isAlike),
      underWay: input.underWay.filter((name) => isAlike({ name })),
    });
    return {
      ...rollout,
      kind,
      hasServers: withServers.has(kind),
      isProven: isProven(kernel, input.machines, input.now),
    };
  }

  return (name) => {
    const [kernel, kind] = [pendingKernel(input.needs[name]), kinds.get(name)];
    if (kernel === undefined || kind === undefined) return undefined;
    const key = `${kernel} ${kind}`;
    if (!rollouts.has(key)) rollouts.set(key, trace(kernel, kind));
    return rollouts.get(key);
  };
}

function hasPlace({ completed, freePlaces }: Rollout): boolean {
  return completed.length === 0 && freePlaces > 0;
}

/** When the kernel will count as tried on this kind. Undefined while its ring lacks members or guests. */
export function endOfTrial({ completed, guests }: KindRollout, ringDays: number): EpochMs | undefined {
  return completed.length === 0 || guests.since === undefined ? undefined : guests.since + ringDays * DAY_MS;
}

/** After a ring that has stayed empty, hypervisors go ahead until one brings guests. */
function whyKindIsUntried(
  rollout: KindRollout,
  { ringDays }: RingSettings,
  input: RingInput,
): string | undefined {
  const { kernel, kind, completed, guests } = rollout;
  const members = rollout.isProven ? [] : completed.flat();
  const [fault] = members.flatMap((member) => whyMemberFailed(member, kernel, input) ?? []);
  if (fault !== undefined) return `kernel ${kernel} is paused on the kind "${kind}", because ${fault}`;
  if (ringDays > 0 && guests.areComing)
    return `kernel ${kernel} gets its first guests on this kind of hypervisor tonight`;
  const triedAt = endOfTrial(rollout, ringDays) ?? input.now;
  if (triedAt <= input.now) return undefined;
  return `kernel ${kernel} is on trial on this kind of hypervisor until ${formatDay(triedAt, input.zone)}`;
}

/**
 * Whether a hypervisor further back in the queue would do more to get guests onto the kernel. The last one is never
 * refused, so a ring always fills.
 */
function hasBetterMember(
  name: string,
  among: 'all kinds' | 'its kind',
  findRollout: FindRollout,
  { ready, records, needs }: RingInput,
): boolean {
  const own = findRollout(name)!;
  if (among === 'its kind' && !own.guests.areMissing) return false;
  const isRival = (other: string): boolean =>
    (among === 'its kind' ? findRollout(other) === own : findRollout(other)?.kernel === own.kernel) &&
    failedDrainSinceBoot(records[other], needs[other]) === undefined;
  const queue = [name, ...ready.slice(ready.indexOf(name) + 1).filter(isRival)];

  const completesPair = (host: string): boolean => {
    const { size, guests } = findRollout(host)!;
    return size > 0 && (!guests.areMissing || guests.wouldComeFrom(host));
  };
  const beginsPair = (host: string, place: number): boolean => {
    const { guests } = findRollout(host)!;
    const keepsItsGuests = guests.wouldComeFrom(host);
    return keepsItsGuests || queue.slice(place + 1).some((source) => guests.wouldComeFrom(source, host));
  };
  const best = queue.find(completesPair) ?? queue.find(beginsPair) ?? name;
  return best !== name;
}
