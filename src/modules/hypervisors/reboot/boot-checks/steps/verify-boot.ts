/** Waits for a hypervisor or a controller to come back from its reboot, and repeats its checks until they pass. */

import { PermanentError } from '../../../../../common/errors.ts';
import { asSentence, joinClauses } from '../../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import { CLOUD_UNAVAILABLE } from '../../../../openstack/fleet/no-cloud.ts';
import { isOutageGoingOn } from '../../../harm/crashed-machines/crashes.ts';
import type { HostCheck } from '../../../machine/probes/check.ts';
import type { HostBoot } from '../../../machine/probes/host-boot.ts';
import { acceptAction } from '../../../machine/probes/steps/accepted-differences.ts';
import { askBoot } from '../../../machine/probes/steps/ask-host.ts';
import { reviewLostArguments } from '../../../machine/probes/steps/lost-arguments.ts';
import { CHECKS_FAILED } from '../../../names/reason.ts';
import { checksKey } from '../../../names/step-keys.ts';
import { type CheckFindings, SLOWEST_BOOT_MS } from '../../../tables/reboots.ts';
import { recordHostBoot } from '../../../tables/steps/record-boot.ts';
import { WATCHED_MACHINES } from '../../../tables/watched-machines.ts';
import type { VerificationDetails } from '../../reboot-story.ts';
import {
  type BootReply,
  describeFailedChecks,
  type ExpectedBoot,
  hasRebooted,
  summarizeFailedChecks,
  whyWontRecover,
} from '../post-reboot-checks.ts';
import { FailingChecks } from './report-failing-checks.ts';

/** `stopWithinSeconds` is absent if the caller has already seen the machine go down. */
type Ctx = Context<{ readonly pollMs: number; readonly stopWithinSeconds?: number }>;

export interface Inspection {
  readonly checks: readonly HostCheck[];
  /** The error of the cloud, if nothing else keeps the machine from passing. */
  readonly outage?: string | undefined;
}

export interface Verification {
  readonly name: string;
  readonly expected: ExpectedBoot;
  readonly backWithinMinutes: number;
  /** Its silence is put down to an outage that the daemon sees on other machines, for as long as a boot may take. */
  readonly sitsOutOutage?: boolean;
  readonly key?: string | undefined;
  /** Default: whether an old boot must have ended. A maintenance has its own advice on differences. */
  readonly wasRebooted?: boolean;
  /** `why` will not know of a failure, so the error itself says how to accept a difference. */
  readonly isUnrecorded?: boolean | undefined;
  /** Returns the function that runs all checks once. It may remember its earlier calls in this attempt. */
  readonly inspector: (scope: StepScope) => (boot: BootReply) => Promise<Inspection>;
  readonly onPassed: (scope: StepScope, boot: HostBoot) => Promise<void> | void;
}

/** While only the cloud does not answer, the time for the checks is extended by this much, up to twelve times. */
const EXTENSION_MS = 5 * MINUTE_MS;
const MOST_EXTENSIONS = 12;
/** A healthy host fails some checks for so long after its boot, until its services have started and reported. */
const START_OF_SERVICES_MS = MINUTE_MS;
/** These checks fail while a healthy host lacks the message bus. */
const HEARTBEAT_CHECKS = new Set(['heartbeat', 'service up', 'network agents']);

/** Shown when the host still answers from its old boot long after the reboot request. */
const NEVER_WENT_DOWN =
  'the host is responding but has not rebooted; a program such as molly-guard may have blocked the request, or the host needs longer than stopWithinSeconds to shut down';

