/**
 * Decides whether the daemon may resume a failed reboot by itself. The run then repeats the step that got no answer, and
 * goes on with its checks and its cleanup. The engine lets it start no drain, installation or reboot.
 */
import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { StepScope } from '../../../core/context.ts';
import { StepFailed } from '../../../core/engine/errors.ts';
import type { JournalEntry } from '../../../core/engine/execution/journal.ts';
import { CLOUD_UNAVAILABLE, CREDENTIAL_REFUSED } from '../../openstack/fleet/no-cloud.ts';
import { ONLY_SERVERS } from '../names/reason.ts';
import { checksKey, rebootKey, startKey } from '../names/step-keys.ts';
import { type RebootRecord, SLOWEST_BOOT_MS } from '../tables/reboots.ts';

type Failure = Pick<RebootRecord, 'unansweredStep' | 'reason'>;

/** `fault-ended`: everything answers again. `enabled`: it does, and the hypervisor is enabled. */
export type Occasion = 'fault-ended' | 'enabled';

/** After this time, the host has probably had further updates, and would fail the checks for that reason alone. */
const LATEST_REPAIR_MS = 7 * DAY_MS;
const PASSING_CODES = new Set([CLOUD_UNAVAILABLE, CREDENTIAL_REFUSED, ONLY_SERVERS]);

/** The step of this error, if its failure says nothing against the host. */
export function findUnansweredStep(error: unknown): string | undefined {
  if (!(error instanceof StepFailed)) return undefined;
  return error.isUnanswered || PASSING_CODES.has(error.code ?? '') ? error.step : undefined;
}

/** A run that fails twice at the same step is left to a person, and so is one that a person has resumed. */
export function deservesSecondLook(
  { unansweredStep, reason }: Failure,
  previous: Failure | undefined,
  { resumed }: Pick<StepScope, 'resumed'>,
): boolean {
  if (unansweredStep === undefined || resumed) return false;
  return unansweredStep !== previous?.unansweredStep || reason?.code === ONLY_SERVERS;
}

interface FailedRun {
  readonly hypervisor: string;
  readonly failedStep: string | undefined;
  /** How often it has been resumed. This and `serversOff` matter only for an outage of an earlier release. */
  readonly resumes?: number | undefined;
  /** The ids of the servers that it has shut down, and that are still off. */
  readonly serversOff?: readonly string[];
}

/** The step at which the run is resumed on each occasion. */
export function listOccasions(
  record: Failure & Pick<RebootRecord, 'at' | 'awaitsSecondLook'>,
  run: FailedRun,
  now: EpochMs,
): Record<Occasion, string | undefined> {
  const { unansweredStep, awaitsSecondLook, at } = record;
  const { hypervisor, failedStep } = run;
  const step = isOutageOfEarlierRelease(record) ? failedStep : unansweredStep;
  const checks = failedStep === checksKey(hypervisor) ? failedStep : undefined;
  return {
    'fault-ended':
      awaitsSecondLook || (isOutageOfEarlierRelease(record) && areServersWaiting(run)) ? step : undefined,
    enabled: now - at < LATEST_REPAIR_MS ? (step ?? checks) : undefined,
  };
}

export function isOutageOfEarlierRelease({ unansweredStep, reason }: Failure): boolean {
  return unansweredStep === undefined && reason?.code === CLOUD_UNAVAILABLE;
}

/** Earlier releases have left every other outage to a person, who may be working on the host. */
function areServersWaiting({ hypervisor, failedStep, resumes, serversOff = [] }: FailedRun): boolean {
  return (
    resumes === 0 &&
    serversOff.some(
      (id) => failedStep === checksKey(hypervisor) || failedStep === startKey({ id, hypervisor }),
    )
  );
}

/**
 * Whether the present boot can be the one that our reboot has caused, and that has passed its checks if any has. A run that
 * has not rebooted its host compares the boot IDs itself.
 */
export function isOurBoot(
  hypervisor: string,
  bootedAt: EpochMs | undefined,
  journal: readonly Pick<JournalEntry, 'key' | 'state' | 'startedAt' | 'endedAt'>[],
): boolean {
  const reboot = journal.find(({ key }) => key === rebootKey(hypervisor));
  if (reboot?.state !== 'done' && reboot?.state !== 'unknown') return true;
  const checks = journal.find(({ key, state }) => key === checksKey(hypervisor) && state === 'done');
  const latest = checks?.endedAt
    ? Date.parse(checks.endedAt)
    : Date.parse(reboot.startedAt) + SLOWEST_BOOT_MS;
  return bootedAt !== undefined && bootedAt <= latest;
}
