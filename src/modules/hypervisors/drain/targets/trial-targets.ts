/** Where servers should go while an update is on trial on a kind: to the hosts of its ring, and to no others of that kind. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import { isOnTrial } from '../../harm/trial/stage.ts';
import { judgeBoot, trialKey } from '../../harm/trial/watched-boots.ts';
import { isStandIn } from '../../names/stand-ins.ts';
import { hasUpdate, isSameUpdate } from '../../names/update.ts';
import type { WatchedBoot, WatchedMachines } from '../../tables/watched-machines.ts';
import { isWatched } from '../../tables/watched-machines.ts';
import type { LostServer } from '../../tables/watched-servers.ts';

interface TrialTargets {
  /** The members of rings that have no guests. */
  readonly awaitingGuests: string[];
  /** The hypervisors that run an untried update without being in its ring. */
  readonly beyondRing: string[];
}

export function findTrialTargets(machines: WatchedMachines, now: EpochMs): TrialTargets {
  const hosts = Object.entries(machines).flatMap(([name, { boot, firstGuestAt }]) => {
    if (!isWatched(boot, now) || boot.trial?.kind === undefined || boot.trial.guestsMs === 0) return [];
    // Another host takes its place in the ring.
    if (boot.lacksLivingGuests || boot.isDueAgain) return [];
    const guestsSince = boot.guestsSince ?? (boot.earlierGuests === undefined ? firstGuestAt : undefined);
    return [{ ...boot, name, trial: boot.trial, guestsSince }];
  });
  const targets: TrialTargets = { awaitingGuests: [], beyondRing: [] };
  const onTrial = [...Map.groupBy(hosts, trialKey).values()]
    .filter(([boot]) => isOnTrial(judgeBoot(boot!, machines, now).stage))
    .flat();
  const rings = Map.groupBy(onTrial, ({ kernel, brings, trial }) =>
    [kernel, trial.kind, ...(brings?.added.filter(isStandIn) ?? [])].join(),
  );
  for (const alike of rings.values()) {
    const { trial } = alike[0]!;
    const names = alike
      .toSorted((a, b) => (a.guestsSince ?? now + 1) - (b.guestsSince ?? now + 1) || b.since - a.since)
      .map(({ name }) => name);
    targets.beyondRing.push(...names.slice(trial.hosts));
    if (alike.every(({ guestsSince }) => guestsSince === undefined))
      targets.awaitingGuests.push(...names.slice(0, trial.hosts));
  }
  return targets;
}

/** Whether the host of a lost server has since been rebooted into another update. That loss then says nothing against it. */
export function hasLeftUpdateOf(loss: LostServer, boot: WatchedBoot | undefined): boolean {
  return hasUpdate(loss) && boot !== undefined && boot.since > loss.noticedAt && !isSameUpdate(loss, boot);
}
