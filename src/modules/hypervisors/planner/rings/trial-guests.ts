/**
 * The guests that show that an update works. A trial counts only the time in which it has guests, so moving them all away
 * would hold the other hypervisors back.
 */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Fleet, Hypervisor, Server } from '../../../openstack/fleet/cloud.ts';
import { describeUpdate } from '../../names/update.ts';
import { runsAccused, updateBreaker } from '../../tables/reboot-breakers.ts';
import type { WatchedBoot, WatchedMachines } from '../../tables/watched-machines.ts';
import { isWatched } from '../../tables/watched-machines.ts';

/** The running servers of one hypervisor for each update and kind, while other hypervisors still wait for that update. */
export function listTrialGuests(
  { hypervisors, servers }: Pick<Fleet, 'hypervisors' | 'servers'>,
  machines: WatchedMachines,
  now: EpochMs,
): Server[] {
  const running = servers.filter(({ status }) => status === 'ACTIVE');
  const hosts = [...Map.groupBy(running, ({ hypervisor }) => hypervisor ?? '')].flatMap(([name, guests]) => {
    const { boot, firstGuestAt = now } = machines[name] ?? {};
    if (!isWatched(boot, now) || !boot.trial?.guestsMs || boot.lacksLivingGuests || boot.isDueAgain)
      return [];
    return [{ boot, guests, since: boot.guestsSince ?? firstGuestAt }];
  });
  const trials = Map.groupBy(hosts, ({ boot }) => `${describeUpdate(boot)} ${boot.trial?.kind}`);
  return [...trials.values()]
    .map((alike) => alike.toSorted((a, b) => a.since - b.since)[0]!)
    .filter(({ boot }) => hypervisors.some((host) => isWaitingFor(boot, host, machines)))
    .flatMap(({ guests }) => guests);
}

/** Hosts of every kind count, because all of them wait for the first ring. */
function isWaitingFor(onTrial: WatchedBoot, host: Hypervisor, machines: WatchedMachines): boolean {
  const boot = machines[host.name]?.boot;
  return boot === undefined || (!runsAccused(boot, updateBreaker(onTrial)) && boot.since < onTrial.since);
}
