/** Gives the deadlines and the obstacles of the fleet the same time from which an operator should act in place of owners. */

import { DAY_MS, HOUR_MS } from '../../../../common/time/duration.ts';
import type { Present } from '../../../../common/time/instant.ts';
import { ownerRulesOf } from '../../options/owner-options.ts';
import type { SiteSettings } from '../../options/site.ts';
import type { Timetable } from '../../options/timetable.ts';
import type { DueMachine } from '../deadlines/deadline-outlook.ts';
import { findEndOfOwnersTime } from '../deadlines/owners-time.ts';
import type { HypervisorStatus } from './hypervisor-status.ts';
import type { KindProgress } from './rollouts.ts';
import type { StoredFacts } from './stored-facts.ts';

interface Facts extends Pick<Present, 'now'> {
  readonly site: SiteSettings;
  readonly observed: ReadonlyMap<string, StoredFacts>;
  readonly campaignTimetable: Timetable;
  readonly rollouts: readonly KindProgress[];
}

/** A machine that is late for another reason as well is not waiting for owners. */
export function createOwnersTimeAdder(
  statuses: readonly HypervisorStatus[],
  facts: Facts,
): (machine: DueMachine) => DueMachine {
  const obstaclesOf = new Map(statuses.map(({ name, obstacles }) => [name, obstacles]));
  return (machine) => {
    const { name, dueAt, delay, estimate, needsMoreThanReboot } = machine;
    if (estimate.kind !== 'needs-somebody' || delay !== undefined || needsMoreThanReboot) return machine;
    const ownersHaveUntil = findEndOfOwnersTime({
      obstacles: obstaclesOf.get(name) ?? [],
      dueAt,
      timetable: facts.campaignTimetable,
      leadMs: estimateLead(name, facts),
      now: facts.now,
    });
    return ownersHaveUntil === undefined ? machine : { ...machine, ownersHaveUntil };
  };
}

/** The plan of a blocked hypervisor does not say whether it will need a notice, so one is assumed. */
function estimateLead(name: string, { site: { rules }, observed, rollouts }: Facts): number {
  const kind = observed.get(name)?.seen.kind;
  const awaitsTrial = rollouts.some((row) => row.kind === kind && row.state !== 'tried');
  const ringDays = awaitsTrial ? rules.rings.length * rules.ringDays : 0;
  return (ownerRulesOf(rules)?.noticeHours ?? 0) * HOUR_MS + ringDays * DAY_MS;
}

export function withOwnersTime(
  statuses: readonly HypervisorStatus[],
  dueMachines: readonly DueMachine[],
): HypervisorStatus[] {
  const dueByName = Map.groupBy(dueMachines, ({ name }) => name);
  return statuses.map((status) => {
    const ends = dueByName.get(status.name)?.flatMap(({ ownersHaveUntil }) => ownersHaveUntil ?? []) ?? [];
    if (ends.length === 0) return status;
    const obstacles = status.obstacles.map((obstacle) =>
      obstacle.who === 'owner' ? { ...obstacle, ownerHasUntil: Math.min(...ends) } : obstacle,
    );
    return { ...status, obstacles };
  });
}
