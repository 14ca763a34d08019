/**
 * Nightshift watches each machine for a week after its reboot. These rules say which state it is in, and which
 * crash stops the rollout of its update.
 */
import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import { sum } from '../../../../common/totals.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import { bringsNothing, hasUpdate, isSameUpdate, type Update } from '../../names/update.ts';
import { runsAccused, updateBreaker } from '../../tables/reboot-breakers.ts';
import type { Crash, Silence, WatchedMachine, WatchedMachines } from '../../tables/watched-machines.ts';
import { isWatched } from '../../tables/watched-machines.ts';
import { isSinceLastReset } from '../breakers/causes.ts';
import { listGuestPeriods } from '../trial/guest-time.ts';
import { isOnTrial, type Pass } from '../trial/stage.ts';
import { judgeBoot, listPasses } from '../trial/watched-boots.ts';

/** The owners of its servers hear of a silent hypervisor after this time. */
const LONG_SILENCE_MS = 30 * MINUTE_MS;
/** While the network is suspected, their servers are probably running, so they hear of it only after this time. */
const LONG_NETWORK_OUTAGE_MS = 3 * HOUR_MS;
/** The daemon notices a silence within this time. */
const NOTICED_WITHIN_MS = 10 * MINUTE_MS;
/** A machine that has been silent for this long has been retired, and is no longer asked. */
export const LONGEST_SILENCE_MS = 30 * DAY_MS;
/** Hundreds of hosts may run a tried update before 20 have had it for a whole day. For crashes, this time proves it too. */
const PROVING_HOST_DAYS = 100;
/** For so many hosts that run a tried update, one more crash in a day is put down to hardware. */
const HOSTS_FOR_A_FURTHER_CRASH = 250;

/** A crash together with its machine. */
export type MachineCrash = Crash &
  Update & {
    readonly name: string;
    /** When the machine was rebooted, and by which run. */
    readonly rebootedAt: EpochMs;
    readonly run: string;
  };

/** `silent`: nothing shows yet whether it has crashed. `down`: it has crashed, and has not answered since. */
export type MachineState = 'running' | 'silent' | 'down' | 'unwatched';

export function stateOfMachine({ boot, silence }: WatchedMachine = {}, now: EpochMs): MachineState {
  if (silence !== undefined && silence.endedAt === undefined && now - silence.at < LONGEST_SILENCE_MS)
    return 'silent';
  if (!isWatched(boot, now)) return 'unwatched';
  return boot.bootId === undefined ? 'down' : 'running';
}

/** Whether unlike machines have fallen silent together since that time, and are still silent. */
export function isOutageGoingOn(machines: readonly WatchedMachine[], since: EpochMs): boolean {
  return machines.some(
    ({ silence }) => silence?.isShared === true && silence.endedAt === undefined && silence.at >= since,
  );
}

/** A silence together with its machine, and with the update into which Nightshift has rebooted that, if any. */
export type MachineSilence = Silence & Partial<Update> & { readonly name: string };

function withMachine(name: string, { boot, silence }: WatchedMachine): MachineSilence[] {
  if (silence === undefined) return [];
  const { kernel, brings } = (silence.bootId === undefined ? undefined : boot) ?? {};
  return [{ ...silence, name, kernel, brings }];
}

/** The machines that are silent now. */
export function listSilences(machines: WatchedMachines, now: EpochMs): MachineSilence[] {
  return Object.entries(machines).flatMap(([name, machine]) =>
    stateOfMachine(machine, now) === 'silent' ? withMachine(name, machine) : [],
  );
}

/** The silences about which a mail is due. That of a machine which is known to keep crashing is news only if it lasts. */
export function listUntoldSilences(machines: WatchedMachines, now: EpochMs): MachineSilence[] {
  const canWait = ({ name, at, noticedAt, endedAt }: MachineSilence): boolean =>
    endedAt === undefined && now - at < LONG_SILENCE_MS && wasReportedAsRecurring(machines[name], noticedAt);
  return Object.entries(machines)
    .flatMap(([name, machine]) => withMachine(name, machine))
    .filter((silence) => silence.told !== whoShouldKnow(silence, now) && !canWait(silence));
}

/** Whether Nightshift has recently worked neither on the silent machine nor on its servers. */
export function isUnrelatedToWork({ bootId, guests }: Silence): boolean {
  return bootId === undefined && guests.every((guest) => guest.isUntouched);
}

/** A guest that is known to be down makes its host's silence a crash, of which the owners hear at once. */
export function whoShouldKnow(silence: Silence, now: EpochMs): Silence['told'] {
  const { noticedAt, endedAt, guests, witnesses, told } = silence;
  if (endedAt !== undefined) return 'end';
  // Its compute service may have failed long before SSH did, or somebody may have had a claim on it until now.
  const at = isUnrelatedToWork(silence) ? Math.max(silence.at, noticedAt - NOTICED_WITHIN_MS) : silence.at;
  // Once a witness answers, the network is back or was never the cause.
  const isNetworkSuspected = witnesses !== undefined;
  const isLong = now - at >= (isNetworkSuspected ? LONG_NETWORK_OUTAGE_MS : LONG_SILENCE_MS);
  return told === 'owners' || (guests.length > 0 && isLong) ? 'owners' : 'operators';
}

