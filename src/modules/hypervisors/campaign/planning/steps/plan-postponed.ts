/** Plans postponed hypervisors again during the night. */
import type { StepScope } from '../../../../../core/context.ts';
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { planReboots } from '../../../planner/reboot-order.ts';
import type { LeftOutHypervisor, PlannedReboot, RebootPlanInput } from '../../../planner/reboot-plan.ts';
import { hasRunForEachRing } from '../../../planner/rings/rings.ts';
import { listLostTurns, listOwedTurns, listQueued, nextRunKey } from '../../campaign-progress.ts';
import type { CampaignNight } from '../../steps/campaign-night.ts';
import { learnFromReboots } from './learn-from-reboots.ts';
import { readPendingNeeds } from './read-pending-needs.ts';
import { PLANNER, readPlannerInput } from './read-planner-input.ts';

/** `label` makes the keys of the checks before this hypervisor differ from those of its earlier turn. */
export type NewTurn = PlannedReboot & { readonly label: string };

interface Request {
  readonly key: string;
  /** The hypervisors that may get a turn. */
  readonly only: readonly string[];
  /** Even a first turn gets the keys of a new one. */
  readonly countsAsNewTurn?: boolean;
}

type NewPlan = {
  readonly order: readonly PlannedReboot[];
  /** The answers with which the hypervisors of the order were planned. */
  readonly needs: RebootPlanInput['needs'];
  /** When each hypervisor may go that has to wait until later in the night. */
  readonly laterTonight: Readonly<Record<string, string>>;
};

/** Returns the hypervisors that can go now, and adds them to the night's order. If the cloud cannot be read, it returns none. */
export async function planPostponed(
  ctx: CampaignContext,
  night: CampaignNight,
  { key, only, countsAsNewTurn = false }: Request,
): Promise<NewTurn[]> {
  const label = 'Check which postponed hypervisors can be drained now';
  const replanned = await tryStep(() =>
    ctx.step<NewPlan>(key, { effect: 'read', label }, (scope) => planAgain(ctx, scope, night, only)),
  );
  night.planError = replanned.ok ? undefined : replanned.error;
  if (!replanned.ok) return [];
  const plan = replanned.value;
  for (const { name } of plan.order)
    if (countsAsNewTurn || night.outcomes.some((outcome) => outcome.name === name))
      night.newTurns.set(name, (night.newTurns.get(name) ?? 0) + 1);
  addToOrder(night, plan);
  return plan.order.map((planned) => ({ ...planned, label: nextRunKey(night, planned.name) }));
}

async function planAgain(
  ctx: CampaignContext,
  scope: StepScope,
  night: CampaignNight,
  only: readonly string[],
): Promise<NewPlan> {
  const { plan } = night;
  // The plan must not give away the room that is kept for a restart, nor the place of a waiting hypervisor in its ring.
  const restarting = plan.held.filter(({ reasons }) => reasons?.[0]?.code === 'restart-planned');
  const candidates = new Set([...only, ...restarting.map(({ name }) => name)]);
  const needs = await readPendingNeeds(ctx, scope, night);
  const plannerInput = await readPlannerInput(ctx, scope, {
    site: ctx,
    needs: await learnFromReboots(scope, night, needs),
    only: [...candidates, ...plan.waits.map(({ name }) => name)],
    deadline: plan.deadline,
  });
  const limit = turnsLeft(ctx, night);
  const { order, held } = await scope.compute(PLANNER, planReboots, {
    ...plannerInput,
    limit,
    queued: listQueued(night),
  });
  const ready = order.filter(({ name }) => candidates.has(name));
  return {
    order: ready,
    needs: Object.fromEntries(ready.map(({ name }) => [name, needs[name]!])),
    laterTonight: Object.fromEntries(
      held.flatMap(({ name, laterTonight }) => (laterTonight === undefined ? [] : [[name, laterTonight]])),
    ),
  };
}

/** Every hypervisor that could still get a turn tonight. Those that wait for their servers have runs of their own. */
export function listRemaining({ options }: CampaignContext, night: CampaignNight): string[] {
  const { held, later } = night.plan;
  const awaitsNextRun = ({ reasons, laterTonight }: LeftOutHypervisor): boolean =>
    hasRunForEachRing(options.ringDays) && reasons?.[0]?.code === 'ring' && laterTonight === undefined;
  const leftOut = held.filter((hypervisor) => !awaitsNextRun(hypervisor)).map(({ name }) => name);
  return [...listOwedTurns(night), ...night.awaitingFirstBoot, ...night.unblocked, ...leftOut, ...later];
}

/** How many more hypervisors the option `limit` allows tonight. */
export function turnsLeft({ options }: CampaignContext, night: CampaignNight): number {
  return options.limit - night.plan.order.length + listLostTurns(night).length + night.passedOver.length;
}

/** Moves these hypervisors to the end of the order, and forgets why they were postponed. */
function addToOrder(night: CampaignNight, { order, needs, laterTonight }: NewPlan): void {
  const { plan, outcomes } = night;
  const ready = new Set(order.map(({ name }) => name));
  const hasNoNewTurn = ({ name }: { readonly name: string }) => !ready.has(name);
  night.plan = {
    ...plan,
    needs: { ...plan.needs, ...needs },
    order: [...plan.order.filter(hasNoNewTurn), ...order],
    waits: plan.waits.filter(hasNoNewTurn),
    held: plan.held
      .filter(hasNoNewTurn)
      .map((held) => ({ ...held, laterTonight: laterTonight[held.name] ?? held.laterTonight })),
    later: plan.later.filter((name) => !ready.has(name)),
  };
  for (const name of ready) night.awaitingFirstBoot.delete(name);
  night.unblocked = night.unblocked.filter((name) => !ready.has(name));
  outcomes.splice(0, outcomes.length, ...outcomes.filter(hasNoNewTurn));
}
