/** Tells owners what a maintenance means for their servers, and says whether a server's owner has been told. */

import type { StepScope } from '../../../../../core/context.ts';
import type { Server } from '../../../../openstack/fleet/cloud.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { MAINTENANCES, type Maintenance } from '../../../tables/maintenances.ts';
import { sendOutcomesOn } from '../../steps/tell-owners-outcomes.ts';

export async function tellOwners(ctx: Ctx, run: string): Promise<void> {
  const host = await ctx.step('check whether owners have news', { effect: 'read' }, async ({ table }) => {
    const row = await table(MAINTENANCES).get(run);
    const { stage } = row?.hosts[row.name] ?? {};
    return row !== undefined && row.outage === undefined && (stage === 'back' || stage === 'late') ? row.name : null;
  });
  if (host !== null) await sendOutcomesOn(ctx, host);
}

/** Why the server must keep running, as a message that names it. */
export async function whyNotTold(_scope: StepScope, row: Maintenance, server: Server): Promise<string | undefined> {
  const isTold = row.servers[server.id]?.toldAt !== undefined;
  return isTold ? undefined : `${server.name} was not stopped, because its owner has not been told`;
}
