/** Opens the breakers that failed hypervisors call for. Only a stored breaker stops anything. For use inside a step. */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { LOST_SERVERS } from '../../../tables/watched-servers.ts';
import { open } from '../causes.ts';
import { decideStops, type Reboot, type Stop } from '../decide-stops.ts';
import { decideErrorStops } from '../error-stops.ts';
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
  await store(scope, decideStops(hypervisor, { ...facts, reboots: [...latest.values()] }));
}

/** Call it in the step that records a running server in ERROR. */
export async function storeErrorStops(ctx: Context<unknown>, scope: StepScope): Promise<void> {
  const lost = [...(await scope.table(LOST_SERVERS).all()).values()];
  await store(scope, decideErrorStops(lost, await readStopFacts(ctx, scope)));
}

async function store({ table }: StepScope, stops: readonly Stop[]): Promise<void> {
  for (const { breaker, ...opening } of stops)
    await table(BREAKERS).update(breaker, (before) => open(before, opening));
}
