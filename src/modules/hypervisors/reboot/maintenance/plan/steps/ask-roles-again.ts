/** Asks the roles of an outage's hosts again before its date, while operators can still act. For use inside a step. */

import { mapWithLimit } from '../../../../../../common/concurrency-limit.ts';
import { HOUR_MS } from '../../../../../../common/time/duration.ts';
import type { StepScope } from '../../../../../../core/context.ts';
import { askHostOfSet, whySetCannotBeSpared } from '../../../../machine/roles/steps/assess-roles.ts';
import type { OtherOutage, OutageRequest } from '../../../../names/outage-plan.ts';
import type { MaintenanceContext } from '../../../../options/maintenance-options.ts';
import type { Maintenance } from '../../../../tables/maintenances.ts';
import { HOSTS_AT_ONCE, listAlsoDown, listHostsUp } from './preview-outage.ts';

/** An outage has a run at least once a day, and each hour while it is behind. */
const ASK_AFTER_MS = 12 * HOUR_MS;

export async function askRolesAgain(
  ctx: MaintenanceContext,
  scope: StepScope,
  row: Maintenance,
  { request, others }: { readonly request: OutageRequest; readonly others: readonly OtherOutage[] },
): Promise<Maintenance> {
  const outage = row.outage!;
  const now = scope.now().getTime();
  if (now >= outage.stopAt || now < (outage.roles?.askedAt ?? row.since) + ASK_AFTER_MS) return row;
  const names = await listHostsUp(ctx, request);
  const hosts = await mapWithLimit(names, HOSTS_AT_ONCE, (name) => askHostOfSet(ctx, scope, name));
  const alsoDown = listAlsoDown(request, others);
  const refusals = await whySetCannotBeSpared(ctx, scope, { hosts, alsoDown });
  return { ...row, outage: { ...outage, roles: { askedAt: now, refusals } } };
}
