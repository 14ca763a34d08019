/** Decides whether a machine has crashed, and which servers that has cost. */
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { AT_REST, type ListedServer, type ServiceState } from '../../../openstack/fleet/cloud.ts';
import type { HostBoot } from '../../probe/host-boot.ts';
import type { Claim } from '../../tables/claims.ts';
import type { Outage, WatchedBoot } from '../../tables/watched-machines.ts';

/** `silent`: nothing answers. `unknown`: it refuses the login, or the fault may be on the way there. */
export type BootAnswer = HostBoot | 'silent' | 'unknown';

export function hasAnswered(answer: BootAnswer): answer is HostBoot {
  return typeof answer === 'object';
}

export interface MachineSighting {
  readonly answer: BootAnswer;
  /** Absent for a controller. */
  readonly service?: ServiceState | undefined;
}

/** The clocks of a host and of Nova may differ by this much. */
const CLOCK_SKEW_MS = MINUTE_MS;

/**
 * Whether the machine is down, or when it has booted. Nova alone cannot tell, because a compute service is also down if
 * it or the message bus has failed.
 */
export function findOutage({ answer, service }: MachineSighting, now: EpochMs): Outage | undefined {
  if (hasAnswered(answer)) {
    const bootedAt = Date.parse(answer.bootedAt ?? '');
    return bootedAt <= now + CLOCK_SKEW_MS ? { kind: 'rebooted', at: Math.min(bootedAt, now) } : undefined;
  }
  const isDown = service === undefined ? answer === 'silent' : !service.up;
  return isDown
    ? { kind: 'down', at: Math.min(now, service ? Date.parse(service.heardAt) : now) }
    : undefined;
}

/** What has happened to a watched machine since its row was written. `back`: it answers again after a crash. */
export function findChange(
  { bootId, since }: WatchedBoot,
  sighting: MachineSighting,
  now: EpochMs,
): Outage | 'back' | undefined {
  const { answer } = sighting;
  if (bootId === undefined) return hasAnswered(answer) ? 'back' : undefined;
  if (hasAnswered(answer) && answer.bootId === bootId) return undefined;
  const outage = findOutage(sighting, now);
  // A host whose clock is wrong has booted all the same.
  const at = outage !== undefined && outage.at > since ? outage.at : now;
  return hasAnswered(answer) ? { kind: 'rebooted', at } : outage && { ...outage, at };
}

interface Circumstances {
  readonly claim: Claim | undefined;
  readonly isInMaintenance: boolean;
  /** The reason in Nova. */
  readonly disabled: string | undefined;
  readonly hasLostServers: boolean;
}

/** Whether somebody has reserved or emptied the machine, and may therefore take it down. */
export function isExpected(
  outage: Outage,
  { claim, isInMaintenance, disabled, hasLostServers }: Circumstances,
): boolean {
  if (isInMaintenance || (claim !== undefined && claim.until > outage.at)) return true;
  // Masakari disables and empties a hypervisor after it has failed.
  return disabled !== undefined && !hasLostServers && !/masakari/i.test(disabled);
}

/** Whether Nova takes the server to be running, as it does while its hypervisor is dead. */
export function isRunning({ status }: Pick<ListedServer, 'status'>): boolean {
  return status === 'PAUSED' || !(AT_REST.has(status) || status === 'BUILD' || status === 'UNKNOWN');
}

/** Whether the outage has ended a guest that was on the machine from `since`, and ran at least until `until`. */
export function isEndedBy(
  { kind, at }: Outage,
  { since, until }: { readonly since: EpochMs; readonly until: EpochMs },
): boolean {
  const wasThere = kind === 'down' || since < at;
  return wasThere && until >= at - CLOCK_SKEW_MS;
}
