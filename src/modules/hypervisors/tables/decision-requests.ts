/** Remembers that operators were asked to decide about a hypervisor whose drains keep failing. */
import type { StepScope } from '../../../core/context.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** By hypervisor: the id of the boot in which they were asked. */
const DECISION_REQUESTS = defineTable<string>('vain-waits');

/** Whether any run has asked the operators since the hypervisor booted. */
export async function wasDecisionRequested(
  { table }: Pick<StepScope, 'table'>,
  name: string,
  bootId: string,
): Promise<boolean> {
  return (await table(DECISION_REQUESTS).get(name)) === bootId;
}

export function recordDecisionRequest(
  { table }: Pick<StepScope, 'table'>,
  name: string,
  bootId: string,
): void {
  table(DECISION_REQUESTS).set(name, bootId);
}
