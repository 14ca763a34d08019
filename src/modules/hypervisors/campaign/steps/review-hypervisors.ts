/** Stores the obstacles that a plan has found, and gives the state that every view will show from then on. */

import type { Context, StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { runOf } from '../../compute-service/disable-reason.ts';
import { waitTermsOf } from '../../drain/wait-report.ts';
import type { Campaign, CampaignSite } from '../../options/campaign-options.ts';
import { planReboots } from '../../reboot/plan/reboot-order.ts';
import type { RebootPlan, RebootQuestion } from '../../reboot/plan/reboot-plan.ts';
import { type HypervisorStatus, hypervisorStatus } from '../../state/hypervisor-status.ts';
import { obstacleKey } from '../../state/obstacles.ts';
import { groupObstructed, namesIn, type Obstructed } from '../../state/obstructed.ts';
import { type FactSource, readStoredFacts } from '../../state/stored-facts.ts';
import { isRebootedSince, LAST_SEEN } from '../../tables/last-seen.ts';
import { MAINTENANCES } from '../../tables/maintenances.ts';
import { OBSTACLE_AGES, type ObstacleAges, PLAN_OBSTACLES } from '../../tables/plan-obstacles.ts';
import { REBOOTS } from '../../tables/reboots.ts';
import { WAITS } from '../../tables/waits.ts';
import { type CampaignResult, needsLeft, type TakenByOthers } from '../night-tally.ts';
import { obstaclesIn } from '../plan-obstacles.ts';
import { PLANNER, type QuestionSubject, readQuestion } from './read-question.ts';

/**
 * Adds the obstacles that are left after the night's work, which may have cleared some and found others. If the cloud
 * cannot be read now, those of the plan stand.
 */
export async function reviewNight<Night extends CampaignResult>(ctx: Campaign, night: Night): Promise<Night> {
  const { plan, outcomes, startedWaits = [], waitRuns } = night;
  if (outcomes.length + startedWaits.length === 0) return { ...night, obstructed: plan.obstructed };
  const reviewed = await tryStep(() =>
    ctx.step('review the night', { effect: 'read', retry: { tries: 1 } }, async (scope) => {
      const needs = await readNeedsLeft(scope, night);
      const obstructed = await reviewHypervisors(ctx, scope, { site: ctx, needs, waitRuns });
      return { obstructed, byOthers: await readTakenByOthers(scope, night, obstructed) };
    }),
  );
  return { ...night, ...(reviewed.ok ? reviewed.value : { obstructed: plan.obstructed }) };
}

async function readTakenByOthers(
  scope: StepScope,
  night: CampaignResult,
  obstructed: readonly Obstructed[],
): Promise<TakenByOthers> {
  const stored = await readStoredFacts(factsIn(scope), scope.now());
  const [began = ''] = scope.journal().map(({ startedAt }) => startedAt);
  const failed = night.outcomes.flatMap(({ name, verdict }) => (verdict === 'failed' ? [name] : []));
  const explained = new Set([...failed, ...namesIn(obstructed)]);
  const rebooted: string[] = [];
  const inProgress: string[] = [];
  for (const [name, { need }] of Object.entries(needsLeft(night))) {
    const facts = stored.get(name);
    if (need !== 'yes' || facts === undefined || explained.has(name)) continue;
    if (facts.reboot?.verdict === 'done' && facts.reboot.at >= began) rebooted.push(name);
    else if (hypervisorStatus(name, facts).label === 'in-progress') inProgress.push(name);
  }
  return { rebooted, inProgress };
}

/** Also leaves out the hypervisors that were rebooted during the night because an earlier wait had ended. */
export async function readNeedsLeft(
  { table }: StepScope,
  night: CampaignResult,
): Promise<RebootQuestion['needs']> {
  const [seen, reboots] = await Promise.all([table(LAST_SEEN).all(), table(REBOOTS).all()]);
  const left = Object.entries(needsLeft(night));
  return Object.fromEntries(
    left.filter(([name]) => !isRebootedSince(seen.get(name)?.answer, reboots.get(name))),
  );
}

/** Plans these hypervisors as a campaign would now. For use inside a step. */
export async function reviewHypervisors(
  ctx: Context<unknown>,
  scope: StepScope,
  subject: QuestionSubject,
): Promise<Obstructed[]> {
  const question = await readQuestion(ctx, scope, subject);
  const plan = await scope.compute(PLANNER, planReboots, question);
  return recordObstacles(ctx, scope, { site: subject.site, question, plan });
}

/** Returns the hypervisors of the question that have obstacles. For use inside a step. */
export async function recordObstacles(
  { acting }: Pick<Context<unknown>, 'acting'>,
  scope: StepScope,
  {
    site,
    question,
    plan,
  }: { readonly site: CampaignSite; readonly question: RebootQuestion; readonly plan: RebootPlan },
): Promise<Obstructed[]> {
  const stored = await readStoredFacts(factsIn(scope), scope.now());
  const statuses: HypervisorStatus[] = [];
  for (const [name, obstacle] of obstaclesIn(plan, question, waitTermsOf(site.options))) {
    const facts = stored.get(name);
    if (facts === undefined) continue;
    const status = hypervisorStatus(name, { ...facts, obstacle }, scope.now().toISOString());
    statuses.push(status);
    if (obstacle !== undefined) scope.table(PLAN_OBSTACLES).set(name, obstacle);
    else if (facts.obstacle !== undefined) scope.table(PLAN_OBSTACLES).delete(name);
    recordAges(scope, status, { before: facts.ages, mayForget: acting || status.state === 'up-to-date' });
  }
  return groupObstructed(statuses);
}

/** The hypervisors that have obstacles according to the tables. For use inside a step. */
export async function readObstructed(scope: StepScope): Promise<Obstructed[]> {
  const stored = await readStoredFacts(factsIn(scope), scope.now());
  return groupObstructed([...stored].map(([name, facts]) => hypervisorStatus(name, facts)));
}

function recordAges(
  { table }: StepScope,
  { name, obstacles }: HypervisorStatus,
  { before, mayForget }: { readonly before: ObstacleAges | undefined; readonly mayForget: boolean },
): void {
  if (obstacles.length === 0) {
    if (before !== undefined && mayForget) table(OBSTACLE_AGES).delete(name);
    return;
  }
  const since = Object.fromEntries(obstacles.map((one) => [obstacleKey(one), one.since]));
  table(OBSTACLE_AGES).set(name, { ...before, since: { ...(!mayForget && before?.since), ...since } });
}

/**
 * A step cannot see leases, but a run that works on a hypervisor has put its id into the disable reason. A survey that
 * overlapped the start of a wait has not seen that reason, so the record of the wait counts as well.
 */
function factsIn({ table, hasEnded }: StepScope): FactSource {
  const ifOpen = async (run: string | undefined) =>
    run === undefined || (await hasEnded(run)) ? undefined : run;
  return {
    rows: (name) => table(name).all(),
    async holders(hypervisors) {
      const waits = await table(WAITS).all();
      return Promise.all(
        hypervisors.map(([name, { disabled = '' }]) => ifOpen(runOf(disabled) ?? waits.get(name)?.run)),
      );
    },
    async maintenances() {
      const all = [...(await table(MAINTENANCES).all()).values()];
      const open = await Promise.all(all.map(({ run }) => ifOpen(run)));
      return all.filter((_, i) => open[i] !== undefined);
    },
  };
}
