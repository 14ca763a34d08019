/**
 * Does what is due for a maintenance now, and ends. It judges by the row and the present state of the cloud, so it does not
 * matter how many earlier runs have been missed.
 */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import { isCancelled } from '../../../../../core/steps/try-step.ts';
import { failingInsteadOfWaiting } from '../../../drain/stop-and-start/steps/without-waiting.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import {
  listOpenHosts,
  MAINTENANCE_CHANGES,
  MAINTENANCES,
  type Maintenance,
  withChanges,
} from '../../../tables/maintenances.ts';
import { isWithFirstRun } from '../../../tables/read-holds.ts';
import { listUnprepared } from '../due.ts';
import { prepareBoots } from '../updates/steps/prepare-boots.ts';
import { closeHosts } from './close-hosts.ts';
import { dropIfOutdated } from './drop-outdated.ts';
import { runOutageCommands } from './maintenance-commands.ts';
import { moveServers, planOutageAgain } from './move-servers.ts';
import { renewPrecautions } from './renew-precautions.ts';
import { reviewHosts } from './review-hosts.ts';
import { shutDown } from './shut-down.ts';
import { deleteRow, inNameOf } from './stored-row.ts';
import { tellOperators } from './tell-operators.ts';
import { tellOwners } from './tell-owners.ts';

/** Returns the row as it was left, or undefined if the maintenance was already over. */
export async function advanceMaintenance(ownCtx: Ctx, run: string): Promise<Maintenance | undefined> {
  const lease = `maintenance ${run}`;
  await ownCtx.lease(lease, 'it is working on the maintenance').catch(ignoreCancellation);
  await dropIfOutdated(ownCtx, run);
  const opened = await takeChanges(ownCtx, run);
  if (opened === null) return undefined;
  const { now } = opened;
  const ctx = inNameOf(ownCtx, opened.row);

  let row = await renewPrecautions(ctx, opened.row, now);
  // A run that waited for a person or for the end of a freeze would keep all later ones from their dates.
  const punctual = { ...ctx, ...failingInsteadOfWaiting(ctx) };
  if (row.outage !== undefined) row = await prepareOutage(punctual, row, now);
  row = await reviewHosts(ctx, row, { now, ownRun: ownCtx.runId });
  await tellOwners(ctx, run);
  row = await tellOperators(ownCtx, run, 'tell the operators');
  if (await runOutageCommands(punctual, row, now))
    row = await tellOperators(ownCtx, run, 'tell the operators about the commands');

  await ctx.step('finish the work on the maintenance', { effect: 'idempotent' }, async ({ table }) => {
    if (listOpenHosts(row).length === 0) deleteRow(table, run);
    else await table(MAINTENANCES).update(run, (last) => last && { ...last, advancedAt: now });
  });
  await ownCtx.release(lease);
  return row;
}

/** A cancelled run must replay up to its cleanup. The next disruptive step reports the cancellation. */
export function ignoreCancellation(error: unknown): void {
  if (!isCancelled(error)) throw error;
}

function takeChanges(ctx: Ctx, run: string): Promise<{ row: Maintenance; now: EpochMs } | null> {
  return ctx.step('read the maintenance', { effect: 'idempotent' }, async ({ table, now }) => {
    const stored = await table(MAINTENANCES).get(run);
    if (stored !== undefined && isWithFirstRun(stored)) return null;
    const changes = [...(await table(MAINTENANCE_CHANGES).all())].filter(([, change]) => change.run === run);
    for (const [key] of changes) table(MAINTENANCE_CHANGES).delete(key);
    if (stored === undefined) return null;
    const row = withChanges(
      stored,
      changes.map(([, change]) => change),
    );
    table(MAINTENANCES).set(run, row);
    return { row, now: now().getTime() };
  });
}

async function prepareOutage(ctx: Ctx, stored: Maintenance, now: EpochMs): Promise<Maintenance> {
  if (listUnprepared(stored, now).length === 0) return prepareBoots(ctx, stored, now);
  const planned = await planOutageAgain(ctx, stored, 'plan the outage again');
  const closed = await closeHosts(ctx, planned, now);
  if (now < closed.outage!.stopAt) return moveServers(ctx, await prepareBoots(ctx, closed, now));
  // Without a notice period, this may be the first run.
  if (closed.outage!.ignoreLimits) await tellOwners(ctx, closed.run, 'tell the owners before the shutdown');
  return prepareBoots(ctx, await shutDown(ctx, closed, now), now);
}
