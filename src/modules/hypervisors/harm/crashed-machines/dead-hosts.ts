/**
 * Any hypervisor can die, also one that Nightshift has not touched. These rules say which of those that are down in Nova
 * have to be asked over SSH, and for how long their servers are followed.
 */
import { DAY_MS } from '../../../../common/time/duration.ts';
import { type EpochMs, parseInstants } from '../../../../common/time/instant.ts';
import type { ListedServer, ServiceState } from '../../../openstack/fleet/cloud.ts';
import { type Claims, currentClaim } from '../../tables/claims.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';
import { isHostFailure, type LostServer } from '../../tables/watched-servers.ts';
import { isStillDown } from '../lost-servers/still-down.ts';
import { LONGEST_SILENCE_MS, stateOfMachine } from './crashes.ts';
import { isFenced, isRunning } from './judge-machines.ts';

export interface DownFacts {
  readonly now: EpochMs;
  readonly claims: Claims;
  readonly inMaintenance: ReadonlySet<string>;
  /** The last heartbeat of each hypervisor that was found down, disabled and without running servers. */
  readonly idleSince: ReadonlyMap<string, string>;
}

/** The hypervisors that are down in Nova, although nobody is known to have taken them out of service. */
export function listUnexpectedlyDown(
  services: ReadonlyMap<string, ServiceState>,
  { now, claims, inMaintenance, idleSince }: DownFacts,
): string[] {
  return [...services].flatMap(([name, service]) => {
    if (service.up || inMaintenance.has(name) || currentClaim(claims, name, now) !== undefined) return [];
    const isRetired = now - parseInstants(service, { heardAt: true }).heardAt >= LONGEST_SILENCE_MS;
    // A host gets no server while it is down.
    const isKnownIdle = isDisabledOnPurpose(service) && idleSince.get(name) === service.heardAt;
    return isRetired || isKnownIdle ? [] : name;
  });
}

/** Whoever has disabled and emptied a hypervisor may switch it off, as Nightshift does for a reboot. */
export function isOutOfUse(
  name: string,
  service: ServiceState,
  servers: readonly Pick<ListedServer, 'hypervisor' | 'status'>[],
): boolean {
  return (
    isDisabledOnPurpose(service) && !servers.some((server) => server.hypervisor === name && isRunning(server))
  );
}

function isDisabledOnPurpose({ disabled }: ServiceState): boolean {
  return disabled !== undefined && !isFenced(disabled);
}

/** Nova shows the servers of a dead host as stopped only some time after its repair. They are followed until they run. */
export function isFollowedAfterDeath(loss: LostServer, machines: WatchedMachines, now: EpochMs): boolean {
  if (!loss.isUntouched) return false;
  const machine = machines[loss.hypervisor];
  const backAt = Math.max(loss.noticedAt, machine?.silence?.endedAt ?? 0);
  return isStillDown(loss) || stateOfMachine(machine, now) === 'silent' || now - backAt < DAY_MS;
}

/**
 * What is kept of a loss that is too old to say anything about our work. A server that has died with its host stays in
 * sight while it is down, like the neighbours that we had not touched.
 */
export function keepOldLoss(
  loss: LostServer,
  machines: WatchedMachines,
  now: EpochMs,
): LostServer | undefined {
  if (isFollowedAfterDeath(loss, machines, now)) return loss;
  if (!isHostFailure(loss) || !isStillDown(loss)) return undefined;
  const { kernel: _kernel, brings: _brings, image: _image, ...rest } = loss;
  return { ...rest, work: 'hosted', isUntouched: true, isBlamed: false };
}
