/** Remembers that operators were asked to decide about a hypervisor whose drains keep failing. */
import type { StepScope } from '../../../core/context.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** By hypervisor: the id of the boot in which they were asked. */
const DECISION_REQUESTS = defineTable<string>('vain-waits');

/** Records a request. False if operators have been asked since the hypervisor booted, by whichever run. */
export async function recordDecisionRequest(
  { table }: Pick<StepScope, 'table'>,
  name: string,
  bootId: string,
): Promise<boolean> {
  const requests = table(DECISION_REQUESTS);
  if ((await requests.get(name)) === bootId) return false;
  requests.set(name, bootId);
  return true;
}
