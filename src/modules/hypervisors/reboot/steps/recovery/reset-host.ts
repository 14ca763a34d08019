/** The reset of a hung hypervisor through its BMC: at most once per run, and only while nothing can be running on it. */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { pollUntil } from '../../../../../core/steps/pause.ts';
import { askBoot } from '../../../machine/probes/steps/ask-host.ts';
import { recordAct } from '../../../obstacles/steps/record-act.ts';
import { checkReset } from './check-reset.ts';

type Ctx = Context<{ readonly pollMs: number }>;

interface ResetRequest {
  /** The run that has disabled and rebooted the hypervisor. */
  readonly run: string;
  readonly backWithinMinutes: number;
  readonly whyNot?: (scope: StepScope) => Promise<string | undefined>;
}

/**
 * Returns false if the host answers after all. Throws a permanent error if a check or `whyNot` forbids the reset, or
 * the BMC refuses it. Does not wait for the host.
 */
export async function resetHost(
  ctx: Ctx,
  name: string,
  { run, backWithinMinutes, whyNot }: ResetRequest,
): Promise<boolean> {
  // Undefined when a person has confirmed that the step took effect.
  const wasReset = await ctx.step<boolean | undefined>(
    `reset ${name}`,
    {
      label: `Reset ${name} through its BMC`,
      phase: 'reboot',
      effect: 'once',
      disruptive: true,
      hasPointOfNoReturn: true,
      verifyTimeoutMs: waitTimeoutOf(backWithinMinutes),
      verify: async (scope) =>
        (await answersInTime(ctx, name, backWithinMinutes, scope))
          ? { happened: 'yes', value: true }
          : {
              happened: 'unclear',
              evidence: `${name} is still not responding; check the event log of its BMC`,
            },
    },
    async (scope) => {
      if (await isAnswering(ctx, name, scope)) {
        scope.skipped('the host is responding');
        return false;
      }
      const whyRefused = await whyNot?.(scope);
      if (whyRefused !== undefined) throw notResetError(whyRefused);
      const check = await checkReset(ctx, name, { run, armed: ctx.armed }, scope);
      if (check.kind === 'refused') throw notResetError(check.why);
      const { bmc, power, isIdentified } = check;
      await scope.pointOfNoReturn();
      scope.log.warn('resetting the host through its BMC', {
        power,
        uuid: isIdentified ? 'matches' : 'not compared',
      });
      await bmc.reset(power, scope.signal);
      await recordAct(ctx, scope, name, { code: 'reset', facts: {} });
      return true;
    },
  );
  return wasReset ?? true;
}

function notResetError(why: string): Error {
  return new PermanentError(joinClauses('the host is not responding and was not reset', why), {
    isUnanswered: true,
  });
}

export async function isAnswering(ctx: Ctx, name: string, { signal }: StepScope): Promise<boolean> {
  return !('away' in (await askBoot(ctx, name, signal)));
}

/** Waits up to `backWithinMinutes`. For use inside a step with the time limit `waitTimeoutOf`. */
export async function answersInTime(
  ctx: Ctx,
  name: string,
  backWithinMinutes: number,
  scope: StepScope,
): Promise<boolean> {
  const withinMs = backWithinMinutes * 60_000;
  return pollUntil(() => isAnswering(ctx, name, scope), { ...scope, everyMs: ctx.options.pollMs, withinMs });
}

export function waitTimeoutOf(backWithinMinutes: number): number {
  return (backWithinMinutes + 5) * 60_000;
}
