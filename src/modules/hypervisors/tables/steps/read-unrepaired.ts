/** Reads which failed hypervisors must get no server. For use inside a step. */

import type { StepScope } from '../../../../core/context.ts';
import { REBOOTS } from '../reboots.ts';
import { listUnrepaired, REPAIR_CHECKS } from '../repair-checks.ts';

export async function readUnrepaired({ table }: Pick<StepScope, 'table'>): Promise<string[]> {
  return listUnrepaired(await table(REBOOTS).all(), await table(REPAIR_CHECKS).all());
}
