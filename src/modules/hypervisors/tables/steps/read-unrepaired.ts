/** Reads which failed or erased hypervisors must get no server. For use inside a step. */

import type { StepScope } from '../../../../core/context.ts';
import { mayBeErased } from '../erasures.ts';
import { REBOOTS } from '../reboots.ts';
import { listUnrepaired, REPAIR_CHECKS } from '../repair-checks.ts';
import { readErasures } from './read-erasure.ts';

export async function readUnrepaired({ table }: Pick<StepScope, 'table'>): Promise<string[]> {
  const failed = listUnrepaired(await table(REBOOTS).all(), await table(REPAIR_CHECKS).all());
  const erased = [...(await readErasures({ table }))].flatMap(([name, erasure]) =>
    mayBeErased(erasure) ? name : [],
  );
  return [...new Set([...failed, ...erased])];
}
