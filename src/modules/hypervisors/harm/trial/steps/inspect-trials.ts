/**
 * Finds what has changed for the trials of the rebooted hypervisors: their guests have come or gone, or the site has edited
 * its rings. It changes nothing.
 */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import type { WatchedBoot } from '../../../tables/watched-machines.ts';
import { isRunning } from '../../crashed-machines/judge-machines.ts';
import type { InspectedServers } from '../../crashed-machines/steps/list-victims.ts';
import { findTrial, fingerprintRings, type KnownHosts } from '../find-trial.ts';
import { withoutGuests } from '../guest-time.ts';

export interface TrialChange {
  /** `got guests`: they have come by Nightshift's work. `found guests`: somebody else has placed or started them. */
  readonly kind: 'got guests' | 'found guests' | 'lost its guests' | 'rings edited';
  readonly name: string;
  readonly boot: WatchedBoot;
  readonly change: Partial<WatchedBoot>;
}

interface Observation extends Pick<InspectedServers, 'servers' | 'watchList'> {
  readonly boots: ReadonlyMap<string, WatchedBoot>;
  readonly readHosts: () => Promise<KnownHosts>;
  readonly now: EpochMs;
}

/**
 * When this process has last seen guests on each hypervisor. A hypervisor that is found empty gets no credit for the
 * time in which nobody has looked. The daemon's watch and its runs share this, although they have different clients.
 */
const lastSeenWithGuests = new Map<string, EpochMs>();

export async function inspectTrials(clients: Clients, observation: Observation): Promise<TrialChange[]> {
  return [...(await findEditedRings(clients, observation)), ...followGuests(observation)];
}

async function findEditedRings(clients: Clients, { boots, readHosts }: Observation): Promise<TrialChange[]> {
  const rules = readSiteRules(clients);
  const siteRings = fingerprintRings(rules);
  const outdated = [...boots].filter(([, boot]) => (boot.siteRings ?? siteRings) !== siteRings);
  if (outdated.length === 0) return [];
  const hosts = await readHosts();
  return outdated.map(([name, boot]) => ({
    kind: 'rings edited',
    name,
    boot,
    change: { siteRings, trial: findTrial(name, rules, hosts) },
  }));
}

function followGuests({ servers, watchList, boots, now }: Observation): TrialChange[] {
  const guestsByHost = Map.groupBy(servers.filter(isRunning), ({ hypervisor }) => hypervisor);
  return [...boots].flatMap(([name, boot]): TrialChange | [] => {
    const guests = guestsByHost.get(name) ?? [];
    if (guests.length > 0) lastSeenWithGuests.set(name, now);
    if (boot.lacksLivingGuests || guests.length > 0 === (boot.guestsSince !== undefined)) return [];
    if (guests.length === 0) {
      const seenAt = Math.min(now, lastSeenWithGuests.get(name) ?? 0);
      return { kind: 'lost its guests', name, boot, change: withoutGuests(boot, seenAt) };
    }

    const emptySince = boot.earlierGuests?.at(-1)?.until ?? boot.since;
    const arrivals = guests
      .map(({ id, createdAt }) => {
        const watched = watchList.get(id);
        const isOurs = watched?.hypervisor === name;
        return { isOurs, at: isOurs ? watched.since : createdAt };
      })
      .filter(({ at }) => at >= emptySince);
    // Nobody knows when an older server has come that Nightshift has not brought.
    const guestsSince = Math.min(now, ...arrivals.map(({ at }) => at));
    const kind = arrivals.some(({ isOurs }) => isOurs) ? 'got guests' : 'found guests';
    return { kind, name, boot, change: { guestsSince } };
  });
}
