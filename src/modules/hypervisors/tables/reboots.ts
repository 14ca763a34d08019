/** Record of the latest reboot of each hypervisor, read by later campaigns. */

import { HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineConvertedTable } from '../../../core/engine/table-name.ts';
import type { OutcomeCode, Reason } from '../names/reason.ts';
import { type StartedVerdict, Verdict } from '../names/verdict.ts';
import type { RebootNeed } from './reboot-need.ts';

/** Records, by hypervisor. */
export const REBOOTS = defineConvertedTable<RebootRecord>('reboots', {
  instants: { at: true, givenBack: { at: true, firstAt: true } },
});

export type RebootRecord = {
  /** When the reboot ended. */
  readonly at: EpochMs;
  readonly verdict: StartedVerdict;
  readonly why: string;
  /** The facts behind `why`. Absent if it was given back, and in records of earlier releases. */
  readonly reason?: Reason<OutcomeCode>;
  /** The kernel that was expected to boot. */
  readonly kernel: string;
  readonly run: string;
  /** Number of its servers in ERROR before anything was done. Only daemons of earlier releases read it. */
  readonly errors: number;
  /** Durations of past successful reboots, the latest last. */
  readonly took: readonly RebootDurations[];
  /** The latest time it was given back since its last successful reboot. Cancelled runs do not count. */
  readonly givenBack?: FailedDrain;
};

/** A return to service without a reboot. */
export type FailedDrain = {
  readonly at: EpochMs;
  readonly why: string;
  /** When it was first given back since it booted. Absent in records of earlier releases. */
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

/** Number of past durations kept per hypervisor. */
const KEPT_DURATIONS = 10;

type FinishedReboot = Omit<RebootRecord, 'took' | 'givenBack'> & {
  readonly took?: RebootDurations;
  /** Boot id when it was given back, unless that was because its run was cancelled. */
  readonly drainFailedInBoot?: string;
};

/** Returns the record after this outcome. A resumed run replaces its earlier outcome. */
export function nextRebootRecord(before: RebootRecord | undefined, ended: FinishedReboot): RebootRecord {
  const { took, drainFailedInBoot: _, ...outcome } = ended;
  const earlierDurations = before?.took ?? [];
  return {
    ...outcome,
    took: took === undefined ? earlierDurations : [...earlierDurations, took].slice(-KEPT_DURATIONS),
    givenBack: updateFailedDrain(before?.givenBack, ended),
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

/** Returns the last return to service without a reboot, unless the host has booted since. */
export function failedDrainSinceBoot(
  record: RebootRecord | undefined,
  need: RebootNeed | undefined,
): FailedDrain | undefined {
  if (need === undefined || need.need === 'unclear') return undefined;
  const lastReturn = record?.givenBack;
  return lastReturn?.bootId === need.bootId ? lastReturn : undefined;
}

/** A second try in the same night is not a repetition. */
const SAME_NIGHT_MS = 12 * HOUR_MS;

export function hasFailedOnSeveralNights({ at, firstAt = at }: FailedDrain): boolean {
  return at - firstAt > SAME_NIGHT_MS;
}
