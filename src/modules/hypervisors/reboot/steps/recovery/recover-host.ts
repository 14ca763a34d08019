/** Automatic recovery of a hypervisor that does not come back from its reboot. */

import { codeOf } from '../../../../../common/errors.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { NOT_IN_RETRY } from '../../../../../core/engine/errors.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import { isCancelled } from '../../../../../core/steps/try-step.ts';
import { askBoot } from '../../../machine/probes/steps/ask-host.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';

import { resetHost, waitTimeoutOf } from './reset-host.ts';

interface RequestedBoot {
  /** The boot that the reboot is to end. */
  readonly bootId: string;
  readonly backWithinMinutes: number;
  /** The reboot installs firmware. */
  readonly firmware?: true;
}

/** Returns whether the host had to be reset. `whyNot` can still prevent that. A cancelled run and a second look reset nothing. */
export async function recoverIfHung(
  ctx: Context<RebootSettings>,
  name: string,
  boot: RequestedBoot,
  whyNot: (scope: StepScope) => Promise<string | undefined>,
): Promise<boolean> {
  if (!ctx.options.resetIfHung || !(await isHung(ctx, name, boot))) return false;
  const { firmware, backWithinMinutes } = boot;
  const firmwareRefusal = `the host may still be installing firmware; check its console, then run: nightshift run reset-hypervisor -o hypervisor=${name} --go`;
  try {
    return await resetHost(ctx, name, {
      run: ctx.runId,
      backWithinMinutes,
      whyNot: async (scope) => (firmware ? firmwareRefusal : whyNot(scope)),
    });
  } catch (error) {
    // The checks that follow decide whether it may be enabled.
    if (isCancelled(error) || codeOf(error) === NOT_IN_RETRY) return false;
    throw error;
  }
}

/** A host that answers is not hung, even if it has ignored the request to reboot. */
function isHung(
  ctx: Context<RebootSettings>,
  name: string,
  { bootId, backWithinMinutes }: RequestedBoot,
): Promise<boolean> {
  const { pollMs: everyMs, stopWithinSeconds } = ctx.options;
  const options = {
    effect: 'read',
    timeoutMs: waitTimeoutOf(backWithinMinutes),
    label: `Wait for ${name} to answer`,
    phase: 'reboot',
  } as const;
  return ctx.step(`wait for ${name} to answer`, options, async ({ signal, timers }) => {
    const shutdownTimeout = timers.after(stopWithinSeconds * 1000);
    const isAlive = async () => {
      const boot = await askBoot(ctx, name, signal);
      if ('away' in boot) return false;
      // An answer from the old boot counts only once the host has had its time to shut down.
      return boot.bootId !== bootId || shutdownTimeout.aborted;
    };
    return !(await pollUntil(isAlive, { everyMs, withinMs: backWithinMinutes * 60_000, signal, timers }));
  });
}
