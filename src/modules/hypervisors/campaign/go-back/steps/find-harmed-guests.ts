/**
 * Finds the hypervisors that a hung guest keeps on a rejected kernel. Their drains would fail one after the other, and
 * end the night for the others. For use inside a step.
 */

import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { StepScope } from '../../../../../core/engine/job.ts';
import { readWatchedServers } from '../../../harm/signs/steps/record-signs.ts';
import { mayBeHarmed } from '../../../harm/signs/suspects.ts';
import type { Reason } from '../../../names/reason.ts';
import { leavesRejectedKernel, type RebootNeed } from '../../../tables/reboot-need.ts';

export async function findHarmedGuests(
  scope: StepScope,
  needs: Readonly<Record<string, RebootNeed>>,
): Promise<Record<string, Reason>> {
  if (!Object.values(needs).some(leavesRejectedKernel)) return {};
  const breakers = await scope.table(BREAKERS).all();
  const harmed = (await readWatchedServers(scope)).filter(
    (server) => leavesRejectedKernel(needs[server.hypervisor]) && mayBeHarmed(server, breakers),
  );
  return Object.fromEntries(
    Array.from(
      Map.groupBy(harmed, ({ hypervisor }) => hypervisor),
      ([host, guests]) => [
        host,
        { code: 'harmed-guests', facts: { servers: guests.map(({ name }) => name) } },
      ],
    ),
  );
}
