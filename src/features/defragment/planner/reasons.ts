/** Explains why hypervisors are not emptied, and which of their servers prevent it. */

import { formatCount, formatList } from '../../../common/format.ts';
import type { FleetFile, FleetServer } from '../../fleet/fleet-file.ts';
import type { DefragmentPlan, DefragmentPolicy } from '../defragment-plan.ts';
import type { CandidatePlan } from './candidate-plan.ts';
import { moveUnit } from './drain.ts';
import type { Weights } from './heuristic-weights.ts';

export type HeldInPlan = DefragmentPlan['held'];

export interface ReasonsInput {
  readonly draft: CandidatePlan;
  readonly policy: DefragmentPolicy;
  readonly weights: Weights;
  /** Number of migrations in the plan, including temporary ones. */
  readonly moves: number;
  /** Hypervisors that were given back during planning, and why. */
  readonly givenBack: ReadonlyMap<number, string>;
}

const MB_PER_GIB = 1024;
/** Servers without room are listed individually only if there are at most this many on a hypervisor. */
const NAMED = 3;

/** One entry per hypervisor that is not empty at the end or does not count, and per server that prevents it. */
export function heldBy(question: ReasonsInput): HeldInPlan {
  const { draft } = question;
  const { fleet, canTake, hypervisorCount } = draft.model;
  const held: HeldInPlan[number][] = [];
  for (let h = 0; h < hypervisorCount; h++) {
    if (canTake[h] === 1 && draft.placement.count[h] === 0) continue;
    const { why, servers } = whyHeld(question, h);
    held.push({ hypervisor: fleet.hypervisors[h]!.name, why });
    for (const { server, why } of servers) held.push({ server: fleet.servers[server]!.id, why });
  }
  return held;
}

interface Explanation {
  readonly why: string;
  readonly servers: readonly { readonly server: number; readonly why: string }[];
}

function whyHeld(question: ReasonsInput, h: number): Explanation {
  const { draft, policy, moves, givenBack } = question;
  const { model } = draft;
  const { enabled, up, disabledReason, name } = model.fleet.hypervisors[h]!;
  const alone = (why: string): Explanation => ({ why, servers: [] });
  if (!enabled) return alone(disabledReason ? `disabled: ${disabledReason}` : 'disabled');
  if (!up) return alone('down');
  if (policy.worth?.includes(name) === false) return alone('not among those that are worth emptying');
  const fixed = whyFixed(draft, h);
  if (fixed !== undefined) return fixed;
  const own = originalServers(draft, h);
  const gib = own.reduce((sum, s) => sum + model.cost[s]!, 0) / MB_PER_GIB;
  if (gib > policy.maxGibPerHypervisor)
    return alone(
      `too costly: ${Math.ceil(gib)} GiB would have to move, more than maxGibPerHypervisor=${policy.maxGibPerHypervisor}`,
    );
  const before = givenBack.get(h);
  if (before !== undefined) return alone(before);
  if (policy.wanted !== 'max' && isEnough(draft, policy.wanted))
    return alone(
      `not needed: ${formatCount(policy.wanted, 'empty hypervisor')} wanted, and that many are empty`,
    );
  return moves + own.length > policy.maxMoves
    ? alone(whyBudget(policy.maxMoves, moves, own.length))
    : whyNoRoom(question, h, own);
}

function isEnough({ model, placement }: CandidatePlan, wanted: number): boolean {
  let empty = 0;
  for (let h = 0; h < model.hypervisorCount; h++)
    if (model.canTake[h] === 1 && placement.count[h] === 0) empty++;
  return empty >= wanted;
}

function whyBudget(maxMoves: number, moves: number, needed: number): string {
  if (moves >= maxMoves) return `the budget of ${formatCount(maxMoves, 'move')} is used up`;
  return `${formatCount(needed, 'move')} would be needed, but only ${maxMoves - moves} of the budget of ${maxMoves} are left`;
}

/** The servers that were on the hypervisor before the plan. */
function originalServers({ model }: CandidatePlan, h: number): readonly number[] {
  return [...model.aboard.items.subarray(model.aboard.start[h], model.aboard.start[h + 1])];
}

function whyFixed(draft: CandidatePlan, h: number): Explanation | undefined {
  const { whyStays } = draft.model;
  const fixed = originalServers(draft, h).filter((s) => whyStays[s] !== undefined);
  if (fixed.length === 0) return undefined;
  const reasons = Map.groupBy(fixed, (s) => whyStays[s]!);
  return {
    why: [...reasons].map(([why, all]) => `${all.length} of its servers cannot move (${why})`).join('; '),
    servers: fixed.map((server) => ({ server, why: `cannot move: ${whyStays[server]}` })),
  };
}

/** Tries to move all servers away and reports those that remain. The draft is not changed. */
function whyNoRoom({ draft, weights }: ReasonsInput, h: number, own: readonly number[]): Explanation {
  const { model, placement } = draft;
  const mark = draft.mark();
  const wasClosed = draft.isClosed[h] === 1;
  draft.close(h);
  const all = [...placement.on(h)];
  const stuck: number[] = [];
  for (const s of all.toSorted(
    (a, b) => weights.size[model.kindOf[b]!]! - weights.size[model.kindOf[a]!]! || a - b,
  ))
    if (placement.at[s] === h && !moveUnit(draft, s, weights)) stuck.push(s);
  draft.undo(mark);
  if (wasClosed) draft.close(h);
  if (stuck.length === 0)
    return {
      why: `its ${formatCount(own.length, 'server')} fit elsewhere only if another hypervisor stays in use`,
      servers: [],
    };
  return {
    why: `no room for ${stuck.length} of its ${formatCount(all.length, 'server')} elsewhere: ${formatDemand(model.fleet, stuck)} missing`,
    servers: (stuck.length > NAMED ? [] : stuck).map((server) => ({
      server,
      why: whyNowhere(draft, server),
    })),
  };
}

/** `12 GiB, 2 vCPUs and 8 PCPU`: what these servers need together. */
function formatDemand(fleet: FleetFile, servers: readonly number[]): string {
  const total = (of: (server: FleetServer) => number): number =>
    servers.reduce((sum, s) => sum + of(fleet.servers[s]!), 0);
  const vcpus = total((server) => server.vcpus);
  const extras = fleet.extraResources.flatMap((name, r) => {
    const amount = total(({ extra }) => extra[r] ?? 0);
    return amount > 0 ? [`${amount} ${name}`] : [];
  });
  const gib = Math.ceil(total(({ ramMb }) => ramMb) / MB_PER_GIB);
  return formatList([`${gib} GiB`, ...(vcpus > 0 ? [formatCount(vcpus, 'vCPU')] : []), ...extras]);
}

function whyNowhere({ model, isClosed }: CandidatePlan, server: number): string {
  const { kinds, kindOf, home } = model;
  let legal = 0;
  let kept = 0;
  for (const h of kinds.reach[kinds.reachOf[kindOf[server]!]!]!) {
    if (h === home[server]) continue;
    legal++;
    if (isClosed[h] === 0) kept++;
  }
  if (legal === 0) return 'no other hypervisor is allowed for it';
  if (kept === 0) return `may go to ${formatCount(legal, 'other hypervisor')}, none of which stays in use`;
  return `may go to ${formatCount(kept, 'other hypervisor')} in use, and none has room`;
}
