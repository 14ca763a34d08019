/** Asserts that a hypervisor that Nightshift did not reboot has stayed up, because otherwise servers on it may be down. */

import { PermanentError } from '../../../../../common/errors.ts';
import type { Context } from '../../../../../core/context.ts';
import { poll } from '../../../../../core/steps/pause.ts';
import { sameBootKey } from '../../../names/step-keys.ts';
import { askBoot } from './ask-host.ts';

/** How long a host may be unreachable before it counts as down. */
const PATIENCE_MS = 2 * 60_000;

/**
 * Throws a permanent error if the host is no longer in the boot `bootId`, or does not answer. A run that is resumed
 * after that error passes, because an operator has checked the host.
 */
export async function assertNotRebooted(
  ctx: Context<{ readonly pollMs: number }>,
  name: string,
  bootId: string,
): Promise<void> {
  const label = `Check that ${name} has not rebooted`;
  await ctx.step(sameBootKey(name), { effect: 'read', label }, async (scope) => {
    const { signal, timers, attempt, resumed } = scope;
    let whyUnreachable = '';
    const readBootId = async (): Promise<string | undefined> => {
      const boot = await askBoot(ctx, name, signal);
      if (!('away' in boot)) return boot.bootId;
      whyUnreachable = boot.away;
      return undefined;
    };
    const polling = { everyMs: ctx.options.pollMs, withinMs: PATIENCE_MS, signal, timers };
    const presentBootId = await poll(readBootId, polling);
    const isCheckedByOperator = resumed && attempt > 1;
    if (presentBootId === bootId || isCheckedByOperator) return;
    const problem =
      presentBootId === undefined
        ? `the host is no longer responding (${whyUnreachable}), so it is unknown whether it has stayed up`
        : 'it was rebooted, but not by this run, so any server that was still on it may be down';
    throw new PermanentError(problem, {
      isUnanswered: presentBootId === undefined,
    });
  });
}
