/** Decides whether a machine has crashed, and which servers that has cost. */
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { AT_REST, type ListedServer, type ServiceState } from '../../../openstack/fleet/cloud.ts';
import type { HostBoot } from '../../machine/probes/host-boot.ts';
import type { Claim } from '../../tables/claims.ts';
import type { Outage, WatchedBoot } from '../../tables/watched-machines.ts';

export type BootAnswer =
  /** `bootedAt` is by the machine's own clock. */
  | { readonly kind: 'answered'; readonly boot: HostBoot; readonly bootedAt: EpochMs | undefined }
  | { readonly kind: 'silent' }
  /** The machine refuses the login, or the fault may be on the way there. */
  | { readonly kind: 'unknown' };

export interface MachineReading {
  readonly answer: BootAnswer;
  /** Its compute service in Nova. A controller has none. */
  readonly service?: (Pick<ServiceState, 'up' | 'disabled'> & { readonly heardAt: EpochMs }) | undefined;
}

/** The clocks of a host and of Nova may differ by this much. */
const CLOCK_SKEW_MS = MINUTE_MS;

/**
 * Returns since when the machine has been down, or when it last booted. Nova alone cannot tell, because a compute service
 * is also down if only that service or the message bus has failed.
 */
export function findOutage({ answer, service }: MachineReading, now: EpochMs): Outage | undefined {
  if (answer.kind === 'answered') {
    const { bootedAt } = answer;
    const isPlausible = bootedAt !== undefined && bootedAt <= now + CLOCK_SKEW_MS;
    return isPlausible ? { kind: 'rebooted', at: Math.min(bootedAt, now) } : undefined;
  }
  if (service === undefined) return answer.kind === 'silent' ? { kind: 'down', at: now } : undefined;
  return service.up ? undefined : { kind: 'down', at: Math.min(now, service.heardAt) };
}

/** The row of a machine loses its boot id when the machine goes down. */
export function isRecordedAsDown({ bootId }: WatchedBoot): boolean {
  return bootId === undefined;
}

/** Returns the outage that a watched machine has had since it was last recorded as running. */
export function findNewOutage(
  watched: WatchedBoot,
  reading: MachineReading,
  now: EpochMs,
): Outage | undefined {
  const { answer } = reading;
  if (isRecordedAsDown(watched)) return undefined;
  if (answer.kind === 'answered' && answer.boot.bootId === watched.bootId) return undefined;
  const outage = findOutage(reading, now);
  const at = outage !== undefined && outage.at > watched.since ? outage.at : now;
  // A host with a new boot id has booted, even if its clock gives no plausible time for that.
  if (answer.kind === 'answered') return { kind: 'rebooted', at };
  return outage && { kind: 'down', at };
}

interface Circumstances {
  readonly claim: Claim | undefined;
  readonly isInMaintenance: boolean;
  readonly disableReason: string | undefined;
  readonly hasLostServers: boolean;
}

/** Whether somebody has reserved or emptied the machine, and may therefore take it down. */
export function isExpected(
  outage: Outage,
  { claim, isInMaintenance, disableReason, hasLostServers }: Circumstances,
): boolean {
  if (isInMaintenance || (claim !== undefined && claim.until > outage.at)) return true;
  // Masakari disables and empties a hypervisor after it has failed.
  const isDisabledByPerson = disableReason !== undefined && !/masakari/i.test(disableReason);
  return isDisabledByPerson && !hasLostServers;
}

/** Whether Nova takes the server to be running, as it does while its hypervisor is dead. */
export function isRunning({ status }: Pick<ListedServer, 'status'>): boolean {
  return status === 'PAUSED' || !(AT_REST.has(status) || status === 'BUILD' || status === 'UNKNOWN');
}

export function hasKilledGuest(
  outage: Outage,
  { arrivedAt, ranUntil }: { readonly arrivedAt: EpochMs; readonly ranUntil: EpochMs },
): boolean {
  const wasOnMachine = outage.kind === 'down' || arrivedAt < outage.at;
  return wasOnMachine && ranUntil >= outage.at - CLOCK_SKEW_MS;
}
