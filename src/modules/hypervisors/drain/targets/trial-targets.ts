/** Where servers should go while a kernel is on trial on a kind: to the hosts of its ring, and to no others of that kind. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import { hasPassedTrial } from '../../harm/breakers/trials.ts';
import { isWatched } from '../../harm/crashed-machines/crashes.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';

interface TrialTargets {
  /** The members of rings that have no guests yet. */
  readonly awaitingGuests: string[];
  /** The hypervisors that run an untried kernel without being in its ring. */
  readonly beyondRing: string[];
}

export function findTrialTargets(machines: WatchedMachines, now: EpochMs): TrialTargets {
  const hosts = Object.entries(machines).flatMap(([name, { boot, firstGuestAt }]) => {
    if (!isWatched(boot, now) || boot.trial?.kind === undefined || boot.trial.guestsMs === 0) return [];
    return [{ ...boot, name, trial: boot.trial, guestsSince: boot.guestsSince ?? firstGuestAt }];
  });
  const targets: TrialTargets = { awaitingGuests: [], beyondRing: [] };
  for (const alike of Map.groupBy(hosts, ({ kernel, trial }) => `${kernel} ${trial.kind}`).values()) {
    const { kernel, trial } = alike[0]!;
    if (hasPassedTrial(kernel, trial, machines, now)) continue;
    const names = alike
      .toSorted((a, b) => (a.guestsSince ?? now + 1) - (b.guestsSince ?? now + 1) || b.since - a.since)
      .map(({ name }) => name);
    targets.beyondRing.push(...names.slice(trial.hosts));
    if (alike.every(({ guestsSince }) => guestsSince === undefined))
      targets.awaitingGuests.push(...names.slice(0, trial.hosts));
  }
  return targets;
}
