/** Shortens drain decisions for the tables of tests. */
import { decideDrain } from '../../../../src/modules/hypervisors/obstacles/servers/drain-policy.ts';

/** What the drain does, or the code of the cause if the server blocks it. */
export function outcomeOf(...question: Parameters<typeof decideDrain>): string {
  const decision = decideDrain(...question);
  return decision.does === 'blocks' ? decision.cause.code : decision.does;
}
