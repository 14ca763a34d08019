/** Keeps a run that another one has started open until its maintenance is over, because the later steps count on that. */

import { plainName } from '../../../../../common/names.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { isCancelled } from '../../../../../core/steps/try-step.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { MAINTENANCE_CHANGES, type Maintenance } from '../../../tables/maintenances.ts';
import { holdSource, readMaintenances } from '../../../tables/read-holds.ts';

/** A cancellation ends the maintenance too. */
export async function awaitEnd(
  ctx: Ctx,
  { name, hosts }: Pick<Maintenance, 'name' | 'hosts'>,
): Promise<void> {
  // A run that has repeated an outage has no row of its own.
  const isRepeated = (row: Maintenance): boolean =>
    ctx.options.from !== undefined &&
    row.reason === plainName(ctx.options.reason, 1000) &&
    Object.keys(hosts).every((host) => host in row.hosts);
  const findOpen = async (scope: StepScope) => {
    const rows = await readMaintenances(holdSource(scope));
    return rows.find(({ run }) => run === ctx.runId) ?? rows.find(isRepeated);
  };
  let needsOperator = false;
  const wait = {
    why: () =>
      needsOperator ? `an operator to run: nightshift undrain ${name}` : 'the end of the maintenance',
    withinMs: Number.POSITIVE_INFINITY,
    everyMs: Math.min(ctx.options.waitPollSeconds * 1000, 5 * MINUTE_MS),
    label: 'Wait for the end of the maintenance',
  };
  try {
    await ctx.waitUntil('wait for the end', wait, async (scope) => {
      const row = await findOpen(scope);
      needsOperator = Object.values(row?.hosts ?? {}).some(({ waitsForOperator }) => waitsForOperator);
      return row === undefined ? true : undefined;
    });
  } catch (error) {
    if (!isCancelled(error)) throw error;
    await ctx.step('end the maintenance early', { effect: 'idempotent' }, async (scope) => {
      const row = await findOpen(scope);
      if (row === undefined) return;
      const request = { by: ctx.trigger.by ?? row.by, at: scope.now().getTime(), acceptChanges: false };
      const change = { kind: 'cancel', run: row.run, ...request } as const;
      scope.table(MAINTENANCE_CHANGES).set(`${name} ${ctx.runId}`, change);
    });
    throw error;
  }
}
