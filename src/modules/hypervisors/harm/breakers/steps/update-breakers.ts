/**
 * Opens breakers after failures. An open breaker stops the reboots into one kernel, or all of them, until it is reset.
 */

import { formatList } from '../../../../../common/format.ts';
import { isInTree } from '../../../../../common/run-names.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { BREAKERS, whyOpen } from '../../../../../core/breakers/breakers.ts';
import type { Context } from '../../../../../core/context.ts';
import { ALL_REBOOTS } from '../../../names/breakers.ts';
import { Verdict } from '../../../names/verdict.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { readMachines } from '../../crashed-machines/steps/watch-machine.ts';
import { causedBy, failureCause, open, withoutCauses } from '../causes.ts';
import { type BreakerRule, openBreakers } from '../reboot-breakers.ts';
import { openBreaker } from './change-breakers.ts';

interface Limits {
  readonly rule: BreakerRule;
  /** The hypervisors that this campaign has left disabled, and how many may be. */
  readonly tonight?: { readonly failed: readonly string[]; readonly maxFailed: number };
}

/** Stores the breakers that failures have opened. Returns why nothing more is started, or null. Runs as step `key`. */
export async function updateBreakers(
  ctx: Context<unknown>,
  key: string,
  { rule, tonight }: Limits,
): Promise<string | null> {
  return ctx.step(key, { effect: 'idempotent', label: 'Update the breakers' }, async (scope) => {
    const { table } = scope;
    const rows = Object.fromEntries(await table(BREAKERS).all());
    const records = Object.fromEntries(await table(REBOOTS).all());
    const circumstances = { rule, machines: await readMachines(scope), now: scope.now().getTime() };
    // A breaker that is only held for now takes the failures as further causes.
    const lasting = Object.entries(rows).flatMap(([name, row]) => {
      const breaker = withoutCauses(row);
      return breaker === undefined ? [] : [[name, breaker] as const];
    });
    for (const [name, opening] of Object.entries(
      openBreakers(Object.fromEntries(lasting), records, circumstances),
    ))
      await table(BREAKERS).update(name, (breaker) => open(breaker, opening));

    const hasRecovered = (name: string) =>
      isInTree(records[name]?.run, ctx.runId) && records[name]?.verdict !== Verdict.failed;
    const failed = tonight?.failed.filter((name) => !hasRecovered(name)) ?? [];
    if (tonight !== undefined && failed.length > tonight.maxFailed) {
      const why = describeTooMany(failed, tonight.maxFailed);
      const causes = causedBy(failed.map(failureCause), tonight.maxFailed);
      await openBreaker(scope, ALL_REBOOTS, { why, causes });
    }
    const breakers = Object.fromEntries(await table(BREAKERS).all());
    return whyOpen(breakers, ALL_REBOOTS, ctx.zone ?? ctx.window?.zone ?? 'UTC') ?? null;
  });
}

function describeTooMany(failed: readonly string[], maxFailed: number): string {
  const excess = failed.length - maxFailed;
  const some = `${excess} of them ${excess === 1 ? 'is' : 'are'}`;
  const [were, they] =
    failed.length === 1 ? ['was', `${failed[0]} is`] : ['were', maxFailed === 0 ? 'they are' : some];
  return joinClauses(
    `${formatList(failed)} ${were} left disabled, and the option maxFailed allows ${maxFailed}`,
    `the breaker closes by itself once ${they} back in service`,
    maxFailed === 0 ? 'Set maxFailed to 2, so that one broken host does not stop the others' : undefined,
  );
}
