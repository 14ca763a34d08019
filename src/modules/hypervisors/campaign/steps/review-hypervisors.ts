/**
 * Stores the obstacles that a plan has found, from which `status`, `why` and the console show them. A trial is a run
 * whose options differ from the site's rules. Its findings appear only in its own report, and are never stored.
 */

import type { Context, StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { waitTermsOf } from '../../drain/wait-report.ts';
import { Verdict } from '../../names/verdict.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import { readCampaignSite } from '../../options/site-rules.ts';
import { planReboots } from '../../reboot/plan/reboot-order.ts';
import type { RebootPlan, RebootPlanInput } from '../../reboot/plan/reboot-plan.ts';
import { type HypervisorStatus, hypervisorStatus } from '../../state/hypervisor-status.ts';
import { obstacleKey } from '../../state/obstacles.ts';
import { groupObstructed, namesIn, type Obstructed } from '../../state/obstructed.ts';
import { overridesSiteOptions } from '../../state/settings-fingerprints.ts';
import { readConfiguredSite } from '../../state/site.ts';
import { readOpenNeeds } from '../../state/steps/read-needs.ts';
import { stepSource } from '../../state/steps/read-view.ts';
import { readRunStart } from '../../state/steps/run-start.ts';
import { readStoredFacts, type StoredFacts } from '../../state/stored-facts.ts';
import { withAnswer } from '../../tables/last-seen.ts';
import { OBSTACLE_AGES, type ObstacleAges, PLAN_OBSTACLES } from '../../tables/plan-obstacles.ts';
import type { RebootNeed } from '../../tables/reboot-need.ts';
import { type CampaignResult, listRemainingNeeds, type TakenByOthers } from '../night-tally.ts';
import { listPlanVerdicts } from '../plan-obstacles.ts';
import { PLANNER, type PlannerInputSubject, readPlannerInput } from './read-planner-input.ts';

/**
 * Adds the obstacles that are left after the night's work, which may have cleared some and found others. If the cloud
 * cannot be read now, those of the plan stand.
 */
export async function reviewNight<Night extends CampaignResult>(ctx: Campaign, night: Night): Promise<Night> {
  const { plan, outcomes, startedWaits = [], waitRuns } = night;
  const hasDoneNothing = outcomes.length + startedWaits.length === 0 && !plan.announcements?.length;
  if (hasDoneNothing && !dependsOnOwnerMails(ctx, plan)) return { ...night, obstructed: plan.obstructed };
  const label = 'List the obstacles that are left';
  const reviewed = await tryStep(() =>
    ctx.step('review the night', { effect: 'read', retry: { tries: 1 }, label }, async (scope) => {
      // The answers to a trial are not stored, so only its own run knows them.
      const needs = overridesSiteOptions(ctx, ctx.options, 'need')
        ? listRemainingNeeds(night)
        : await readOpenNeeds(scope, ctx.options.hosts);
      const obstructed = await reviewHypervisors(ctx, scope, {
        site: ctx,
        needs,
        waitRuns,
        deadline: plan.deadline,
      });
      return { obstructed, byOthers: await readTakenByOthers(ctx, scope, night, obstructed) };
    }),
  );
  return { ...night, ...(reviewed.ok ? reviewed.value : { obstructed: plan.obstructed }) };
}

/** The plan is older than the run's mails to owners, and after a freeze it may be older than its own dates. */
function dependsOnOwnerMails({ options }: Campaign, { obstructed = [] }: CampaignResult['plan']): boolean {
  const obstacles = obstructed.flatMap((group) => group.obstacles);
  return (
    options.owners !== undefined &&
    obstacles.some(({ code, server }) => code === 'restart-planned' || server !== undefined)
  );
}

async function readTakenByOthers(
  ctx: Campaign,
  scope: StepScope,
  night: CampaignResult,
  obstructed: readonly Obstructed[],
): Promise<TakenByOthers> {
  const stored = await readStoredFacts(stepSource(scope), readConfiguredSite(ctx), scope.now().getTime());
  const runStartedAt = readRunStart(scope);
  const failed = night.outcomes.flatMap(({ name, verdict }) => (verdict === Verdict.failed ? [name] : []));
  const explained = new Set([...failed, ...namesIn(obstructed)]);
  const rebooted: string[] = [];
  const inProgress: string[] = [];
  for (const [name, { need }] of Object.entries(listRemainingNeeds(night))) {
    const facts = stored.get(name);
    if (need !== 'yes' || facts === undefined || explained.has(name)) continue;
    if (facts.reboot?.verdict === Verdict.rebooted && facts.reboot.at >= runStartedAt) rebooted.push(name);
    else if (hypervisorStatus(name, facts).label === 'in-progress') inProgress.push(name);
  }
  return { rebooted, inProgress };
}

/** Plans these hypervisors as a campaign would now. For use inside a step. */
export async function reviewHypervisors(
  ctx: Context<unknown>,
  scope: StepScope,
  subject: PlannerInputSubject,
): Promise<Obstructed[]> {
  const plannerInput = await readPlannerInput(ctx, scope, subject);
  const plan = await scope.compute(PLANNER, planReboots, plannerInput);
  return recordObstacles(ctx, scope, { ...subject, plannerInput, plan });
}

interface MadePlan extends Pick<PlannerInputSubject, 'site' | 'waitRuns'> {
  readonly plannerInput: RebootPlanInput;
  readonly plan: RebootPlan;
}

/**
 * Stores the obstacles of a plan, and returns the hypervisors that have any. For a trial, the obstacles to store come
 * from a second plan with the site's rules. Call it inside a step.
 */
export async function recordObstacles(
  ctx: Context<unknown>,
  scope: StepScope,
  { site, plannerInput, plan, waitRuns }: MadePlan,
): Promise<Obstructed[]> {
  const usesSiteRules = !overridesSiteOptions(ctx, site.options, 'plan');
  if (!usesSiteRules) {
    const needs = await readOpenNeeds(scope, Object.keys(plannerInput.needs));
    await reviewHypervisors(ctx, scope, { site: readCampaignSite(ctx), needs, waitRuns });
  }
  const now = scope.now().getTime();
  const siteOfRun = { ...readConfiguredSite(ctx), rules: site.options, armed: plannerInput.armed };
  const stored = await readStoredFacts(stepSource(scope), siteOfRun, now);
  const earlierRows = await scope.table(PLAN_OBSTACLES).all();
  const statuses: HypervisorStatus[] = [];
  for (const [name, planVerdict] of listPlanVerdicts(plan, plannerInput, waitTermsOf(site.options))) {
    const facts = stored.get(name);
    if (facts === undefined) continue;
    const obstacle = planVerdict && {
      ...planVerdict,
      at: now,
      fingerprint: siteOfRun.fingerprints?.plan,
    };
    const factsOfRun = usesSiteRules ? facts : withTrialAnswer(facts, plannerInput.needs[name]!);
    const status = hypervisorStatus(name, { ...factsOfRun, plan: obstacle }, now);
    statuses.push(status);
    if (!usesSiteRules) continue;
    if (obstacle !== undefined) scope.table(PLAN_OBSTACLES).set(name, obstacle);
    else if (earlierRows.has(name)) scope.table(PLAN_OBSTACLES).delete(name);
    recordAges(scope, status, { before: facts.obstacleAges, mayForget: ctx.acting });
  }
  return groupObstructed(statuses);
}

/** Replaces the stored answer of the host with the one that the trial has received. */
function withTrialAnswer(facts: StoredFacts, need: RebootNeed): StoredFacts {
  const { seen } = facts;
  return { ...facts, seen: withAnswer(seen, need, seen.answer?.at ?? seen.at), whyOutOfReach: undefined };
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
  const since = Object.fromEntries(
    obstacles.map((obstacle) => [obstacleKey(obstacle), Date.parse(obstacle.since)]),
  );
  const keptAges = mayForget ? {} : before?.since;
  table(OBSTACLE_AGES).set(name, { ...before, since: { ...keptAges, ...since } });
}
