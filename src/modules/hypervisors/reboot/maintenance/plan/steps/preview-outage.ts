/** Checks a request for an outage, and says what would happen. Changes nothing. For use inside a step. */

import { joinClauses } from '../../../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../../../core/context.ts';
import type { StructuredReport } from '../../../../../../core/reports/report.ts';
import { whySetCannotBeSpared } from '../../../../machine/roles/steps/assess-roles.ts';
import type { OtherOutage, OutagePlan, OutageRequest } from '../../../../names/outage-plan.ts';
import type { MaintenanceContext } from '../../../../options/maintenance-options.ts';
import { readNextBoots } from '../../updates/steps/read-next-boots.ts';
import { describeOutagePlan, describeOutageRefusal } from '../describe-plan.ts';
import { readOutagePlan } from './read-outage-plan.ts';

interface OutagePreview {
  readonly plan: OutagePlan;
  readonly report: StructuredReport;
  /** All refusals in words. */
  readonly refusal: string | undefined;
}

export async function previewOutage(
  ctx: MaintenanceContext,
  scope: StepScope,
  request: OutageRequest,
  others: readonly OtherOutage[],
): Promise<OutagePreview> {
  const forServers = await readOutagePlan(ctx, scope, request, others);
  const up = new Set((await ctx.cloud.hypervisors()).flatMap(({ name, up }) => (up ? name : [])));
  const hosts = request.hosts.filter((name) => up.has(name));
  const alsoDown = others
    .filter(({ from, until }) => (from ?? 0) < request.until && request.from < (until ?? Infinity))
    .flatMap((other) => other.hosts);
  const whys = await whySetCannotBeSpared(ctx, scope, { hosts, alsoDown }, ctx.options);
  const refusals = [
    ...forServers.refusals,
    ...whys.map((why) => ({ code: 'cannot-be-spared', why }) as const),
  ];
  const plan = { ...forServers, refusals };
  const boots = await readNextBoots(ctx, scope, hosts);
  return {
    plan,
    report: describeOutagePlan(request, { ...plan, boots }, { now: scope.now().getTime(), zone: ctx.zone }),
    refusal: refusals.length === 0 ? undefined : joinClauses(...refusals.map(describeOutageRefusal)),
  };
}
