/** Decides whether a machine has crashed or is only silent, and which servers a crash has cost. */
import { HOUR_MS, MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { AT_REST, type ListedServer } from '../../../openstack/fleet/cloud.ts';
import type { BootAnswer, MachineReading } from '../../machine/probes/reach.ts';
import type { Claim } from '../../tables/claims.ts';
import type { Outage, Silence, WatchedBoot } from '../../tables/watched-machines.ts';

/** The clocks of a host and of Nova may differ by this much. */
const CLOCK_SKEW_MS = MINUTE_MS;
/** Machines that lose their power or their switch together are last heard within this time of each other. */
const TOGETHER_MS = 2 * MINUTE_MS;
const NIGHT_MS = 12 * HOUR_MS;
/** A host may record its shutdown only at the end, long after its compute service has stopped. */
const LONGEST_SHUTDOWN_MS = 15 * MINUTE_MS;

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

/** Returns the outage that a watched machine has had since it was last recorded as running. */
export function findNewOutage(
  watched: WatchedBoot,
  reading: MachineReading,
  now: EpochMs,
): Outage | undefined {
  const { answer } = reading;
  if (answer.kind === 'answered' && answer.boot.bootId === watched.bootId) return undefined;
  const outage = findOutage(reading, now);
  const at = outage !== undefined && outage.at > watched.since ? outage.at : now;
  // A host with a new boot id has booted, even if its clock gives no plausible time for that.
  if (answer.kind === 'answered') return { kind: 'rebooted', at };
  return outage && { kind: 'down', at };
}

/** Whether the machine answers from the boot in which it fell silent. */
export function hasStayedUp({ at, bootId }: Pick<Silence, 'at' | 'bootId'>, answer: BootAnswer): boolean {
  if (answer.kind !== 'answered') return false;
  if (bootId !== undefined) return answer.boot.bootId === bootId;
  return answer.bootedAt === undefined || answer.bootedAt < at - CLOCK_SKEW_MS;
}

/** A machine that was shut down long after it fell silent had a fault of its own, which somebody has ended in that way. */
export function isExplainedByShutdown(outage: Outage, shutDownAt: EpochMs): boolean {
  return shutDownAt - outage.at < LONGEST_SHUTDOWN_MS;
}

/** Masakari and Red Hat's Instance HA disable a failed hypervisor under these reasons, and then evacuate it. */
export function isFenced(disableReason: string | undefined): boolean {
  return /masakari|instanceha|evacuation failed/i.test(disableReason ?? '');
}

/** Whether another hypervisor went down with this outage. One that a person or a run has disabled may be rebooting. */
export function hasFailedTogether(
  outage: Outage,
  { up, disabled, heardAt }: NonNullable<MachineReading['service']>,
): boolean {
  const isUnexpected = disabled === undefined || isFenced(disabled);
  return !up && isUnexpected && Math.abs(heardAt - outage.at) < TOGETHER_MS;
}

type Exposure = Pick<WatchedBoot, 'since' | 'guestsSince'>;

/**
 * Whether two hypervisors have got an update, and their first guests on it, in different nights. That update would not
 * take both down in the same minute. One that is not being watched has had it for longer than any that is.
 */
export function hasOtherHistory(boot: Exposure, other: Exposure | undefined): boolean {
  if (other === undefined) return true;
  const [loaded, otherLoaded] = [boot.guestsSince ?? boot.since, other.guestsSince ?? other.since];
  return Math.min(Math.abs(boot.since - other.since), Math.abs(loaded - otherLoaded)) > NIGHT_MS;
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
  const isDisabledByPerson = disableReason !== undefined && !isFenced(disableReason);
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
