/**
 * Does what is due for a maintenance now, and ends. It judges by the row and the present state of the cloud, so it does not
 * matter how many earlier runs have been missed. For an outage it only plans, looks and mails, so no host can delay a mail.
 */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import { isCancelled } from '../../../../../core/steps/try-step.ts';
import { failingInsteadOfWaiting } from '../../../drain/stop-and-start/steps/without-waiting.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import {
  type HostUpdate,
  listOpenHosts,
  MAINTENANCE_CHANGES,
  MAINTENANCES,
  type Maintenance,
  withChanges,
  withHostUpdates,
} from '../../../tables/maintenances.ts';
import { isWithFirstRun } from '../../../tables/read-holds.ts';
import { listUnprepared } from '../due.ts';
import { chooseUpdates } from '../updates/steps/prepare-boots.ts';
import { dropIfOutdated } from './drop-outdated.ts';
import { planOutageAgain } from './move-servers.ts';
import { renewPrecautions } from './renew-precautions.ts';
import { returnHost } from './return-host.ts';
import { reviewHosts, takeBackDarkHosts } from './review-hosts.ts';
import { changeRow, deleteRow, inNameOf } from './stored-row.ts';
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
  const reviewed = await reviewHosts(ctx, row, now);
  const [one] = row.outage === undefined ? reviewed.returns : [];
  row = one
    ? await returnHost(ctx, reviewed.row, one, { now, ownRun: ownCtx.runId, openHosts: 1 })
    : reviewed.row;
  // A host that returns later than this gets its mails from the next run.
  const isOver = listOpenHosts(row).length === 0;
  await tellOwners(ctx, run);
  row = await tellOperators(ownCtx, run, 'tell the operators');

  await ctx.step('finish the work on the maintenance', { effect: 'idempotent' }, async ({ table }) => {
    if (isOver) return deleteRow(table, run);
    await table(MAINTENANCES).update(run, (last) => {
      const isReported = last?.unreported?.run === opened.row.unreported?.run;
      return last && { ...last, advancedAt: now, unreported: isReported ? undefined : last.unreported };
    });
  });
  await ownCtx.release(lease);
  return row;
}

/** A cancelled run must replay up to its cleanup. The next disruptive step reports the cancellation. */
export function ignoreCancellation(error: unknown): void {
  if (!isCancelled(error)) throw error;
}

function takeChanges(ctx: Ctx, run: string): Promise<{ row: Maintenance; now: EpochMs } | null> {
  return ctx.step('read the maintenance', { effect: 'idempotent' }, async ({ table, now, hasEnded }) => {
    const stored = await table(MAINTENANCES).get(run);
    if (stored !== undefined && isWithFirstRun(stored)) return null;
    const changes = [...(await table(MAINTENANCE_CHANGES).all())].filter(([, change]) => change.run === run);
    for (const [key] of changes) table(MAINTENANCE_CHANGES).delete(key);
    if (stored === undefined) return null;
    const killed = new Set<string | undefined>();
    for (const { advancingRun } of Object.values(stored.hosts))
      if (advancingRun !== undefined && (await hasEnded(advancingRun))) killed.add(advancingRun);
    const renew = (row: Maintenance): Maintenance => {
      const freed = Object.entries(row.hosts).flatMap(([name, { advancingRun }]): HostUpdate[] =>
        killed.has(advancingRun) ? [[name, { advancingRun: undefined }]] : [],
      );
      return withChanges(
        withHostUpdates(row, freed),
        changes.map(([, change]) => change),
      );
    };
    await table(MAINTENANCES).update(run, (last) => last && renew(last));
    return { row: renew(stored), now: now().getTime() };
  });
}

async function prepareOutage(ctx: Ctx, stored: Maintenance, now: EpochMs): Promise<Maintenance> {
  const { stopAt, ignoreLimits } = stored.outage!;
  const plannedAt = stored.plannedAt ?? stored.advancedAt;
  const beginsShutdown = now >= stopAt && (plannedAt ?? 0) < stopAt;
  // A server that is being moved or stopped would get the wrong fate.
  const isCalm = Object.values(stored.hosts).every(({ advancingRun }) => advancingRun === undefined);
  const needsPlan =
    listUnprepared(stored, now).length > 0 && (isCalm || beginsShutdown || plannedAt === undefined);
  const planned = needsPlan ? await planOutageAgain(ctx, stored, 'plan the outage again') : stored;
  // Without a notice period, this may be the first run.
  if (needsPlan && now >= stopAt && ignoreLimits)
    await tellOwners(ctx, stored.run, 'tell the owners before the shutdown');
  const updates = await chooseUpdates(ctx, planned, now);
  const row = await changeRow(ctx, 'hand the plan to the hypervisors', (current) =>
    withHostUpdates(
      { ...current, plannedAt: now, ...(updates && { updatedFor: current.outage!.from }) },
      updates ?? [],
    ),
  );
  return takeBackDarkHosts(ctx, row, now);
}
