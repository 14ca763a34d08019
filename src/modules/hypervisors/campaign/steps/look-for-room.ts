/** Gives hypervisors a turn later in the night: once a reboot has made room for them, or their notice period has ended. */

import { MINUTE_MS } from '../../../../common/time/duration.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { Verdict } from '../../names/verdict.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import { planReboots } from '../../reboot/plan/reboot-order.ts';
import type { PlannedReboot } from '../../reboot/plan/reboot-plan.ts';
import { listPostponedForRoom, nextRunKey, pendingNeeds } from '../campaign-progress.ts';
import { type CampaignNight, readStopRequest } from './campaign-night.ts';
import { PLANNER, readPlannerInput } from './read-planner-input.ts';

/** `label` makes the keys of the checks before this hypervisor differ from those of its earlier turn. */
export type NewTurn = PlannedReboot & { readonly label: string };

/**
 * Returns the hypervisors that have room now, and adds them to the plan of the night. Those that lost their turn for
 * lack of room are checked after every reboot. Those that the plan left out are checked only at the end of the night
 * (`atEnd`), so that they take no other's turn. If the cloud cannot be read, all of them stay postponed.
 */
export async function lookForRoom(
  ctx: Campaign,
  night: CampaignNight,
  { atEnd }: { readonly atEnd: boolean },
): Promise<NewTurn[]> {
  const { plan, outcomes, roomChecks } = night;
  const lastRebootIndex = outcomes.findLastIndex(({ verdict }) => verdict === Verdict.rebooted);
  if (lastRebootIndex < 0) return [];
  const leftOut = atEnd ? plan.held.filter(({ lacksRoom }) => lacksRoom).map(({ name }) => name) : [];
  // A hypervisor that was refused after the last reboot cannot have gained room since.
  const candidates = [...listPostponedForRoom(outcomes.slice(0, lastRebootIndex)), ...leftOut];
  // The step key also marks this check as done, so it is made only once after each reboot.
  const key = `look for room after ${outcomes[lastRebootIndex]!.name}${atEnd ? ', at the end' : ''}`;
  if (candidates.length === 0 || turnsLeft(ctx, night) <= 0 || roomChecks.has(key)) return [];
  roomChecks.add(key);
  const withRoom = await planAgain(ctx, night, { key, only: candidates });
  for (const { name } of withRoom) night.newTurns.set(name, (night.newTurns.get(name) ?? 0) + 1);
  return withRoom.map((planned) => ({ ...planned, label: nextRunKey(night, planned.name) }));
}

/** The times at which notice periods end tonight, the earliest first. */
export function listNoticeEnds({ plan }: CampaignNight): string[] {
  return [...new Set(plan.held.flatMap(({ laterTonight }) => laterTonight ?? []))].toSorted();
}

/** Waits until the time `at`, and returns the hypervisors that may go then. A request to stop ends the wait. */
export async function awaitEndOfNotice(
  ctx: Campaign,
  night: CampaignNight,
  at: string,
): Promise<readonly PlannedReboot[]> {
  const { held } = night.plan;
  if (turnsLeft(ctx, night) <= 0 || held.every(({ laterTonight }) => laterTonight !== at)) return [];
  const label = 'Wait for the notice period to end';
  const wait = {
    why: 'the end of a notice period',
    withinMs: Number.POSITIVE_INFINITY,
    everyMs: MINUTE_MS,
    label,
  };
  await ctx.waitUntil(`notice period until ${at}`, wait, async (scope) => {
    const isOver = scope.now() >= new Date(at) || (await readStopRequest(ctx, scope)) !== null;
    return isOver ? true : undefined;
  });
  const postponed = held.filter(
    ({ laterTonight, reasons }) => laterTonight || reasons?.[0]?.code === 'room-later',
  );
  return planAgain(ctx, night, { key: `plan again at ${at}`, only: postponed.map(({ name }) => name) });
}

/** How many more hypervisors the option `limit` allows tonight. */
function turnsLeft({ options }: Campaign, { plan, outcomes }: CampaignNight): number {
  return options.limit - plan.order.length + listPostponedForRoom(outcomes).length;
}

async function planAgain(
  ctx: Campaign,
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
