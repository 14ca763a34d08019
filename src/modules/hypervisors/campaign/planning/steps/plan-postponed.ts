/** Plans postponed hypervisors again during the night. */
import { tryStep } from '../../../../../core/steps/try-step.ts';
import type { CampaignContext } from '../../../options/campaign-options.ts';
import { planReboots } from '../../../planner/reboot-order.ts';
import type { PlannedReboot } from '../../../planner/reboot-plan.ts';
import { listPostponedForRoom, pendingNeeds } from '../../campaign-progress.ts';
import type { CampaignNight } from '../../steps/campaign-night.ts';
import { PLANNER, readPlannerInput } from './read-planner-input.ts';

/** Returns those of the hypervisors in `only` that can be drained now, and adds them to the night's order. */
export async function planPostponed(
  ctx: CampaignContext,
  night: CampaignNight,
  { key, only }: { readonly key: string; readonly only: readonly string[] },
): Promise<readonly PlannedReboot[]> {
  const { plan } = night;
  const limit = turnsLeft(ctx, night);
  const needs = pendingNeeds(night);
  // Hypervisors that await a restart are planned too. Otherwise the plan would give away the room that is kept for
  // them.
  const restarting = plan.held
    .filter(({ reasons }) => reasons?.[0]?.code === 'restart-planned')
    .map(({ name }) => name);
  const label = 'Check which postponed hypervisors can be drained now';
  const replanned = await tryStep(() =>
    ctx.step(key, { effect: 'read', label }, async (scope) => {
      const plannerInput = await readPlannerInput(ctx, scope, {
        site: ctx,
        needs,
        only: [...only, ...restarting],
        deadline: plan.deadline,
      });
      return (await scope.compute(PLANNER, planReboots, { ...plannerInput, limit })).order;
    }),
  );
  if (!replanned.ok) return [];
  addToOrder(night, replanned.value);
  return replanned.value;
}

/** How many more hypervisors the option `limit` allows tonight. */
export function turnsLeft({ options }: CampaignContext, { plan, outcomes }: CampaignNight): number {
  return options.limit - plan.order.length + listPostponedForRoom(outcomes).length;
}

/** Moves these hypervisors to the end of the order, and forgets why they were postponed. */
function addToOrder(night: CampaignNight, ready: readonly PlannedReboot[]): void {
  const { plan, outcomes } = night;
  const hasNoNewTurn = ({ name }: { readonly name: string }) => ready.every((turn) => turn.name !== name);
  night.plan = {
    ...plan,
    order: [...plan.order.filter(hasNoNewTurn), ...ready],
    held: plan.held.filter(hasNoNewTurn),
  };
  outcomes.splice(0, outcomes.length, ...outcomes.filter(hasNoNewTurn));
}
