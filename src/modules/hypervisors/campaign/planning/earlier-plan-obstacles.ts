/** The plans in the journals of earlier releases have no obstacles, but only a sentence for each hypervisor. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { toSentences } from '../../../../core/reports/text.ts';
import type { Obstructed } from '../../outlook/fleet/obstructed.ts';
import type { RebootPlan } from '../../planner/reboot-plan.ts';

/** Gives each hypervisor that the plan has left out one obstacle, which is its sentence. */
export function obstaclesOfEarlierPlan(plan: RebootPlan, now: EpochMs): Obstructed[] {
  const { left: leftDisabled = [], waits, held } = plan;
  const others = held.filter(({ name }) => leftDisabled.every((hypervisor) => hypervisor.name !== name));
  const byLabel = [
    ['failed', leftDisabled],
    ['blocked', [...waits, ...others.filter(({ isBlocked }) => isBlocked)]],
    ['skipped', others.filter(({ isBlocked, unchecked }) => !isBlocked && unchecked === undefined)],
    ['unknown', others.filter(({ unchecked }) => unchecked !== undefined)],
  ] as const;
  const unexplained = {
    code: 'unexplained',
    who: 'operator',
    since: now,
    nextStep: '',
    actions: [],
  } as const;
  return byLabel.flatMap(([label, hypervisors]) =>
    hypervisors.map(({ name, why }) => ({
      names: [name],
      label,
      unpatchedSince: held.some((hypervisor) => hypervisor.name === name) ? unexplained.since : undefined,
      obstacles: [{ ...unexplained, cause: toSentences(why) }],
    })),
  );
}
