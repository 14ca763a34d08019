/** The guard of the step that reboots a hypervisor: only while it is empty, and exactly once. */

import { PermanentError } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { MINUTE_MS } from '../../../../common/time/duration.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { Verdict } from '../../../../core/engine/job.ts';
import { poll } from '../../../../core/steps/pause.ts';
import type { AssignedSettings } from '../../drain/steps/parallel-settings.ts';
import { whyHarmStopsRun } from '../../harm/steps/find-harm.ts';
import { askBoot } from '../../machine/probes/steps/ask-host.ts';
import { NEEDS_ATTENTION } from '../../names/needs-attention.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, type Reason } from '../../names/reason.ts';
import { recordAct } from '../../obstacles/steps/record-act.ts';
import type { RebootSettings } from '../../options/reboot-options.ts';
import type { ExpectedHost } from '../boot-checks/post-reboot-checks.ts';
import { writeExpectedState } from '../boot-checks/steps/verify-host.ts';
import { REBOOT_HELD } from '../reinstall/reinstall-story.ts';
import { unreadableRecords, whyNotEmpty } from './readiness/confirm-empty.ts';
import type { RebootGuard, RebootRequestResult } from './reboot.ts';

type Ctx = Context<RebootSettings & AssignedSettings>;

interface HypervisorReboot {
  readonly name: string;
  readonly expected: ExpectedHost & { readonly bootId: string };
  readonly backWithinMinutes: number;
  /** Servers were shut down for this reboot. */
  readonly hasStoppedServers: boolean;
  /** Further checks, which come before those of the guard. */
  readonly whyNotNow: (scope: StepScope) => Promise<string | undefined>;
}

export function guardHypervisorReboot(ctx: Ctx, reboot: HypervisorReboot): RebootGuard {
  const { name, expected, backWithinMinutes, hasStoppedServers, whyNotNow } = reboot;
  return {
    stepOptions: {
      effect: 'once',
      // If Redis has lost the record of an earlier reboot, a second one harms nobody: the hypervisor must be empty.
      isSafeAfterDataLoss: true,
      failsIfFrozen: hasStoppedServers,
      inputs: { bootId: expected.bootId },
      verifyTimeoutMs: (backWithinMinutes + 5) * MINUTE_MS,
      verify: (scope) => didReboot(ctx, reboot, scope),
    },

    findObstacle: async (scope) =>
      asReason('not-ready', await whyNotNow(scope)) ??
      (await whyHarmForbids(ctx, scope)) ??
      (await whyNotEmpty(ctx, name, scope)),

    // If this run is lost during the reboot, `nightshift orphan return` reads from a file what it has to verify.
    beforeRequest: () => writeExpectedState(ctx, name, expected),

    afterRequest: (scope, kernel) => recordAct(ctx, scope, name, { code: 'reboot-began', facts: { kernel } }),

    async onRefusal({ why, code }, scope, isHeld) {
      // A resumed run repeats a failed step, but not a skipped one.
      if (code === 'records-unreadable') throw new PermanentError(why, { code });
      if (expected.system !== undefined)
        throw new PermanentError(
          joinClauses('it has its new system, but was not rebooted once more', why),
          isHeld || code === 'server-lost' ? { code: REBOOT_HELD } : {},
        );
      scope.skipped(joinClauses('not rebooted', why));
      return { asked: false, why, code };
    },
  };
}

/** Another machine may have crashed, or have lost a server, during the drain or the installation. */
async function whyHarmForbids(ctx: Ctx, scope: StepScope): Promise<Reason<ObstacleCode> | undefined> {
  try {
    return asReason('server-lost', await whyHarmStopsRun(ctx, scope, ctx.options, 'quick'));
  } catch (error) {
    scope.signal.throwIfAborted();
    return unreadableRecords(error);
  }
}

/** Never returns "no": a host that still answers from its old boot may be about to go down. */
async function didReboot(
  ctx: Ctx,
  { name, expected: { bootId }, backWithinMinutes, hasStoppedServers }: HypervisorReboot,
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
  const isParallelDrain = ctx.options.assigned !== undefined;
  const campaignOutlook = isParallelDrain
    ? 'will continue with other hypervisors unless you stop it'
    : 'will not start another hypervisor until you decide';
  // This sentence holds whether or not the host has rebooted.
  const situation = `the hypervisor has no running servers and is disabled (by nightshift), and the campaign ${campaignOutlook}`;
  const why = joinClauses('it is unknown whether the host has rebooted', lastObservation);
  ctx.note({ subject: `hypervisor ${name}`, verdict: NEEDS_ATTENTION, code: 'failed', why });
  return { happened: 'unclear', evidence: joinClauses(lastObservation, situation) };
}
