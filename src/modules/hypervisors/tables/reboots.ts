/** Record of the latest reboot of each hypervisor, read by later campaigns. */

import { SCHEDULED_RUN, topRunOf } from '../../../common/run-names.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { OutcomeCode, Reason } from '../names/reason.ts';
import { findNewSystem, type Update } from '../names/update.ts';
import { type StartedVerdict, Verdict } from '../names/verdict.ts';
import type { RebootNeed } from './reboot-need.ts';

/** Records, by hypervisor. */
export const REBOOTS = defineConvertedTable<RebootRecord>('reboots', {
  isReadOften: true,
  storedAs: { failedDrain: 'givenBack', hasFailedBeforeUpdate: 'isKernelUntried' },
  instants: { at: true, requestedAt: true, outSince: true, failedDrain: { at: true, firstAt: true } },
});

export type RebootRecord = {
  /** When the reboot ended. */
  readonly at: EpochMs;
  /** Absent if the host was never told to reboot, or if the time is unknown. */
  readonly requestedAt?: EpochMs | undefined;
  /** When the failure began that this outcome has ended. */
  readonly outSince?: EpochMs | undefined;
  readonly verdict: StartedVerdict;
  readonly why: string;
  /** The facts behind `why`. Absent if it returned to service without a reboot, or if only `why` is known. */
  readonly reason?: Reason<OutcomeCode>;
  /** What its failed checks have found, if that is known. */
  readonly findings?: CheckFindings | undefined;
  /** The kernel that was expected to boot. */
  readonly kernel: string;
  readonly brings?: Update['brings'];
  /** For a failure. Read it with `whatHostDid`. */
  readonly hostDid?: HostDid | undefined;
  /** The run has failed before it installed a kernel or requested the reboot. */
  readonly hasFailedBeforeUpdate?: true;
  /** Stands for `booted-other-kernel` in a record without `hostDid`. */
  readonly hasBootedOtherKernel?: true | undefined;
  /** Servers were shut down for the reboot that has failed. */
  readonly hasStoppedServers?: true | undefined;
  /** The run has sent an alarm, and tells operators how that ends. A campaign that waits for the host takes this over. */
  readonly owesAllClear?: true | undefined;
  /** False if a person has asked for this one reboot. Absent if that is unknown. */
  readonly isUnattended?: boolean;
  /** It could not be reached over SSH when the time for its boot was over. */
  readonly wasAway?: true | undefined;
  /** The run that has failed was cancelled, and cannot be resumed. */
  readonly isCancelled?: true | undefined;
  /** The step that has failed only because something did not answer. */
  readonly unansweredStep?: string;
  /** Each time in a row that it has, the latest last, if they were counted. */
  readonly unanswered?: readonly Unanswered[] | undefined;
  /** The daemon repeats that step once everything answers. Otherwise a person has to act. */
  readonly awaitsSecondLook?: true;
  /** The first step that has failed to start a stopped server. The daemon tries again from there. */
  readonly failedStart?: string;
  readonly run: string;
  /** Durations of past successful reboots, the latest last. */
  readonly took: readonly RebootDurations[];
  /** Its latest failed drain since its last successful reboot. Cancelled runs do not count. */
  readonly failedDrain?: FailedDrain;
};

/** What a failed host did. These values are stored, so never change them. */
export type HostDid =
  /** Its packages, a mitigation or a command of the site could not be installed, so it was never told to reboot. */
  | 'failed-installation'
  /** It has refused or ignored the request to reboot. */
  | 'stayed-up'
  /** The command that was to reinstall it has ended, and may have erased another machine instead. */
  | 'never-went-down'
  /** Nobody has seen the end of the command that reinstalls it, or its run was killed or lost. */
  | 'interrupted'
  /** It has its new system, and a claim or a stop has held its second reboot. */
  | 'awaits-reboot'
  | 'booted-other-kernel'
  | 'booted-update'
  /** It has stopped answering, during its installation or after the request to reboot. */
  | 'vanished';

/** Whether only `orphan return` can check and enable the host, because its reinstallation cannot be resumed. */
export function isErasureCancelled(record: RebootRecord | undefined): boolean {
  return record?.isCancelled === true && isLeftErased(record) === true;
}

/** Whether a failed host was being reinstalled, so that its next boot may erase it again. */
export function isLeftErased(record: RebootRecord): true | undefined {
  return (
    (record.verdict === Verdict.failed &&
      !record.hasFailedBeforeUpdate &&
      findNewSystem(record) !== undefined) ||
    undefined
  );
}

type Conduct = Pick<RebootRecord, 'hostDid' | 'hasBootedOtherKernel'>;

