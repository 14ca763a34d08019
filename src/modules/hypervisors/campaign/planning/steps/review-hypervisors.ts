/**
 * Stores the obstacles that a plan has found, from which `status`, `why` and the console show them. What a run finds with
 * other options than the site's appears only in its own report.
 */

import type { Context, StepScope } from '../../../../../core/context.ts';
import type { Fleet } from '../../../../openstack/fleet/cloud.ts';
import type { Reason } from '../../../names/reason.ts';
import { overridesSiteOptions } from '../../../options/settings-fingerprints.ts';
import { readConfiguredSite } from '../../../options/site.ts';
import { readCampaignSite } from '../../../options/site-rules.ts';
import { toCurrentPlan } from '../../../outlook/fleet/current-plan.ts';
import type { HypervisorStatus } from '../../../outlook/fleet/hypervisor-status.ts';
import { hypervisorStatus } from '../../../outlook/fleet/judge-hypervisor.ts';
import { obstacleKey } from '../../../outlook/fleet/obstacles.ts';
import { groupObstructed, type Obstructed } from '../../../outlook/fleet/obstructed.ts';
import { readOpenNeeds } from '../../../outlook/fleet/steps/read-needs.ts';
import { stepSource } from '../../../outlook/fleet/steps/read-view.ts';
import { readStoredFacts, type StoredFacts } from '../../../outlook/fleet/stored-facts.ts';
import type { RebootPlan, RebootPlanInput } from '../../../planner/reboot-plan.ts';
import { waitTermsOf } from '../../../reboot/waits/wait-terms.ts';
import { isOwnReason } from '../../../tables/disable-reason.ts';
import { LAST_SEEN } from '../../../tables/last-seen.ts';
import { withAnswer } from '../../../tables/merge-last-seen.ts';
import { OBSTACLE_AGES, type ObstacleAges, PLAN_OBSTACLES } from '../../../tables/plan-obstacles.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import { SERVER_LISTS } from '../../../tables/servers.ts';
import { recordHypervisorChange } from '../../../tables/steps/record-seen.ts';
import { listPlanObstacles } from '../plan-obstacles.ts';
import { planWithDates } from './plan-with-dates.ts';
import { type PlannerInputSubject, readPlannerInput } from './read-planner-input.ts';

/** Plans these hypervisors as a campaign would now. For use inside a step. */
export async function reviewHypervisors(
  ctx: Context<unknown>,
  scope: StepScope,
  subject: PlannerInputSubject,
): Promise<Obstructed[]> {
  const plannerInput = await readPlannerInput(ctx, scope, subject);
  const plan = await planWithDates(ctx, scope, { site: subject.site, plannerInput });
  return recordObstacles(ctx, scope, { ...subject, plannerInput, plan });
}

interface MadePlan extends Pick<PlannerInputSubject, 'site'> {
  readonly plannerInput: RebootPlanInput;
  readonly plan: RebootPlan;
  /** The plan rests on a deadline that the site does not have. */
  readonly isTryingDeadline?: boolean;
}

/**
 * Stores the obstacles of a plan, and returns the hypervisors that have any. If the run has overridden the site's options,
 * the obstacles to store come from a second plan with those. The result lacks the findings of the stored forecast, which
 * the run is about to replace. Call it inside a step.
 */
