/**
 * Decides whether the daemon may resume a failed reboot by itself. The run then repeats the step that got no answer, and
 * goes on with its checks and its cleanup. The engine lets it start no drain, installation or reboot.
 */
import type { EpochMs } from '../../../common/time/instant.ts';
import type { StepScope } from '../../../core/context.ts';
import { StepFailed } from '../../../core/engine/errors.ts';
import type { JournalEntry } from '../../../core/engine/execution/journal.ts';
import { CLOUD_UNAVAILABLE, CREDENTIAL_REFUSED } from '../../openstack/fleet/no-cloud.ts';
import { ONLY_SERVERS } from '../names/reason.ts';
import { checksKey, rebootKey } from '../names/step-keys.ts';
import { type RebootRecord, SLOWEST_BOOT_MS, type Unanswered } from '../tables/reboots.ts';

type Failure = Pick<RebootRecord, 'unansweredStep' | 'unanswered' | 'reason' | 'failedStart'>;

/** Begins the key of the retry that follows a person's enabling. */
export const ENABLED = 'enabled since';

/** So many outages in a row, each just during a look, are more likely a fault that only seems to be one of the site. */
const MOST_OUTAGES = 5;

const PASSING_CODES = new Set([CLOUD_UNAVAILABLE, CREDENTIAL_REFUSED, ONLY_SERVERS]);

/** The step of this error, if its failure says nothing against the host. */
export function findUnansweredStep(error: unknown): string | undefined {
  if (!(error instanceof StepFailed)) return undefined;
  return error.isUnanswered || PASSING_CODES.has(error.code ?? '') ? error.step : undefined;
}

/** The failures in a row of `step`, which has just got no answer. `previous` is the run's failure before this one. */
export function addUnanswered(
  step: string,
  latest: Unanswered,
  previous: (Failure & Pick<RebootRecord, 'at'>) | undefined,
): Unanswered[] {
  if (previous?.unansweredStep !== step) return [latest];
  return [...(previous.unanswered ?? [{ at: previous.at, wasSiteAway: false }]), latest];
}

function countFailures({ unanswered = [] }: Failure): { readonly outages: number; readonly own: number } {
  const outages = unanswered.filter(({ wasSiteAway }) => wasSiteAway).length;
  return { outages, own: unanswered.length - outages };
}

/**
 * A host that fails twice at the same step is left to a person, and so is a run that a person has resumed. A failure during
 * an outage of the site is not the host's.
 */
export function deservesSecondLook(failure: Failure, { resumed }: Pick<StepScope, 'resumed'>): boolean {
  const { unansweredStep, reason, failedStart } = failure;
  if (unansweredStep === undefined || resumed) return false;
  // A start has further tries of its own.
  if (unansweredStep === failedStart) return true;
  const { own, outages } = countFailures(failure);
  return (own <= 1 && outages <= MOST_OUTAGES) || reason?.code === ONLY_SERVERS;
}

/** The key of the retry at `step`, which the engine grants once. The host has one look, and each outage earns another. */
export function nameSecondLook(step: string, failure: Failure = {}): string {
  const { own, outages } = countFailures(failure);
  const look = Math.min(own, 1) + Math.min(outages, MOST_OUTAGES);
  return look > 1 ? `fault-ended: ${step}, look ${look}` : `fault-ended: ${step}`;
}

/** The step at which the daemon resumes the run once everything answers. */
export function findStepToRepeat({
  awaitsSecondLook,
  unansweredStep,
}: Pick<RebootRecord, 'awaitsSecondLook' | 'unansweredStep'>): string | undefined {
  return awaitsSecondLook ? unansweredStep : undefined;
}

/** For a run that has been resumed. Undefined if that was the daemon's own idea. */
export function whatPersonHasTried({
  retriedFor,
}: Pick<StepScope, 'retriedFor'>): 'resume' | 'enabling' | undefined {
  if (retriedFor === undefined) return 'resume';
  return retriedFor.includes(ENABLED) ? 'enabling' : undefined;
}

/**
 * Whether the present boot can be the one that our reboot has caused, and that has passed its checks if any has. A run that
 * has not rebooted its host compares the boot IDs itself.
 */
export function isOurBoot(
  hypervisor: string,
  bootedAt: EpochMs | undefined,
  journal: readonly Pick<JournalEntry, 'key' | 'phase' | 'state' | 'startedAt' | 'endedAt'>[],
): boolean {
  const reboot = journal.find(({ key }) => key === rebootKey(hypervisor));
  const checks = journal.findLast(
    ({ key, phase, state }) => (key === checksKey(hypervisor) || phase === 'checks') && state === 'done',
  );
  const isRequested = reboot?.state === 'done' || reboot?.state === 'unknown';
  const slowest = isRequested ? Date.parse(reboot.startedAt) + SLOWEST_BOOT_MS : undefined;
  const latest = checks?.endedAt ? Date.parse(checks.endedAt) : slowest;
  if (latest === undefined) return true;
  return bootedAt !== undefined && bootedAt <= latest;
}
