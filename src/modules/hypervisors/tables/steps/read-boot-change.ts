/** Reads what the reboot of this run brings besides its kernel. For use inside a step. */

import type { Context, StepScope } from '../../../../core/context.ts';
import { isStandIn } from '../../names/stand-ins.ts';
import { type BootChange, sortByWeight } from '../../names/update.ts';
import { UPDATED_HOSTS } from '../updates.ts';

/** `expected` dates from before the drain, and the repositories may have changed until the installation. */
export async function readBootChange(
  { runId }: Pick<Context<unknown>, 'runId'>,
  { table }: Pick<StepScope, 'table'>,
  name: string,
  expected: BootChange | undefined,
): Promise<BootChange | undefined> {
  if (expected === undefined) return undefined;
  const updated = await table(UPDATED_HOSTS).get(name);
  if (updated?.run !== runId || updated.versions === undefined) return expected;
  const added = sortByWeight([...updated.versions.added, ...expected.added.filter(isStandIn)]);
  return { ...expected, ...updated.versions, added };
}
