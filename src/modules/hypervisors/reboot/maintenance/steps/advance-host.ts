/** Does what is due for one host of an outage, and ends. It mails nothing: the next run of the set reports its results. */

import { asSentence } from '../../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import { failingInsteadOfWaiting } from '../../../drain/stop-and-start/steps/without-waiting.ts';
import { formatMaintenanceName } from '../../../names/work.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import {
  isRetirement,
  listOpenHosts,
  type Maintenance,
  maintenancesOf,
  narrowTo,
  withHostUpdates,
} from '../../../tables/maintenances.ts';
import { holdSource, readMaintenances } from '../../../tables/read-holds.ts';
import { findDispute, listAskedBack } from '../disputed-time.ts';
import { findPlanFor, findReturnTime, listUnprepared } from '../due.ts';
import { prepareBoot } from '../updates/steps/prepare-boots.ts';
import { ignoreCancellation } from './advance-maintenance.ts';
import { closeHost } from './close-hosts.ts';
import { runOutageCommands } from './maintenance-commands.ts';
import { moveServers } from './move-servers.ts';
import { returnHost } from './return-host.ts';
import { reviewHosts } from './review-hosts.ts';
import { shutDown } from './shut-down.ts';
import { inNameOf } from './stored-row.ts';

type Opened = { readonly row: Maintenance; readonly now: EpochMs; readonly openHosts: number };

/** Returns the host's part of the row as it was left, or undefined if the host is no longer in the outage. */
export async function advanceHost(ownCtx: Ctx, run: string): Promise<Maintenance | undefined> {
  const name = ownCtx.options.hypervisor;
  await ownCtx.lease(`maintenance ${run} of ${name}`, `it is working on ${name}`).catch(ignoreCancellation);
  const opened = await takeHost(ownCtx, run, name);
  if (opened === null) return undefined;
  const ctx = inNameOf(ownCtx, opened.row);
  const isDueBack = findReturnTime(opened.row, name, opened.now) !== undefined;
  // A retirement lets go of a host whose service has been deleted.
  let row = isDueBack || isRetirement(opened.row) ? await bringBack(ctx, opened, ownCtx.runId) : opened.row;
  // A run that waited for a person or for the end of a freeze would keep the host from its dates.
  if (!isDueBack) row = await takeOut({ ...ctx, ...failingInsteadOfWaiting(ctx) }, name, { ...opened, row });

  await ctx.step(`finish the work on ${name}`, { effect: 'idempotent' }, async ({ table, now }) => {
    const unreported = { run: ownCtx.runId, at: now().getTime() };
    await table(maintenancesOf(name)).update(
      run,
      (last) => last && withHostUpdates({ ...last, unreported }, [[name, { advancingRun: undefined }]]),
    );
  });
  const { stage, problem } = row.hosts[name]!;
  ctx.report({
    headline: `${name} is ${stage.replace('-', ' ')} in ${formatMaintenanceName(row)}.`,
    sections: problem === undefined ? [] : [{ key: 'problem', text: asSentence(problem) }],
  });
  return row;
}

function takeHost(ctx: Ctx, run: string, name: string): Promise<Opened | null> {
  return ctx.step(`read the outage of ${name}`, { effect: 'idempotent' }, async (scope) => {
    const read = async (host?: string) =>
      (await readMaintenances(holdSource(scope), host)).find((one) => one.run === run);
    const row = await read(name);
    if (row?.outage === undefined || !listOpenHosts(row).includes(name)) return null;
    const now = scope.now().getTime();
    if (findDispute(row, now, await scope.disputingTime()) && !listAskedBack(row).includes(name)) return null;
    const taken = { advancingRun: ctx.runId, advancedAt: now };
    await scope
      .table(maintenancesOf(name))
      .update(run, (last) => last && withHostUpdates(last, [[name, taken]]));
    // For its own run, the host is not in other hands.
    const own = withHostUpdates(narrowTo(row, [name]), [[name, { advancingRun: undefined }]]);
    // Only hosts that return share the starts of servers.
    const set = findReturnTime(own, name, now) === undefined ? undefined : await read();
    return { row: own, now, openHosts: listOpenHosts(set ?? own).length };
  });
}

async function takeOut(ctx: Ctx, name: string, { row: stored, now }: Opened): Promise<Maintenance> {
  const plan = findPlanFor(stored, name);
  if (plan === undefined) return stored;
  const { row: closed, whyInService } = await closeHost(ctx, stored, name, now);
  if (listUnprepared(stored, now).length === 0) return runOutageCommands(ctx, closed, name, now);
  if (plan.plannedAt >= plan.stopAt)
    return prepareBoot(ctx, await shutDown(ctx, closed, name, { now, whyInService }), name, now);
  const prepared = await prepareBoot(ctx, closed, name, now);
  return ctx.options.task === 'moves' ? moveServers(ctx, prepared, name) : prepared;
}

async function bringBack(
  ctx: Ctx,
  { row: stored, now, openHosts }: Opened,
  ownRun: string,
): Promise<Maintenance> {
  const {
    row,
    returns: [one],
  } = await reviewHosts(ctx, stored, now);
  return one === undefined ? row : returnHost(ctx, row, one, { now, ownRun, openHosts });
}