export function listCrashes(machines: WatchedMachines): MachineCrash[] {
  return Object.entries(machines).flatMap(
    ([name, { boot }]) =>
      boot?.crashes.map((crash) => ({
        ...crash,
        name,
        kernel: boot.kernel,
        brings: boot.brings,
        rebootedAt: boot.since,
        run: boot.run,
      })) ?? [],
  );
}

/** Whether a further crash is the third within a day. `earlier` are the crashes of its machine, oldest first. */
export function keepsCrashing(earlier: readonly Crash[], noticedAt: EpochMs): boolean {
  return noticedAt - (earlier.at(-2)?.noticedAt ?? -Infinity) < DAY_MS;
}

/**
 * Whether operators were told within a day that the machine keeps crashing, so that this crash is no news. It is news
 * if it has opened `breaker`, which is that of its kernel.
 */
export function isKnownToRecur(
  crash: MachineCrash,
  machines: WatchedMachines,
  breaker: Breaker | undefined,
): boolean {
  if (breaker?.state === 'open' && breaker.since >= crash.noticedAt) return false;
  return wasReportedAsRecurring(machines[crash.name], crash.noticedAt);
}

function wasReportedAsRecurring(machine: WatchedMachine | undefined, at: EpochMs): boolean {
  const lastMailed = machine?.boot?.crashes.findLast(({ isReported, isMuted }) => isReported && !isMuted);
  return lastMailed?.isRecurring === true && at - lastMailed.noticedAt < DAY_MS;
}

/** The latest crash of a machine, while operators should look at it. */
export type OpenCrash = MachineCrash & { readonly isDown: boolean };

/**
 * A crash stays open while the machine is down, and for the day in which a second crash would stop its kernel. It also
 * stays open until a check of the fleet has found the machine up again.
 */
export function listOpenCrashes(
  machines: WatchedMachines,
  now: EpochMs,
  wasDownAtLatestCheck: (name: string) => boolean = () => false,
): OpenCrash[] {
  const latest = new Map(listCrashes(machines).map((crash) => [crash.name, crash]));
  return [...latest.values()].flatMap((crash) => {
    const state = stateOfMachine(machines[crash.name], now);
    // Its silence is listed instead.
    if (state === 'silent') return [];
    const isDown = state === 'down';
    const { isBlamed: hasOpenedBreaker } = crash;
    const awaitsSecondCrash = !hasOpenedBreaker && now - crash.at < DAY_MS;
    const needsNewCheck = isWatched(machines[crash.name]?.boot, now) && wasDownAtLatestCheck(crash.name);
    return isDown || awaitsSecondCrash || needsNewCheck ? [{ ...crash, isDown }] : [];
  });
}

/**
 * One crash stops an update until that is proven. After that it takes two within a day, and more in a large cloud, where
 * hardware fails every week. `machines` already have this crash, and `breaker` is that of the update. To decide whether a
 * rollout is held back for now, pass the `silences` too. An uncertain crash is a doubt: it takes a second machine, and says
 * nothing about a proven update.
 */
export function stopsRollout(
  crash: Pick<MachineCrash, keyof Update | 'at' | 'isShared' | 'isUncertain'> & { readonly name?: string },
  machines: WatchedMachines,
  breaker: Breaker | undefined,
  silences: readonly MachineSilence[] = [],
): boolean {
  if (crash.isShared || bringsNothing(crash)) return false;
  if (breaker?.state === 'open' && breaker.causes === undefined) return true;
  const isSinceReset = ({ at }: Pick<Crash, 'at'>) => isSinceLastReset(breaker, at);
  if (!isSinceReset(crash)) return false;
  const trial = machines[crash.name ?? '']?.boot?.trial;
  const { stage } = judgeBoot({ ...crash, trial }, machines, crash.at);
  const hosts = listPasses(machines).filter(
    (pass) => pass.at <= crash.at && runsAccused(pass, updateBreaker(crash)),
  );
  const isProven =
    stage === 'proven' || (stage === 'tried' && countHostDays(hosts, crash.at) >= PROVING_HOST_DAYS);
  const accusesUpdate = (other: MachineCrash | MachineSilence): boolean =>
    hasUpdate(other) && isSameUpdate(other, crash) && !other.isShared && isSinceReset(other);
  if (crash.isUncertain)
    return (
      !isProven && listCrashes(machines).some((other) => other.name !== crash.name && accusesUpdate(other))
    );
  const byChance = isOnTrial(stage) ? 0 : Math.floor(hosts.length / HOSTS_FOR_A_FURTHER_CRASH);
  if (!isProven && byChance === 0) return true;
  const certain = listCrashes(machines).filter(({ isUncertain }) => !isUncertain);
  const crashesWithinADay = [...certain, ...silences].filter(
    (other) => accusesUpdate(other) && Math.abs(other.at - crash.at) < DAY_MS,
  );
  return crashesWithinADay.length >= (isProven ? 2 : 1) + byChance;
}

/** Adds up the days for which each of these hosts has had guests by the time `at`. */
function countHostDays(hosts: readonly Pass[], at: EpochMs): number {
  const periods = hosts.flatMap((host) => listGuestPeriods(host, Math.min(host.until ?? at, at)));
  return sum(periods.map(({ from, until }) => until - from)) / DAY_MS;
}
