/** Opens breakers, and closes those whose causes have ended. For use inside a step. */
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { type Opening, open, withoutCause } from '../causes.ts';

type Scope = Pick<StepScope, 'table' | 'now'>;

export async function openBreaker(
  { table, now }: Scope,
  name: string,
  opening: Omit<Opening, 'since'>,
): Promise<void> {
  const since = now().getTime();
  await table(BREAKERS).update(name, (breaker) => open(breaker, { ...opening, since }));
}

/** Returns the names of the breakers that this has closed. */
export async function endCause({ table, now }: Scope, cause: string): Promise<string[]> {
  const closed: string[] = [];
  const at = now().getTime();
  for (const [name, before] of await table(BREAKERS).all()) {
    const after = withoutCause(before, cause, at);
    if (after === before) continue;
    await table(BREAKERS).update(name, (breaker) => breaker && withoutCause(breaker, cause, at));
    if (after.state !== 'open') closed.push(name);
  }
  return closed;
}
