/** Lets the steps of any run read and write a maintenance, and act in the name of the run that has stored it. */

import { PermanentError } from '../../../../../common/errors.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { STANDING_RUNS } from '../../../../../core/engine/runs/standing-runs.ts';
import { purposeOfMaintenance } from '../../../names/purpose.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { maintenanceReason } from '../../../tables/disable-reason.ts';
import { FINISHED_MAINTENANCES, toFinished } from '../../../tables/finished-maintenances.ts';
import {
  MAINTENANCES,
  type MaintainedHost,
  type Maintenance,
  maintenancesOf,
  narrowTo,
  type ServerUpdate,
  withHostUpdates,
  withServerUpdates,
} from '../../../tables/maintenances.ts';
import { mergeRows } from '../merge-rows.ts';
import { recordFinish, recordPlan, recordRowChanges } from './record-changes.ts';

/** Reasons in Nova, silences, hand-back files and the history of servers then name one run, whichever has acted. */
export function inNameOf(ctx: Ctx, row: Pick<Maintenance, 'run' | 'reason' | 'name' | 'outage'>): Ctx {
  const { run, reason } = row;
  const { handback } = ctx;
  return {
    ...ctx,
    runId: run,
    purpose: purposeOfMaintenance(row),
    disableReason: maintenanceReason(run, reason),
    handback: {
      ...handback,
      write: (subject, lines, recovery) => handback.write(subject, lines, recovery && { ...recovery, run }),
      clear: (subject, options = { writtenBy: [run] }) => handback.clear(subject, options),
    },
  };
}

export async function storeRow(table: StepScope['table'], row: Maintenance): Promise<void> {
  await recordPlan({ table }, row);
  table(MAINTENANCES).set(row.run, row);
  table(STANDING_RUNS).set(row.run, 'in force');
}

/** Moves the row to the finished ones. `givenUp` says why its hypervisors are not back. */
export async function finishRow(
  { table, now }: Pick<StepScope, 'table' | 'now'>,
  run: string,
  givenUp?: string,
): Promise<void> {
  const row = await table(MAINTENANCES).get(run);
  if (row !== undefined) await recordFinish({ table }, row, now().getTime(), givenUp);
  if (row !== undefined) table(FINISHED_MAINTENANCES).set(run, toFinished(row, now().getTime(), givenUp));
  await table(MAINTENANCES).update(run, () => undefined);
  table(STANDING_RUNS).delete(run);
}

/**
 * A step that changes the row of `ctx.runId`, and keeps what other runs write meanwhile. The run of a host knows that host
 * best, so it prevails. It gets back only its own part, which keeps its journal small.
 */
export function changeRow(
  ctx: Ctx,
  key: string,
  change: (row: Maintenance, scope: StepScope) => Maintenance | Promise<Maintenance>,
): Promise<Maintenance> {
  return ctx.step<Maintenance>(key, { effect: 'idempotent' }, async (scope) => {
    const host = ctx.options.task === undefined ? undefined : ctx.options.hypervisor;
    const row = await scope.table(maintenancesOf(host)).get(ctx.runId);
    if (row === undefined) throw new PermanentError('the maintenance is no longer stored');
    const changed = await change(row, scope);
    await writeChanges(scope, row, changed, host);
    return host === undefined ? changed : narrowTo(changed, [host]);
  });
}

export function changeHost(
  ctx: Ctx,
  key: string,
  name: string,
  {
    servers = [],
    ...host
  }: Partial<MaintainedHost> & { readonly servers?: readonly ServerUpdate[] | undefined },
): Promise<Maintenance> {
  return changeRow(ctx, key, (row) => withServerUpdates(withHostUpdates(row, [[name, host]]), servers));
}

/** For use inside a step. `host` is set in the run of one host. */
export async function writeChanges(
  { table }: Pick<StepScope, 'table'>,
  before: Maintenance,
  own: Maintenance,
  host?: string,
): Promise<void> {
  await recordRowChanges({ table }, before, own);
  return table(maintenancesOf(host)).update(
    before.run,
    (stored) => stored && mergeRows({ before, own, stored }, host !== undefined),
  );
}
