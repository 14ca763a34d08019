/** Opens the breakers that failed hypervisors call for. Only a stored breaker stops anything. For use inside a step. */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { open } from '../causes.ts';
import { decideStops, type Reboot } from '../decide-stops.ts';
import { readStopFacts } from './read-stop-facts.ts';

/** Call it in the step that records the failure. `unrecorded` are the failures of runs that could record nothing. */
export async function storeStops(
  ctx: Context<unknown>,
  scope: StepScope,
  hypervisor: string,
  unrecorded: readonly Reboot[] = [],
): Promise<void> {
  const facts = await readStopFacts(ctx, scope);
  const latest = new Map([...facts.reboots, ...unrecorded].map((reboot) => [reboot.name, reboot]));
  for (const { breaker, ...opening } of decideStops(hypervisor, { ...facts, reboots: [...latest.values()] }))
    await scope.table(BREAKERS).update(breaker, (before) => open(before, opening));
}
