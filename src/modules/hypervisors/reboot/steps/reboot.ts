/** The one step that reboots a machine, and the command that it sends. */

import { CallError, messageOf, PermanentError } from '../../../../common/errors.ts';
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { StepOptions } from '../../../../core/engine/job.ts';
import { endWatch } from '../../harm/crashed-machines/steps/watch-machine.ts';
import { containHarm } from '../../harm/steps/contain-harm.ts';
import { COUNT_GUESTS } from '../../machine/probes/host-guests.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, type Reason, type StoredReason, storeReason } from '../../names/reason.ts';
import { rebootKey } from '../../names/step-keys.ts';
import { type Mandate, whyGuardsRefuse } from '../../obstacles/steps/ask-guards.ts';

type Ctx = Context<{ readonly reboot: string }>;

/** A machine, and the boot that a reboot is to end. */
export interface RunningBoot {
  readonly name: string;
  readonly bootId: string;
}

/** `kernel` is the one that it will boot. */
interface PlannedReboot extends RunningBoot {
  readonly mandate: Mandate;
  readonly kernel: string;
}

/** `asked` says whether the machine has received the request to reboot. */
export type RebootRequestResult = { readonly asked: true } | ({ readonly asked: false } & StoredReason);

/** What a hypervisor or a controller adds to the step. */
export interface RebootGuard {
  /** These say what happens if the step is interrupted. */
  readonly stepOptions: StepOptions<RebootRequestResult | undefined>;
  /** The last checks before the request. */
  readonly findObstacle: (scope: StepScope) => Promise<Reason<ObstacleCode> | undefined>;
  readonly beforeRequest?: () => Promise<void>;
  readonly afterRequest?: (scope: StepScope, kernel: string) => Promise<void>;
  /** A check or the machine has refused, or with `isHeld`, a claim or a stop. Returns the result of the step, or throws to fail it. */
  readonly onRefusal: (
    refusal: StoredReason,
    scope: StepScope,
    isHeld?: boolean,
  ) => Promise<RebootRequestResult>;
}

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

/** Resolves once the request has arrived or was refused, not when the machine is back. */
export async function rebootMachine(
  ctx: Ctx,
  boot: PlannedReboot,
  guard: RebootGuard,
): Promise<RebootRequestResult> {
  const { name, mandate, kernel } = boot;
  const { verify } = guard.stepOptions;
  const verifyAndRecord = async (scope: StepScope) => {
    const verdict = await verify!(scope);
    if (verdict.happened === 'yes') await guard.afterRequest?.(scope, kernel);
    return verdict;
  };
  const options = {
    label: `Reboot ${name}`,
    phase: 'reboot',
    disruptive: true,
    hasPointOfNoReturn: true,
    timeoutMs: 15 * MINUTE_MS,
    ...guard.stepOptions,
    ...(verify && { verify: verifyAndRecord }),
  };
  const stored = await ctx.step(rebootKey(name), options, async (scope) => {
    const obstacle = await guard.findObstacle(scope);
    if (obstacle !== undefined) return guard.onRefusal(storeReason(obstacle), scope);

    await guard.beforeRequest?.();
    // Last of all, because a claim or a stop may have come during the other checks.
    const stop = asReason(
      'not-ready',
      await whyGuardsRefuse(ctx, scope, { act: 'reboot', name, mandate, kernel }),
    );
    if (stop !== undefined) return guard.onRefusal(storeReason(stop), scope, true);

    await scope.pointOfNoReturn();
    scope.log.info('Rebooting.');
    const request = await requestReboot(ctx, boot, scope);
    if (!request.asked) return guard.onRefusal(request, scope);
    await endWatch(scope, name);
    await guard.afterRequest?.(scope, kernel);
    return request;
  });
  // The step has no value if a person has confirmed that it took effect.
  const result = stored ?? { asked: true };
  if (!result.asked && result.code === 'server-lost') await containHarm(ctx, rebootKey(name));
  return result;
}

/** Throws a permanent error if the site's reboot command fails. */
async function requestReboot(
  ctx: Ctx,
  { name, bootId }: RunningBoot,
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
