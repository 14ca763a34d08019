/** A hypervisor with a silent guest, or whose guests are all in doubt, does not count for its ring. One more is tried. */

import { targetBreaker } from '../../names/breakers.ts';
import { type WatchedBoot } from '../../tables/watched-machines.ts';
import { isSuspect, type Suspect, type WatchedServer } from '../../tables/watched-servers.ts';
import { isSinceLastReset } from '../breakers/causes.ts';
import { classifySuspect, findSuspected, listUpdateBreakers, type RingEvidence } from './evidence.ts';

type Standing = Pick<WatchedBoot, 'lacksLivingGuests' | 'guestsSince' | 'earlierGuests'>;

/** The changes to the boots of the hypervisors that have ceased to count, or count again. */
export function reviewRingHosts(evidence: RingEvidence): [hypervisor: string, change: Standing][] {
  const guestsByHost = Map.groupBy(evidence.servers, ({ hypervisor }) => hypervisor);
  return Object.entries(evidence.machines).flatMap(([name, { boot }]): [string, Standing][] => {
    if (boot === undefined) return [];
    const guests = (guestsByHost.get(name) ?? []).filter(({ since }) => since >= boot.since);
    const lacksLivingGuests = areInDoubt(guests, evidence) || undefined;
    if (boot.lacksLivingGuests === lacksLivingGuests) return [];
    // Its time begins anew, unless a guest has been well all along.
    const alwaysWell = guests.filter((guest) => isLiving(guest) && guest.suspicion === undefined);
    const since = Math.min(evidence.now, ...alwaysWell.map((guest) => guest.since));
    const guestsSince = lacksLivingGuests ? undefined : since;
    return [[name, { lacksLivingGuests, guestsSince, earlierGuests: undefined }]];
  });
}

function areInDoubt(guests: readonly WatchedServer[], evidence: RingEvidence): boolean {
  const findings = guests
    .filter(isSuspect)
    .filter((guest) => isOfBootOnTrial(guest, evidence) && !isDismissed(guest, evidence))
    .map((guest) => classifySuspect(guest, evidence));
  return (
    findings.includes('silent') ||
    findings.includes('harm') ||
    (findings.length > 0 && !guests.some(isLiving))
  );
}

function isOfBootOnTrial(guest: Suspect, evidence: RingEvidence): boolean {
  const { boot, isOnTrial } = findSuspected(guest, evidence);
  return isOnTrial && boot !== undefined;
}

/** An operator has lifted a stop since. That does not make a guest that has never booted a living one. */
function isDismissed(guest: Suspect, evidence: RingEvidence): boolean {
  const { kind, noticedAt } = guest.suspicion;
  const stops = [targetBreaker(guest.hypervisor), ...listUpdateBreakers([guest], evidence)];
  return (
    kind !== 'not-booted' && stops.some((name) => !isSinceLastReset(evidence.breakers.get(name), noticedAt))
  );
}

function isLiving({ signs }: WatchedServer): boolean {
  return signs?.state === 'alive' || (signs?.state === 'awaited' && signs.isRepeat === true);
}
