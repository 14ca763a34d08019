/** Gives hypervisors a turn later in the night, once a reboot has made room for their servers. */

import { Verdict } from '../../names/verdict.ts';
import type { CampaignContext } from '../../options/campaign-options.ts';
import type { PlannedReboot } from '../../planner/reboot-plan.ts';
import { listPostponedForRoom, nextRunKey } from '../campaign-progress.ts';
import { planPostponed, turnsLeft } from '../planning/steps/plan-postponed.ts';
import type { CampaignNight } from './campaign-night.ts';

/** `label` makes the keys of the checks before this hypervisor differ from those of its earlier turn. */
export type NewTurn = PlannedReboot & { readonly label: string };

/**
 * Returns the hypervisors that have room now, and adds them to the plan of the night. Those that lost their turn for
 * lack of room are checked after every reboot. Those that the plan left out are checked only at the end of the night,
 * so that they take no other's turn. If the cloud cannot be read, all of them stay postponed.
 */
export async function findNewlyDrainable(
  ctx: CampaignContext,
  night: CampaignNight,
  occasion: 'after-reboot' | 'end-of-night',
): Promise<NewTurn[]> {
  const atEnd = occasion === 'end-of-night';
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
  const withRoom = await planPostponed(ctx, night, { key, only: candidates });
  for (const { name } of withRoom) night.newTurns.set(name, (night.newTurns.get(name) ?? 0) + 1);
  return withRoom.map((planned) => ({ ...planned, label: nextRunKey(night, planned.name) }));
}
