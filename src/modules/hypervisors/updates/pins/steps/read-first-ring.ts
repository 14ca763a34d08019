/** Reads which kernels have passed their first ring, as one machine sees it. For use inside a step. */

import type { Clients } from '../../../../../core/context.ts';
import type { CheckScope } from '../../../names/check-scope.ts';
import { Verdict } from '../../../names/verdict.ts';
import { readSiteRules } from '../../../options/site-rules.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { REBOOTS } from '../../../tables/reboots.ts';
import { listPastFirstRing } from '../first-ring.ts';

/** Empty for a controller, which takes no part in the rings, and whose way back restarts no server. */
export async function readPastFirstRing(
  ctx: Clients,
  { table, now }: CheckScope,
  name: string,
): Promise<string[]> {
  const hosts = await table(LAST_SEEN).all(({ kind, aggregates }) => ({ kind, aggregates }));
  const own = hosts.get(name);
  if (own === undefined) return [];
  const passes = [...(await table(REBOOTS).all())].flatMap(([other, { verdict, kernel, at }]) => {
    const host = hosts.get(other);
    return verdict === Verdict.rebooted && host !== undefined ? { ...host, kernel, at } : [];
  });
  return listPastFirstRing(passes, readSiteRules(ctx), {
    kind: own.kind,
    now: now().getTime(),
    zone: ctx.zone ?? 'UTC',
  });
}