/** Undefined if it has failed at something else, such as its drain, or if that is unknown. */
export function whatHostDid({ hostDid, hasBootedOtherKernel }: Conduct): HostDid | undefined {
  return hasBootedOtherKernel ? 'booted-other-kernel' : hostDid;
}

/** Whether the failed host is known not to have booted its update when told to, which is therefore not to blame. */
export function hasMissedUpdate(failure: Conduct): boolean {
  const did = whatHostDid(failure);
  return did === 'stayed-up' || did === 'booted-other-kernel';
}

/** One failure of a step for lack of an answer. */
export type Unanswered = {
  readonly at: EpochMs;
  /** OpenStack or other hypervisors did not answer either, so it does not count against the host. */
  readonly wasSiteAway: boolean;
};

/** What the failed checks of a host have found. */
export type CheckFindings = {
  /** What they have seen, in words. */
  readonly faults: string;
  /** The names of the differences, if accepting them would make all checks pass. */
  readonly acceptable?: readonly string[] | undefined;
  /** The host has booted a version that is stopped, which no waiting can cure. */
  readonly isVersionStopped?: true | undefined;
};

/** A return to service without a reboot. */
export type FailedDrain = {
  readonly at: EpochMs;
  readonly why: string;
  /** When its first drain since it booted has failed. Absent if this is the first. */
  readonly firstAt?: EpochMs;
  /** Boot id of the host at that time. */
  readonly bootId: string;
};

/** The durations of one reboot. */
export type RebootDurations = {
  readonly drainSeconds: number;
  /** How long the drain was expected to take, from the sizes of the servers. */
  readonly plannedSeconds: number;
  /** The time from the end of the drain until every check had passed, including the update. */
  readonly bootSeconds: number;
};

export type RebootRecords = Readonly<Record<string, RebootRecord>>;

/** If a host boots later than this after our reboot, somebody may be working on it. */
export const SLOWEST_BOOT_MS = 2 * HOUR_MS;

/**
 * Whether operators can leave the failure to the daemon for now. A host that stays away needs a person, and whoever has
 * started a run by hand may not want to wait. Each outage of the site gives the host its time anew.
 */
export function isLeftToDaemon(
  {
    awaitsSecondLook,
    unanswered,
    at,
    run,
  }: Pick<RebootRecord, 'awaitsSecondLook' | 'unanswered' | 'at' | 'run'>,
  now: EpochMs,
): boolean {
  const since = unanswered?.findLast(({ wasSiteAway }) => wasSiteAway)?.at ?? at;
  return awaitsSecondLook === true && now < since + SLOWEST_BOOT_MS && SCHEDULED_RUN.test(topRunOf(run));
}

/** Number of past durations kept per hypervisor. */
const KEPT_DURATIONS = 10;

type FinishedReboot = Omit<RebootRecord, 'took' | 'failedDrain'> & {
  readonly took?: RebootDurations;
  /** The boot id of the host if its drain has failed, unless that was because its run was cancelled. */
  readonly drainFailedInBoot?: string;
};

/** Returns the record after this outcome. A resumed run replaces its earlier outcome. */
export function nextRebootRecord(before: RebootRecord | undefined, ended: FinishedReboot): RebootRecord {
  const { took, drainFailedInBoot: _, ...outcome } = ended;
  const earlierDurations = before?.took ?? [];
  return {
    ...outcome,
    took: took === undefined ? earlierDurations : [...earlierDurations, took].slice(-KEPT_DURATIONS),
    failedDrain: updateFailedDrain(before?.failedDrain, ended),
  };
}

function updateFailedDrain(
  earlier: FailedDrain | undefined,
  { at, why, verdict, drainFailedInBoot: bootId }: FinishedReboot,
): FailedDrain | undefined {
  if (verdict === Verdict.rebooted) return undefined;
  if (bootId === undefined) return earlier;
  const firstAt = earlier?.bootId === bootId ? (earlier.firstAt ?? earlier.at) : undefined;
  return { at, why, bootId, firstAt };
}

/** Returns its latest failed drain, unless the host has booted since. */
export function failedDrainSinceBoot(
  record: RebootRecord | undefined,
  need: RebootNeed | undefined,
): FailedDrain | undefined {
  if (need === undefined || need.need === 'unclear') return undefined;
  const failedDrain = record?.failedDrain;
  return failedDrain?.bootId === need.bootId ? failedDrain : undefined;
}

/** A second try in the same night is not a repetition. */
const SAME_NIGHT_MS = 12 * HOUR_MS;

export function hasFailedOnSeveralNights({ at, firstAt = at }: FailedDrain): boolean {
  return at - firstAt > SAME_NIGHT_MS;
}
