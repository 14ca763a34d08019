/**
 * Opens breakers after failures. An open breaker stops the reboots into one kernel, or all of them, until it is reset.
 */

import { BREAKERS, whyOpen } from '../../../../../core/breakers/breakers.ts';
import type { Context } from '../../../../../core/context.ts';
import { ALL_REBOOTS } from '../../../names/breakers.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { readMachines } from '../../crashed-machines/steps/watch-machine.ts';
import { type BreakerRule, openBreakers } from '../reboot-breakers.ts';

/**
 * Stores which breakers are open: those in the table, those opened by past failures, and the one for all reboots if
 * `whyStopAll` gives a reason. Returns why nothing more is started, or null. Runs as step `key`.
 */
export async function updateBreakers(
  ctx: Context<unknown>,
  key: string,
  { rule, whyStopAll }: { readonly rule: BreakerRule; readonly whyStopAll?: string | undefined },
): Promise<string | null> {
  return ctx.step(key, { effect: 'idempotent', label: 'Update the breakers' }, async ({ table, now }) => {
    const rows = Object.fromEntries(await table(BREAKERS).all());
    const records = Object.fromEntries(await table(REBOOTS).all());
    const machines = await readMachines({ table });
    const open = { ...openBreakers(rows, records, { rule, machines, now: now().getTime() }) };
    if (whyStopAll !== undefined)
      open[ALL_REBOOTS] ??= { state: 'open', since: now().getTime(), why: whyStopAll };
    for (const [name, breaker] of Object.entries(open)) {
      if (rows[name]?.state !== 'open') table(BREAKERS).set(name, breaker);
    }
    return whyOpen(open, ALL_REBOOTS, ctx.zone ?? ctx.window?.zone ?? 'UTC') ?? null;
  });
}
