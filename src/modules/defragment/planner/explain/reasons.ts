/** Explains why hypervisors are not emptied, and which of their servers prevent it. */

import { formatCount } from '../../../../common/format.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import type { DefragmentPlan, DefragmentPolicy } from '../../defragment-plan.ts';
import type { CandidatePlan } from '../candidate-plan.ts';
import type { Weights } from '../heuristic-weights.ts';
import { type HeldExplanation, noRoomExplainer } from './why-no-room.ts';

export type HeldInPlan = DefragmentPlan['held'];

export interface ReasonsInput {
  readonly draft: CandidatePlan;
  readonly policy: DefragmentPolicy;
  readonly weights: Weights;
  /** Number of migrations in the plan, including temporary ones. */
  readonly moves: number;
  /** Hypervisors that the planner decided to keep in use after all, with the reasons. */
  readonly keptInUse: ReadonlyMap<number, string>;
}

const MB_PER_GIB = 1024;

/** One entry per hypervisor that is not empty at the end or does not count, and per server that prevents it. */
export function heldBy(question: ReasonsInput): HeldInPlan {
  const { draft } = question;
  const { fleet, canTake, hypervisorCount } = draft.model;
  const held: HeldInPlan[number][] = [];
  const whyNoRoom = noRoomExplainer(draft, question.weights);
  for (let h = 0; h < hypervisorCount; h++) {
    if (canTake[h] === 1 && draft.placement.count[h] === 0) continue;
    const { code, why, servers } = whyHeld(question, h) ?? whyNoRoom(h);
    held.push({ hypervisor: fleet.hypervisors[h]!.name, code, why });
    for (const { server, why } of servers) held.push({ server: fleet.servers[server]!.id, why });
  }
  return held;
}

/** Undefined if neither its state nor the policy keeps it in use. */
function whyHeld(question: ReasonsInput, h: number): HeldExplanation | undefined {
  const { draft, policy, moves, keptInUse } = question;
  const { model } = draft;
  const { enabled, up, disabledReason, name } = model.fleet.hypervisors[h]!;
  const alone = (code: string, why: string): HeldExplanation => ({ code, why, servers: [] });
  if (!enabled) return alone('disabled', quoteReason('disabled', disabledReason ?? ''));
  if (!up) return alone('down', 'down');
  if (model.wasEmpty[h] === 1)
    return alone(
      'filled',
      'it is empty now, but filling it allows at least two other hypervisors to be emptied',
    );
  if (policy.worth?.includes(name) === false)
    return alone('not-a-candidate', 'it is not a candidate for emptying in this run');
  const fixed = whyFixed(draft, h);
  if (fixed !== undefined) return fixed;
  const own = originalServers(draft, h);
  const gib = own.reduce((sum, s) => sum + model.cost[s]!, 0) / MB_PER_GIB;
  if (gib > policy.maxGibPerHypervisor)
    return alone(
      'too-large',
      `emptying it would move ${Math.ceil(gib)} GiB, which is more than maxGibPerHypervisor=${policy.maxGibPerHypervisor} allows`,
    );
  const before = keptInUse.get(h);
  if (before !== undefined) return alone('kept-in-use', before);
  if (policy.wanted !== 'max' && isEnough(draft, policy.wanted))
    return alone(
      'target-reached',
      `the target number of empty hypervisors (${policy.wanted}) is reached without it`,
    );
  const needed = own.filter((s) => draft.placement.at[s] === h).length;
  return moves + needed > policy.maxMoves
    ? alone('migration-limit', whyBudget(policy.maxMoves, moves, needed))
    : undefined;
}

function isEnough({ model, placement }: CandidatePlan, wanted: number): boolean {
  let empty = 0;
  for (let h = 0; h < model.hypervisorCount; h++)
    if (model.canTake[h] === 1 && placement.count[h] === 0) empty++;
  return empty >= wanted;
}

function whyBudget(maxMoves: number, moves: number, needed: number): string {
  if (moves >= maxMoves) return `the migration limit (${maxMoves}) has been reached`;
  return `emptying it needs ${formatCount(needed, 'migration')}, but the limit of ${maxMoves} allows only ${maxMoves - moves} more`;
}

/** The servers that were on the hypervisor before the plan. */
function originalServers({ model }: CandidatePlan, h: number): readonly number[] {
  return [
    ...model.initialServers.items.subarray(model.initialServers.start[h], model.initialServers.start[h + 1]),
  ];
}

function whyFixed(draft: CandidatePlan, h: number): HeldExplanation | undefined {
  const { whyStays } = draft.model;
  const fixed = originalServers(draft, h).filter((s) => whyStays[s] !== undefined);
  if (fixed.length === 0) return undefined;
  const reasons = Map.groupBy(fixed, (s) => whyStays[s]!);
  return {
    code: 'immovable-servers',
    why: [...reasons].map(([why, all]) => `${all.length} of its servers cannot move (${why})`).join('. '),
    servers: fixed.map((server) => ({ server, why: `cannot move (${whyStays[server]})` })),
  };
}
