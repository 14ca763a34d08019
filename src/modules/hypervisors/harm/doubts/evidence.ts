/** What is known about the guests and their hosts, and how the rules that weigh it word an accusation. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import { targetBreaker, targetOfBreaker } from '../../names/breakers.ts';
import { type Update } from '../../names/update.ts';
import { isRejected } from '../../tables/bad-kernels.ts';
import { updateBreaker } from '../../tables/reboot-breakers.ts';
import { isWatched, type WatchedBoot, type WatchedMachines } from '../../tables/watched-machines.ts';
import type { Suspect, WatchedServer } from '../../tables/watched-servers.ts';
import { causedBy, isSinceLastReset } from '../breakers/causes.ts';
import { describeLostSigns } from '../signs/describe-signs.ts';
import { missingSignsCause, suspectCause } from '../signs/suspects.ts';
import { chooseSuspected, listSuspectedUpdates, type Suspected } from '../trial/suspected-updates.ts';

export interface RingEvidence {
  /** All watched servers. */
  readonly servers: readonly WatchedServer[];
  readonly machines: WatchedMachines;
  readonly breakers: ReadonlyMap<string, Breaker>;
  readonly now: EpochMs;
}

export interface GuestEvidence extends RingEvidence {
  /** By hypervisor. */
  readonly kinds: Readonly<Record<string, string | undefined>>;
}

export type GuestStop = Pick<Breaker, 'why' | 'causes'> & {
  readonly breaker: string;
  readonly suspects: readonly Suspect[];
};

/** `harm` can hardly have another cause than Nightshift's work. The others are doubts. */
type Finding = 'harm' | 'silent' | 'port status' | 'no boot';

export function classifySuspect(suspect: Suspect, evidence: RingEvidence): Finding {
  const { kind, missing, isPortUnconfirmed } = suspect.suspicion;
  if (kind === 'not-booted') return 'no boot';
  if (isPortUnconfirmed) return 'port status';
  const isCutOffByHost = missing.includes('tunnels') || !missing.includes('heartbeat');
  return kind === 'not-back' || (isCutOffByHost && isOfTrial(suspect, evidence)) ? 'harm' : 'silent';
}

/** A guest that has been restarted since is among them, because that does not acquit an update. */
export function listCases(finding: Finding, evidence: RingEvidence): Suspect[] {
  return evidence.servers
    .filter(
      (server): server is Suspect => server.suspicion !== undefined && server.suspicion.end !== 'returned',
    )
    .filter((suspect) => classifySuspect(suspect, evidence) === finding);
}

/** Undefined unless Nightshift has rebooted its hypervisor within the week, and before it came. */
export function findBootOf(
  { hypervisor, since }: WatchedServer,
  { machines, now }: Pick<RingEvidence, 'machines' | 'now'>,
): WatchedBoot | undefined {
  const boot = machines[hypervisor]?.boot;
  return isWatched(boot, now) && boot.since <= since ? boot : undefined;
}

/** The stages count for the time at which the guest was last known to be well. */
export function findSuspected(
  guest: WatchedServer,
  evidence: Pick<RingEvidence, 'machines' | 'now'>,
): Suspected<WatchedBoot> {
  const wellAt = guest.signs?.aliveAt ?? guest.since;
  return chooseSuspected(
    { boot: findBootOf(guest, evidence), image: guest.image },
    evidence.machines,
    wellAt,
  );
}

export function isOfTrial(guest: WatchedServer, evidence: RingEvidence): boolean {
  return findSuspected(guest, evidence).isOnTrial;
}

export function listUpdatesOf(guest: WatchedServer, evidence: RingEvidence): Update[] {
  return listSuspectedUpdates(findSuspected(guest, evidence));
}

export function listUpdateBreakers(guests: readonly WatchedServer[], evidence: RingEvidence): string[] {
  return [...new Set(guests.flatMap((guest) => listUpdatesOf(guest, evidence)).map(updateBreaker))];
}

export function isOfLastDay({ suspicion }: Suspect, { now }: RingEvidence): boolean {
  return now - suspicion.noticedAt < DAY_MS;
}

/** Each breaker opens if more than `tolerated` of the cases date from after its last reset, and closes once no more remain. */
export function accuse(
  names: readonly string[],
  cases: readonly Suspect[],
  tolerated: number,
  evidence: RingEvidence,
): GuestStop[] {
  const { breakers } = evidence;
  return names.flatMap((breaker) => {
    // What happens on a rejected kernel says nothing against the way back from it.
    const isExplained = (guest: Suspect): boolean => {
      const boot = findBootOf(guest, evidence);
      return (
        boot !== undefined &&
        isRejected(breakers, boot.kernel) &&
        ![updateBreaker(boot), targetBreaker(guest.hypervisor)].includes(breaker)
      );
    };
    const suspects = cases.filter(
      (guest) => isSinceLastReset(breakers.get(breaker), guest.suspicion.noticedAt) && !isExplained(guest),
    );
    if (suspects.length <= tolerated) return [];
    const faults = suspects.map(targetOfBreaker(breaker) === undefined ? missingSignsCause : suspectCause);
    return { breaker, suspects, why: describeLostSigns(suspects), causes: causedBy(faults, tolerated) };
  });
}
