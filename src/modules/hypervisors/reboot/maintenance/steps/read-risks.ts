/** Reads what would hold the shutdown of an outage. For use inside a step. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { messageOf } from '../../../../../common/errors.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { isHeldByFreeze } from '../../../../../core/engine/job-activity.ts';
import { DRAIN_JOB } from '../../../names/jobs.ts';
import type { OutageFault } from '../../../names/outage-plan.ts';
import type { MaintenanceContext as Ctx } from '../../../options/maintenance-options.ts';
import { listOutageRisks, type OutageRisk } from '../../../outlook/maintenances/outage-risks.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import type { Maintenance } from '../../../tables/maintenances.ts';
import { probeSilences } from '../../hold-off/steps/silences.ts';
import { HOSTS_AT_ONCE } from '../plan/steps/preview-outage.ts';
import { readNeedForMaintenance } from './plan-maintenance.ts';

/** With the faults that the last planning has stored. */
export async function readRisks(ctx: Ctx, scope: StepScope, row: Maintenance): Promise<OutageRisk[]> {
  if (row.outage === undefined) return [];
  const seen = typeof ctx.armed === 'boolean' ? undefined : await scope.table(LAST_SEEN).all();
  const permission = {
    isFrozen: isHeldByFreeze(await scope.activityOf(DRAIN_JOB)),
    isDryRun: ctx.scheduleOf?.(DRAIN_JOB).isDryRun ?? false,
    armedOf: (job: string) => ctx.scheduleOf?.(job).armed ?? ctx.armed,
    aggregatesOf: (host: string) => seen?.get(host)?.aggregates,
  };
  return listOutageRisks(row, permission, scope.now().getTime());
}

/** Asks each host what its shutdown will ask first. */
export async function findSshFaults(
  ctx: Ctx,
  scope: StepScope,
  names: readonly string[],
): Promise<(OutageFault & { code: 'unreachable' })[]> {
  const answers = await mapWithLimit(names, HOSTS_AT_ONCE, async (name) => {
    const need = await readNeedForMaintenance(ctx, name, scope);
    return need.need === 'unclear' ? [{ name, why: need.why }] : [];
  });
  const silent = answers.flat();
  if (silent.length === 0) return [];
  return [{ code: 'unreachable', hosts: silent.map(({ name }) => name), why: silent[0]!.why }];
}

export async function findAlertmanagerFault(ctx: Ctx, { signal }: StepScope): Promise<OutageFault[]> {
  try {
    await probeSilences(ctx);
    return [];
  } catch (error) {
    signal.throwIfAborted();
    return [{ code: 'alertmanager', why: messageOf(error) }];
  }
}
