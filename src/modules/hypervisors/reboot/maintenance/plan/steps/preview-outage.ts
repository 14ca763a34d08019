/** Checks a request for an outage, and says what would happen. Changes nothing. For use inside a step. */

import { mapWithLimit } from '../../../../../../common/concurrency-limit.ts';
import { joinClauses } from '../../../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../../../core/context.ts';
import { withOneLogin } from '../../../../../../core/engine/one-login.ts';
import type { StructuredReport } from '../../../../../../core/reports/report.ts';
import { readData } from '../../../../drain/steps/read-data.ts';
import { askHostOfSet, whySetCannotBeSpared } from '../../../../machine/roles/steps/assess-roles.ts';
import type { OtherOutage, OutagePlan, OutageRequest } from '../../../../names/outage-plan.ts';
import type { MaintenanceContext } from '../../../../options/maintenance-options.ts';
import { openNextBoots } from '../../updates/steps/read-next-boots.ts';
import {
  describeOutagePlan,
  describeOutageRefusal,
  describeRetirementPlan,
  describeRetirementRefusal,
} from '../describe-plan.ts';
import { readOutagePlan } from './read-outage-plan.ts';

export const HOSTS_AT_ONCE = 16;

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
  if (request.isFinal) return previewRetirement(ctx, scope, request, forServers);
  const asked = await listHostsUp(ctx, request);
  const readNextBoot = await openNextBoots(ctx, scope);
  const answers = await mapWithLimit(asked, HOSTS_AT_ONCE, (name) =>
    withOneLogin(async () => ({
      host: await askHostOfSet(ctx, scope, name),
      boots: await readNextBoot(name),
    })),
  );
  const hosts = answers.map(({ host }) => host);
  const alsoDown = listAlsoDown(request, others);
  const whys = await whySetCannotBeSpared(ctx, scope, { hosts, alsoDown });
  const refusals = [
    ...forServers.refusals,
    ...whys.map((why) => ({ code: 'cannot-be-spared', why }) as const),
  ];
  const plan = { ...forServers, refusals };
  const boots = answers.flatMap((answer) => answer.boots);
  return {
    plan,
    report: describeOutagePlan(
      request,
      { ...plan, boots },
      { run: ctx.runId, now: scope.now().getTime(), zone: ctx.zone },
    ),
    refusal: refusals.length === 0 ? undefined : joinClauses(...refusals.map(describeOutageRefusal)),
  };
}

/** Nightshift switches no retiring host off, so no role has to spare it. Operators hear of the data that would be lost. */
async function previewRetirement(
  ctx: MaintenanceContext,
  scope: StepScope,
  request: OutageRequest,
  plan: OutagePlan,
): Promise<OutagePreview> {
  const data = await mapWithLimit(await listHostsUp(ctx, request), HOSTS_AT_ONCE, async (name) => {
    const leaving = plan.servers.flatMap(({ id, host }) => (host === name ? id : []));
    return [name, await withOneLogin(() => readData(ctx, scope, name, { keeps: [], leaving }))] as const;
  });
  const reader = { run: ctx.runId, now: scope.now().getTime(), zone: ctx.zone };
  const refusals = plan.refusals.map(describeRetirementRefusal);
  return {
    plan,
    report: describeRetirementPlan(request, { ...plan, data }, reader),
    refusal: joinClauses(...refusals) || undefined,
  };
}

export async function listHostsUp(
  { cloud }: MaintenanceContext,
  { hosts }: OutageRequest,
): Promise<string[]> {
  const up = new Set((await cloud.hypervisors()).flatMap(({ name, up }) => (up ? name : [])));
  return hosts.filter((name) => up.has(name));
}

/** The hosts of the other maintenances that overlap this outage. */
export function listAlsoDown(request: OutageRequest, others: readonly OtherOutage[]): string[] {
  return others
    .filter(({ from, until }) => (from ?? 0) < request.until && request.from < (until ?? Infinity))
    .flatMap((other) => other.hosts);
}
