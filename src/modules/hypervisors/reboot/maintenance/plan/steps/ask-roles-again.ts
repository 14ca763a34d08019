/** Asks the hosts of an outage, their roles and Alertmanager again before its date, while operators can still act. For use inside a step. */

import { mapWithLimit } from '../../../../../../common/concurrency-limit.ts';
import { HOUR_MS } from '../../../../../../common/time/duration.ts';
import type { StepScope } from '../../../../../../core/context.ts';
import { askHostOfSet, whySetCannotBeSpared } from '../../../../machine/roles/steps/assess-roles.ts';
import type { OtherOutage, OutageRequest } from '../../../../names/outage-plan.ts';
import type { MaintenanceContext } from '../../../../options/maintenance-options.ts';
import type { Maintenance } from '../../../../tables/maintenances.ts';
import { hasFaults } from '../../renewals.ts';
import { findAlertmanagerFault, findSshFaults } from '../../steps/read-risks.ts';
import { HOSTS_AT_ONCE, listAlsoDown, listHostsUp } from './preview-outage.ts';

/** An outage has a run at least once a day, and each hour while it is behind. */
const ASK_AFTER_MS = 12 * HOUR_MS;
const ASK_AFTER_FAULT_MS = HOUR_MS / 2;

export async function askRolesAgain(
  ctx: MaintenanceContext,
  scope: StepScope,
  row: Maintenance,
  { request, others }: { readonly request: OutageRequest; readonly others: readonly OtherOutage[] },
): Promise<Maintenance> {
  const outage = row.outage!;
  const now = scope.now().getTime();
  if (now >= outage.stopAt || outage.isFinal) return row;
  const ofAlertmanager = await findAlertmanagerFault(ctx, scope);
  const ofHosts = (outage.faults ?? []).filter(({ code }) => code !== 'alertmanager');
  const afterMs = hasFaults({ ...outage, faults: ofHosts }) ? ASK_AFTER_FAULT_MS : ASK_AFTER_MS;
  if (now < (outage.roles?.askedAt ?? row.since) + afterMs)
    return { ...row, outage: { ...outage, faults: [...ofHosts, ...ofAlertmanager] } };

  // An earlier maintenance may have switched a host off.
  const inRepair = others.flatMap(({ from, hosts }) => ((from ?? 0) <= now ? hosts : []));
  const names = (await listHostsUp(ctx, request)).filter((name) => !inRepair.includes(name));
  const unreachable = await findSshFaults(ctx, scope, names);
  const answering = names.filter((name) => !unreachable.some((fault) => fault.hosts.includes(name)));
  const hosts = await mapWithLimit(answering, HOSTS_AT_ONCE, (name) => askHostOfSet(ctx, scope, name));
  const refusals = await whySetCannotBeSpared(ctx, scope, { hosts, alsoDown: listAlsoDown(request, others) });
  const faults = [...unreachable, ...ofAlertmanager];
  return { ...row, outage: { ...outage, roles: { askedAt: now, refusals }, faults } };
}
