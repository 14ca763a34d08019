/** Reboots an empty hypervisor exactly once. */

import { CallError, codeOf, messageOf, PermanentError } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Verdict } from '../../../../core/engine/job.ts';
import { poll } from '../../../../core/steps/pause.ts';
import { containHarm } from '../../drain/harm/steps/contain-harm.ts';
import { whyHarmStopsRun } from '../../drain/harm/steps/find-harm.ts';
import { endWatch } from '../../drain/harm/steps/watch-machine.ts';
import type { AssignedSettings } from '../../drain/steps/migration-target.ts';
import { codeOfEarlierObstacle } from '../../names/earlier-releases.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, type Reason, type StoredReason, storeReason } from '../../names/reason.ts';
import { rebootKey } from '../../names/reboot-key.ts';
import type { RebootSettings } from '../../options/reboot-options.ts';
import { COUNT_GUESTS } from '../../probe/host-guests.ts';
import { askBoot } from '../../probe/steps/ask-host.ts';
import type { ExpectedHost } from '../boot-checks/post-reboot-checks.ts';
import { handBackExpected } from '../boot-checks/steps/verify-host.ts';
import { unreadableRecords, whyNotEmpty } from './confirm-empty.ts';

/** The boot that a reboot is to end, and how long this host may take to come back. */
export interface CurrentBoot {
  readonly bootId: string;
  readonly backWithinMinutes: number;
}

interface RebootTerms extends CurrentBoot {
  readonly expected?: ExpectedHost;
  /** Servers were shut down for this reboot. */
  readonly hasStoppedServers?: boolean;
}

/** `asked` says whether the host has received the request to reboot. */
export type RebootRequestResult = { readonly asked: true } | ({ readonly asked: false } & StoredReason);

/**
 * Reboots only out of the expected boot, because a delayed request must not reboot a host twice. And only while no
 * guest runs: an owner may have started a stopped server since the hypervisor was checked. `$1` is the expected boot
 * id, and `$2` is the site's reboot command.
 */
const GUARDED_REBOOT_SCRIPT = `
[ "$(cat /proc/sys/kernel/random/boot_id)" = "$1" ] || exit 75
[ "$(${COUNT_GUESTS})" = 0 ] || exit 76
exec sh -c "$2"`;
/** The exit codes with which the script refuses to reboot. */
const OTHER_BOOT = 75;
const GUEST_RUNS = 76;
/** Exit codes from here on mean a signal: the shell was killed because the host went down. */
const KILLED = 128;
const REQUEST_MS = 60_000;

/** Command line that reboots a host only if it is in the boot `bootId` and no guest runs on it. */
export function rebootRequest(bootId: string, reboot: string): readonly string[] {
  return ['sh', '-c', GUARDED_REBOOT_SCRIPT, 'reboot', bootId, reboot];
}

/**
 * Verifies that nothing runs on the hypervisor, then requests the reboot. With `asked: false` the host was not
 * touched, and `why` says what was found. Resolves once the request has certainly arrived, not when the host is
 * back. Throws a permanent error if the host refuses, or if its records cannot be read. `whyNotReady` checks the
 * other preconditions first.
 */
export async function rebootEmptyHost(
  ctx: Context<RebootSettings>,
  name: string,
  { bootId, backWithinMinutes, expected, hasStoppedServers }: RebootTerms,
  whyNotReady: (scope: StepScope) => Promise<string | undefined> = async () => undefined,
): Promise<RebootRequestResult> {
  // Undefined when a person has confirmed that the step took effect.
  const rebooted = await ctx.step<RebootRequestResult | undefined>(
    rebootKey(name),
    {
      label: `Reboot ${name}`,
      phase: 'reboot',
      effect: 'once',
      // Only an empty hypervisor is rebooted.
      isSafeAfterDataLoss: true,
      disruptive: true,
      failsIfFrozen: hasStoppedServers,
      inputs: { bootId },
      timeoutMs: 15 * 60_000,
      verifyTimeoutMs: (backWithinMinutes + 5) * 60_000,
      verify: (scope) => didReboot(ctx, { name, bootId, backWithinMinutes, hasStoppedServers }, scope),
    },
    async (scope) => {
      const obstacle =
        asReason('not-ready', await whyNotReady(scope)) ??
        (await whyHarmForbids(ctx, scope)) ??
        (await whyNotEmpty(ctx, name, scope));
      if (obstacle === undefined) {
        // If this run is lost during the reboot, `nightshift orphan return` reads from a file what it has to verify.
        if (expected !== undefined) await handBackExpected(ctx, name, expected);
        scope.log.info('Rebooting.');
        const request = await requestReboot(ctx, { name, bootId }, scope);
        if (request.asked) await endWatch(scope, name);
        return request;
      }
      const { why, code } = storeReason(obstacle);
      // A resumed run repeats a failed step, but not a skipped one.
      if (code === 'records-unreadable') throw new PermanentError(why, { code });
      scope.skipped(joinClauses('not rebooted', why));
      return { asked: false, why, code };
    },
  );
  if (rebooted?.asked === false && rebooted.code === 'server-lost') await containHarm(ctx, rebootKey(name));
  return rebooted ?? { asked: true };
}

