/**
 * Does what is due for a maintenance now, and ends. It judges by the row and the present state of the cloud, so it does not
 * matter how many earlier runs have been missed. For an outage it only plans, looks and mails, so no host can delay a mail.
 */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import { isCancelled } from '../../../../../core/steps/try-step.ts';
import { failingInsteadOfWaiting } from '../../../drain/stop-and-start/steps/without-waiting.ts';
import { isPutOff, isStarting } from '../../../notices/outages/outage-entry.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import {
  type HostUpdate,
  listMaintainedServers,
  listOpenHosts,
  MAINTENANCE_CHANGES,
  MAINTENANCES,
  type Maintenance,
  withChanges,
  withHostUpdates,
} from '../../../tables/maintenances.ts';
import { isWithFirstRun } from '../../../tables/read-holds.ts';
import { type Dispute, findDispute, withUndatedReturns } from '../disputed-time.ts';
import { listUnprepared } from '../due.ts';
import { chooseUpdates } from '../updates/steps/prepare-boots.ts';
import { dropIfOutdated } from './drop-outdated.ts';
import { findBootedHosts } from './find-booted.ts';
import { planOutageAgain } from './move-servers.ts';
import { renewPrecautions } from './renew-precautions.ts';
import { returnHost } from './return-host.ts';
import { reviewHosts, takeBackDarkHosts } from './review-hosts.ts';
import { changeRow, finishRow, inNameOf } from './stored-row.ts';
import { tellOperators } from './tell-operators.ts';
import { tellOwners } from './tell-owners.ts';

type Opened = { readonly row: Maintenance; readonly now: EpochMs; readonly dispute?: Dispute | undefined };

/** Returns the row as it was left, or undefined if the maintenance was already over. */
export async function advanceMaintenance(ownCtx: Ctx, run: string): Promise<Maintenance | undefined> {
  const lease = `maintenance ${run}`;
  await ownCtx.lease(lease, 'it is working on the maintenance').catch(ignoreCancellation);
  await dropIfOutdated(ownCtx, run);
  const opened = await takeChanges(ownCtx, run);
  if (opened === null) return undefined;
  const { now } = opened;
  const ctx = inNameOf(ownCtx, opened.row);

  const { dispute } = opened;
  let row = dispute
    ? await returnBootedHosts(ctx, opened.row, dispute)
    : await doWhatIsDue(ctx, ownCtx.runId, opened);
  // A host that returns later than this gets its mails from the next run.
  const isOver = listOpenHosts(row).length === 0;
  // A wrong clock would call a return late, or an outage over.
  if (dispute === undefined || isOver) {
    await tellOwners(ctx, run);
    row = await tellOperators(ownCtx, run, 'tell the operators');
  }

  await ctx.step('finish the work on the maintenance', { effect: 'idempotent' }, async (scope) => {
    if (isOver) return finishRow(scope, run);
    await scope.table(MAINTENANCES).update(run, (last) => {
      const isReported = last?.unreported?.run === opened.row.unreported?.run;
      // What has been left out is due as soon as the clocks agree.
      const advancedAt = dispute ? (last?.advancedAt ?? 0) : now;
      return last && { ...last, advancedAt, unreported: isReported ? undefined : last.unreported };
    });
  });
  await ownCtx.release(lease);
  return row;
}

async function doWhatIsDue(ctx: Ctx, ownRun: string, { row: stored, now }: Opened): Promise<Maintenance> {
  let row = await renewPrecautions(ctx, stored, now);
  // A run that waited for a person or for the end of a freeze would keep all later ones from their dates.
  const punctual = { ...ctx, ...failingInsteadOfWaiting(ctx) };
  if (row.outage !== undefined) row = await prepareOutage(punctual, row, now);
  const reviewed = await reviewHosts(ctx, row, now);
  const [one] = row.outage === undefined ? reviewed.returns : [];
  return one ? await returnHost(ctx, reviewed.row, one, { now, ownRun, openHosts: 1 }) : reviewed.row;
}

/** All that happens while the clocks disagree about the stage of an outage. The runs of the hosts do the rest. */
async function returnBootedHosts(ctx: Ctx, row: Maintenance, dispute: Dispute): Promise<Maintenance> {
  const booted = await ctx.step('find the hypervisors that have booted', { effect: 'read' }, ({ signal }) =>
    findBootedHosts(ctx, row, signal),
  );
  ctx.report({
    headline: 'The clocks of the daemon and Redis disagree, so hypervisors only return from this outage.',
  });
  return changeRow(ctx, 'let the hypervisors return', (current) =>
    withUndatedReturns(current, booted, dispute),
  );
}

/** A cancelled run must replay up to its cleanup. The next disruptive step reports the cancellation. */
export function ignoreCancellation(error: unknown): void {
  if (!isCancelled(error)) throw error;
}

function takeChanges(ctx: Ctx, run: string): Promise<Opened | null> {
  return ctx.step('read the maintenance', { effect: 'idempotent' }, async (scope) => {
    const { table, hasEnded } = scope;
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
    const [row, now] = [renew(stored), scope.now().getTime()];
    return { row, now, dispute: findDispute(row, now, await scope.disputingTime()) };
  });
}

async function prepareOutage(ctx: Ctx, stored: Maintenance, now: EpochMs): Promise<Maintenance> {
  const { stopAt, ignoreLimits } = stored.outage!;
  const plannedAt = stored.plannedAt ?? stored.advancedAt;
  const beginsShutdown = now >= stopAt && (plannedAt ?? 0) < stopAt;
  const servers = listMaintainedServers(stored);
  const hasRestarted = servers.some((server) => isPutOff(stored, server));
  // A server that is being moved, stopped or started would get the wrong fate.
  const isCalm =
    Object.values(stored.hosts).every(({ advancingRun }) => advancingRun === undefined) &&
    !(hasRestarted && servers.some((server) => isStarting(stored, server, now)));
  const needsPlan =
    listUnprepared(stored, now).length > 0 && (isCalm || beginsShutdown || plannedAt === undefined);
  // The new plan forgets that servers were off for the earlier date.
  if (needsPlan && hasRestarted) await tellOwners(ctx, stored.run, 'tell the owners of the starts');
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