export async function recordObstacles(
  ctx: Context<unknown>,
  scope: StepScope,
  { site, plannerInput, plan, isTryingDeadline = false }: MadePlan,
): Promise<Obstructed[]> {
  const usesSiteRules = !isTryingDeadline && !overridesSiteOptions(ctx, site.options, 'plan');
  if (!usesSiteRules) {
    const needs = await readOpenNeeds(scope, Object.keys(plannerInput.needs));
    await reviewHypervisors(ctx, scope, { site: readCampaignSite(ctx), needs });
  }
  await recordServices(scope, plannerInput.fleet);
  const now = scope.now().getTime();
  const siteOfRun = { ...readConfiguredSite(ctx), rules: site.options, armed: plannerInput.armed };
  const stored = await readStoredFacts(stepSource(scope), siteOfRun, now);
  const earlierRows = await scope.table(PLAN_OBSTACLES).all();
  const statuses: HypervisorStatus[] = [];
  for (const [name, foundByPlan] of listPlanObstacles(plan, plannerInput, waitTermsOf(site.options))) {
    const facts = stored.get(name);
    if (facts === undefined) continue;
    const obstacle = foundByPlan && {
      ...foundByPlan,
      reasons: await markOwnerless(scope, name, foundByPlan.reasons),
      at: now,
      fingerprint: siteOfRun.fingerprints?.plan,
    };
    const factsOfRun = usesSiteRules ? facts : withAnswerToThisRun(facts, plannerInput.needs[name]!);
    const currentPlan = obstacle && toCurrentPlan(obstacle);
    const planned = { ...factsOfRun, plan: currentPlan };
    const status = hypervisorStatus(name, { ...planned, whyOutOfReach: undefined }, now);
    statuses.push(status);
    if (!usesSiteRules) continue;
    if (obstacle !== undefined) scope.table(PLAN_OBSTACLES).set(name, obstacle);
    else if (earlierRows.has(name)) scope.table(PLAN_OBSTACLES).delete(name);
    const shown = facts.whyOutOfReach === undefined ? status : hypervisorStatus(name, planned, now);
    recordAges(scope, shown, { before: facts.obstacleAges, mayForget: ctx.acting });
  }
  return groupObstructed(statuses);
}

async function markOwnerless(
  { table }: StepScope,
  name: string,
  reasons: readonly Reason[],
): Promise<readonly Reason[]> {
  if (!reasons.some(({ code }) => code === 'servers-block')) return reasons;
  const listed = (await table(SERVER_LISTS).get(name)) ?? [];
  const ownerless = new Set(
    listed.flatMap(({ id, recipient }) => (recipient && recipient.email === undefined ? id : [])),
  );
  return reasons.map((reason) => {
    if (reason.code !== 'servers-block') return reason;
    const servers = reason.facts.servers.map((server) =>
      ownerless.has(server.id) ? { ...server, isOwnerless: true as const } : server,
    );
    return { ...reason, facts: { servers } };
  });
}

/** A campaign plans again hours after its check of the fleet, or days after a freeze, and then knows more than the views. */
async function recordServices(scope: StepScope, { hypervisors }: Fleet): Promise<void> {
  const lastSeen = await scope.table(LAST_SEEN).all();
  for (const { name, up, disabled } of hypervisors) {
    const seen = lastSeen.get(name);
    if (disabled !== undefined && !isOwnReason(disabled) && seen?.disabled === undefined)
      await recordHypervisorChange(scope, name, { up, disabled });
    else if (up !== seen?.up) await recordHypervisorChange(scope, name, { up });
  }
}

/** Replaces the stored answer of the host with the one that it has given under this run's options. */
function withAnswerToThisRun(facts: StoredFacts, need: RebootNeed): StoredFacts {
  const { seen } = facts;
  return { ...facts, seen: withAnswer(seen, need, seen.answer?.at ?? seen.at) };
}

/** Stores since when each obstacle has existed. Obstacles that are gone are removed only with `mayForget`. */
function recordAges(
  { table }: StepScope,
  { name, obstacles }: HypervisorStatus,
  { before, mayForget }: { readonly before: ObstacleAges | undefined; readonly mayForget: boolean },
): void {
  if (obstacles.length === 0) {
    if (before !== undefined && mayForget) table(OBSTACLE_AGES).delete(name);
    return;
  }
  const since = Object.fromEntries(obstacles.map((obstacle) => [obstacleKey(obstacle), obstacle.since]));
  const keptAges = mayForget ? {} : before?.since;
  table(OBSTACLE_AGES).set(name, { ...before, since: { ...keptAges, ...since } });
}
