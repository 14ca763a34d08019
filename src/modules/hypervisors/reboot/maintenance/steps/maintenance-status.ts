/** The status of a maintenance as others see it: in its table, in the report of its run, and by mail. */

import { quoteReason } from '../../../../../common/text/no-reason.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { operatorMail } from '../../../../../core/reports/operator-mail.ts';
import type { StructuredReport } from '../../../../../core/reports/report.ts';
import { NEEDS_ATTENTION } from '../../../names/needs-attention.ts';
import type { MaintenanceContext } from '../../../options/maintenance-options.ts';
import { MAINTENANCE_CHANGES, MAINTENANCES, type Maintenance } from '../../../tables/maintenances.ts';
import { describeMaintenance, formatStaying } from '../maintenance-report.ts';

/** For use inside a step, so that a replay does not show an earlier status again. */
export function publishMaintenanceStatus(
  ctx: MaintenanceContext,
  maintenance: Maintenance,
  { table }: StepScope,
): void {
  const { hypervisor, state, problem, reason, by, staying } = maintenance;
  table(MAINTENANCES).set(hypervisor, maintenance);
  const verdict = state === NEEDS_ATTENTION ? state : 'in maintenance';
  ctx.note({
    subject: `hypervisor ${hypervisor}`,
    verdict,
    why: joinClauses(problem ?? quoteReason(`drained by ${by}`, reason), formatStaying(staying)),
  });
  if (state !== 'draining') ctx.report(describeMaintenance(maintenance, ctx.zone));
}

export async function clearMaintenanceStatus(ctx: MaintenanceContext, name: string): Promise<void> {
  await ctx.step('end the maintenance', { effect: 'idempotent' }, async ({ table }) => {
    if ((await table(MAINTENANCES).get(name))?.run !== ctx.runId) return;
    table(MAINTENANCES).delete(name);
    table(MAINTENANCE_CHANGES).delete(name);
  });
}

export async function notifyOperators(
  ctx: MaintenanceContext,
  key: string,
  report: StructuredReport,
  { subject, reportsFailure = false }: { readonly subject: string; readonly reportsFailure?: boolean },
): Promise<void> {
  if (ctx.operators.length === 0) return;
  await ctx.mail(key, { ...operatorMail(ctx, subject, report), reportsFailure });
}