/** Returns the checks once all have passed. Throws a permanent error with the failed ones once waiting cannot help. */
export function verifyBoot(ctx: Ctx, verification: Verification): Promise<readonly HostCheck[]> {
  const { name, expected, backWithinMinutes, key = checksKey(name), onPassed } = verification;
  const label = `Wait for ${name} and run its checks`;
  const timeoutMs = backWithinMinutes * MINUTE_MS + SLOWEST_BOOT_MS + (MOST_EXTENSIONS + 1) * EXTENSION_MS;
  return ctx.step(key, { effect: 'read', timeoutMs, label, phase: 'checks' }, async (scope) => {
    const failing = new FailingChecks(ctx, scope, name);
    const progress = await followBoot(ctx, verification, scope, failing);
    await failing.end(progress.passedIn !== undefined);
    const { last, answeredAt, whyHopeless, passedIn } = progress;
    const hasStayedUp = whyHopeless === NEVER_WENT_DOWN;
    const checks: readonly HostCheck[] = hasStayedUp
      ? [{ name: 'new boot', ok: false, saw: whyHopeless }]
      : (last?.checks ?? []);
    // After an early end, the other checks have not failed: they had no time to pass.
    const conclusiveChecks =
      whyHopeless === undefined ? checks : checks.filter(({ ok, saw }) => ok || saw === whyHopeless);
    const findings = listFindings(verification, progress);
    scope.describe({ answeredAt, checks: conclusiveChecks, findings } satisfies VerificationDetails);
    const advice = howToAccept(name, findings);
    if (advice !== undefined) scope.log.info(asSentence(advice));
    if (passedIn === undefined) throw toFailure(verification, progress, findings);
    await recordHostBoot(scope, name, passedIn, { isUp: true });
    await onPassed(scope, passedIn);
    const newlyLost = checks.flatMap(({ lostArguments = [] }) => lostArguments);
    await reviewLostArguments(ctx, scope, name, newlyLost);
    const kernel = expected.next === undefined ? '' : `Running kernel ${expected.next}. `;
    scope.log.info(`${kernel}The checks of the host passed.`);
    return checks;
  });
}

/** What has been seen of a host since the wait for it began. */
interface BootProgress {
  /** The host's latest answer, which may be from its old boot or say that it is not responding. */
  boot?: BootReply;
  last?: Inspection & { readonly boot: BootReply };
  /** When the host first answered from a new boot. */
  answeredAt?: string;
  /** The ids of its new boots. */
  readonly boots: Set<string>;
  /** The boot in which it has passed its checks. */
  passedIn?: HostBoot | undefined;
  /** When the cloud or the network last kept the host from passing its checks. */
  outageAt?: EpochMs;
  /** Why waiting any longer cannot help. */
  whyHopeless?: string | undefined;
}

