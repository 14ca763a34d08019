/** Lets the modules add what a person has done with a run to the histories of the hosts that the run works on. */

import { contributions } from '../module-api/contributions.ts';
import type { RedisActionContext } from './action.ts';
import type { RunAction } from './run-names.ts';

export async function recordRunAction(
  context: Pick<RedisActionContext, 'control' | 'by'>,
  action: RunAction,
): Promise<void> {
  for (const names of await contributions('runNames')) await names.recordAction(context, action);
}
