/** Nightshift watches each machine for a week after its reboot. This reads the stage of an update from those watches. */

import { type EpochMs } from '../../../../common/time/instant.ts';
import { listNewVersions, withoutStandIns } from '../../names/update.ts';
import { isWatched, type WatchedMachines } from '../../tables/watched-machines.ts';
import { judgeTrial, type Pass, type Stage, type TrialProgress, type UpdateOnHost } from './stage.ts';

/** A hypervisor whose guests are in doubt does not count. */
export function listPasses(machines: WatchedMachines): Pass[] {
  return Object.values(machines).flatMap(({ boot }) => {
    if (boot?.kind !== 'hypervisor' || boot.lacksLivingGuests) return [];
    const { kernel, brings } = boot.isDueAgain ? withoutStandIns(boot) : boot;
    const { trial, since, guestsSince, earlierGuests, crashes, endedAt } = boot;
    const until = crashes[0]?.at ?? endedAt;
    return { kernel, brings, kind: trial?.kind, at: since, guestsSince, earlierGuests, until };
  });
}

export function judgeBoot(boot: UpdateOnHost, machines: WatchedMachines, at: EpochMs): TrialProgress {
  return judgeTrial(boot, listPasses(machines), at);
}

/** Undefined unless Nightshift had rebooted the machine in the week before `at`. */
export function stageOn(machine: string, machines: WatchedMachines, at: EpochMs): Stage | undefined {
  const boot = machines[machine]?.boot;
  return isWatched(boot, at) ? judgeBoot(boot, machines, at).stage : undefined;
}

/** Equal for the hosts of one kind that have got the same versions, which therefore are at the same stage. */
export function trialKey(boot: UpdateOnHost): string {
  return [boot.trial?.kind, ...listNewVersions(boot)].join();
}