/** Observes the host until it passes its checks, cannot pass them any more, or has used up its time. */
async function followBoot(
  ctx: Ctx,
  { name, expected, backWithinMinutes, sitsOutOutage, inspector }: Verification,
  scope: StepScope,
  failing: FailingChecks,
): Promise<BootProgress> {
  const { signal, timers } = scope;
  const { pollMs, stopWithinSeconds = backWithinMinutes * 60 } = ctx.options;
  const inspect = inspector(scope);
  const shutdownTimeout = timers.after(stopWithinSeconds * 1000);
  const progress: BootProgress = { boots: new Set() };

  const inspectNewBoot = async (boot: HostBoot): Promise<void> => {
    progress.answeredAt ??= scope.now().toISOString();
    progress.boots.add(boot.bootId);
    const inspection = { ...(await inspect(boot)), boot };
    progress.last = inspection;
    progress.passedIn = inspection.checks.every(({ ok }) => ok) ? boot : undefined;
    progress.whyHopeless = whyWontRecover(expected, inspection);
    const now = scope.now().getTime();
    if (inspection.outage !== undefined) progress.outageAt = now;
    const isStarting = now - Date.parse(progress.answeredAt) < START_OF_SERVICES_MS;
    if (!isStarting) failing.report(inspection.checks.filter(({ ok }) => !ok));
  };
  const isDecided = async (): Promise<boolean> => {
    const boot = await askBoot(ctx, name, signal);
    progress.boot = boot;
    if ('away' in boot) return false;
    if (hasRebooted(expected, boot)) await inspectNewBoot(boot);
    else if (shutdownTimeout.aborted) progress.whyHopeless = NEVER_WENT_DOWN;
    const isSettled = progress.last?.checks.every(({ ok, isFinal }) => ok || isFinal) ?? false;
    return isSettled || progress.whyHopeless !== undefined;
  };
  const polling = { everyMs: pollMs, withinMs: backWithinMinutes * MINUTE_MS, signal, timers };
  if (await pollUntil(isDecided, polling)) return progress;

  const extensionMs = Math.min(polling.withinMs, EXTENSION_MS);
  const isCutOff = async (): Promise<boolean> => {
    if (!sitsOutOutage || progress.boot === undefined || !('away' in progress.boot)) return false;
    const machines = await scope.table(WATCHED_MACHINES).all();
    return isOutageGoingOn([...machines.values()], scope.now().getTime() - SLOWEST_BOOT_MS);
  };
  for (
    let waitedMs = polling.withinMs;
    waitedMs < SLOWEST_BOOT_MS && (await isCutOff());
    waitedMs += extensionMs
  ) {
    if (await pollUntil(isDecided, { ...polling, withinMs: extensionMs })) return progress;
    progress.outageAt = scope.now().getTime();
  }

  // Once the cloud is back, it still takes a while to see the heartbeats.
  const isOutageRecent = () =>
    progress.outageAt !== undefined && scope.now().getTime() - progress.outageAt < extensionMs;
  for (let count = 0; count < MOST_EXTENSIONS && isOutageRecent(); count += 1)
    if (await pollUntil(isDecided, { ...polling, withinMs: extensionMs })) return progress;

  // Checks that have lost their connection halfway have seen nothing wrong with the host.
  if (progress.boot !== undefined && hasRebooted(expected, progress.boot)) {
    const lastAnswer = await askBoot(ctx, name, signal);
    if ('away' in lastAnswer) progress.boot = lastAnswer;
  }

  // The error about a host that has not come back also says what the cloud knows.
  const { boot } = progress;
  if (boot !== undefined && !hasRebooted(expected, boot)) progress.last = { ...(await inspect(boot)), boot };
  return progress;
}

/** Undefined if no check has failed by itself, because the wait has ended early or the cloud has not answered. */
function listFindings(
  { expected, wasRebooted = expected.bootId !== undefined }: Verification,
  { last, boots, whyHopeless }: BootProgress,
): CheckFindings | undefined {
  const failed = last?.checks.filter(({ ok }) => !ok) ?? [];
  if (failed.length === 0 || whyHopeless !== undefined || last?.outage !== undefined) return undefined;
  const remarks = boots.size > 1 ? [`the host has booted ${boots.size} times during the checks`] : [];
  return summarizeFailedChecks(failed, { wasRebooted, remarks });
}

function toFailure(
  { name, expected, isUnrecorded }: Verification,
  { last, whyHopeless }: BootProgress,
  findings: CheckFindings | undefined,
): Error {
  if (last?.outage !== undefined) {
    const unverified = `${name} is responding, but OpenStack did not answer during its checks`;
    return new PermanentError(joinClauses(unverified, last.outage), { code: CLOUD_UNAVAILABLE });
  }
  const failed = last?.checks.filter(({ ok }) => !ok) ?? [];
  const why = whyHopeless ?? joinClauses(findings?.faults, isUnrecorded ? howToAccept(name, findings) : '');
  const lacksOnlyBus = failed.length > 0 && failed.every((check) => HEARTBEAT_CHECKS.has(check.name));
  // An installer that has run again has brought back the kernel of its image.
  const cause = whyHopeless && failed.find((check) => check.name === 'system')?.saw;
  return new PermanentError(joinClauses(describeFailedChecks(name, expected, last, why), cause), {
    code: CHECKS_FAILED,
    isUnanswered: lacksOnlyBus || (last !== undefined && 'away' in last.boot),
  });
}

function howToAccept(name: string, findings: CheckFindings | undefined): string | undefined {
  if (findings?.acceptable === undefined) return undefined;
  const { label, command } = acceptAction(name, findings.acceptable);
  return `${label}, run \`${command}\` and resume the run`;
}