/** Another machine may have crashed, or have lost a server, during the drain or the installation. */
async function whyHarmForbids(
  ctx: Context<RebootSettings>,
  scope: StepScope,
): Promise<Reason<ObstacleCode> | undefined> {
  try {
    return asReason('server-lost', await whyHarmStopsRun(ctx, scope, ctx.options, 'quick'));
  } catch (error) {
    scope.signal.throwIfAborted();
    return unreadableRecords(error);
  }
}

/** Whether `rebootEmptyHost` failed before it touched the host. */
export function wasUnreadable(error: Error): boolean {
  return (codeOf(error) || codeOfEarlierObstacle(error.message)) === 'records-unreadable';
}

/** Requests the reboot out of the boot `bootId`, so repeating it is harmless. Does not verify anything first. */
export async function requestReboot(
  ctx: Context<Pick<RebootSettings, 'reboot'>>,
  { name, bootId }: { name: string; bootId: string },
  scope: Pick<StepScope, 'signal' | 'attempt' | 'resumed' | 'skipped'>,
): Promise<RebootRequestResult> {
  const argv = rebootRequest(bootId, ctx.options.reboot);
  try {
    const { exit, stderr } = await ctx.host(name).run(argv, { timeoutMs: REQUEST_MS, signal: scope.signal });
    if (exit === GUEST_RUNS)
      return { asked: false, why: 'a server was started on the hypervisor just before the reboot' };
    if (exit === OTHER_BOOT) {
      const why = 'the host has rebooted since it was checked (its boot ID has changed)';
      const isFirstRequest = scope.attempt === 1 && !scope.resumed;
      if (isFirstRequest) return { asked: false, why };
      // Our own earlier request or a person has rebooted the host, so the run continues with the verification.
      scope.skipped(why);
      return { asked: true };
    }
    if (exit === 0 || exit >= KILLED) return { asked: true };
    throw new PermanentError(
      `the reboot command failed on ${name} (exit ${exit}): ${stderr.trim() || 'no error message'}`,
    );
  } catch (error) {
    if (!(error instanceof CallError)) throw error;
    // Most reboots begin with the connection breaking after the request.
    return error.sent ? { asked: true } : { asked: false, why: messageOf(error) };
  }
}

/** Never returns "no": a host that still answers from its old boot may be about to go down. */
async function didReboot(
  ctx: Context<RebootSettings & AssignedSettings>,
  { name, bootId, backWithinMinutes, hasStoppedServers }: RebootTerms & { name: string },
  { signal, timers }: Pick<StepScope, 'signal' | 'timers'>,
): Promise<Verdict<RebootRequestResult>> {
  const { stopWithinSeconds, pollMs } = ctx.options;
  const shutdownTimeout = timers.after(stopWithinSeconds * 1000);
  let lastObservation = '';
  const result = await poll(
    async () => {
      const boot = await askBoot(ctx, name, signal);
      if ('away' in boot) {
        lastObservation = `${name} is not responding: ${boot.away}`;
        return undefined;
      }
      if (boot.bootId !== bootId) return 'rebooted';
      lastObservation = `${name} is still responding with its old boot ID ${bootId}`;
      return shutdownTimeout.aborted ? 'never went down' : undefined;
    },
    { everyMs: pollMs, withinMs: backWithinMinutes * 60_000, signal, timers },
  );
  if (result === 'rebooted') return { happened: 'yes', value: { asked: true } };
  // Servers would stay off for as long as the run waited for a person. After a failure, they are started again.
  if (result === 'never went down' && hasStoppedServers) return { happened: 'failed', why: lastObservation };
  const campaignOutlook = ctx.options.assigned
    ? 'will continue with other hypervisors unless you stop it'
    : 'will not start another hypervisor until you decide';
  // True whether or not the request took effect.
  const situation = `the hypervisor is empty and disabled (by nightshift), and the campaign ${campaignOutlook}`;
  const why = joinClauses('it is unknown whether the host has rebooted', lastObservation);
  ctx.note({ subject: `hypervisor ${name}`, verdict: NEEDS_ATTENTION, code: 'failed', why });
  return { happened: 'unclear', evidence: joinClauses(lastObservation, situation) };
}
