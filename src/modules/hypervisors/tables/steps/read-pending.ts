/** The hypervisors that needed a reboot when they were last asked, and have not had one since. */
import type { StepScope } from '../../../../core/context.ts';
import { LAST_SEEN, stillNeedsReboot } from '../last-seen.ts';
import { REBOOTS } from '../reboots.ts';

export async function readPendingReboots({ table }: StepScope): Promise<string[]> {
  const reboots = await table(REBOOTS).all();
  return [...(await table(LAST_SEEN).all())]
    .filter(([name, seen]) => stillNeedsReboot(seen, reboots.get(name)))
    .map(([name]) => name);
}
