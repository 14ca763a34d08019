/** Checks the totals that a plan states: hypervisors emptied, moves, memory moved, duration and held hypervisors. */

import { formatCount, formatList } from '../../common/format.ts';
import { sum } from '../../common/totals.ts';
import type { FleetFile, FleetServer } from '../openstack/fleet/fleet-file.ts';
import type { DefragmentPlan, PlannedMove } from './defragment-plan.ts';
import type { ConcurrencyLimits } from './move-order.ts';
import { boundServers, makespanOf } from './plan-clock.ts';
import type { Complaint, Replay } from './plan-replay.ts';

/** The result of replaying a plan. */
export interface ReplayedTotals {
  /** Hypervisors that were not empty before and are empty at the end. */
  readonly emptied: readonly string[];
  readonly emptyBefore: number;
  readonly emptyAfter: number;
  readonly moves: number;
  readonly ramMovedMb: number;
  /** Assumes that each move takes as long as predicted and starts as soon as the order of moves allows. */
  readonly makespanSeconds: number;
}

/** Names listed per kind; the rest are counted. */
const NAMED = 5;

const MB_PER_GIB = 1024;

/** Fixed overhead of a migration, on top of the time to copy data. */
const SETUP_SECONDS = 8;

const NO_LIMITS: ConcurrencyLimits = {
  parallel: Infinity,
  outPerHypervisor: Infinity,
  inPerHypervisor: Infinity,
};

/** Tolerance for rounded predictions. */
const SLACK_SECONDS = 1;
const SLACK_RATIO = 0.01;

/** Call it after the last wave was replayed. */
export function outcomeOfReplay(
  { fleet, homes }: Replay,
  plan: DefragmentPlan,
  limits: Partial<ConcurrencyLimits>,
): ReplayedTotals {
  const had = new Set(fleet.servers.map(({ hypervisor }) => hypervisor));
  const has = new Set(homes.values());
  const counting = fleet.hypervisors.filter(({ enabled, up }) => enabled && up).map(({ name }) => name);
  const servers = new Map(fleet.servers.map((server) => [server.id, server]));
  const moves = plan.waves.flat();
  const together = boundServers(fleet);
  const seconds = (move: PlannedMove) => move.seconds ?? predicted(servers.get(move.server), fleet);
  return {
    emptied: counting.filter((name) => had.has(name) && !has.has(name)),
    emptyBefore: counting.filter((name) => !had.has(name)).length,
    emptyAfter: counting.filter((name) => !has.has(name)).length,
    moves: moves.length,
    ramMovedMb: sum(moves.map(({ server }) => servers.get(server)?.ramMb ?? 0)),
    makespanSeconds: makespanOf(
      plan.waves.map((wave) => wave.map((move) => ({ ...move, seconds: seconds(move) }))),
      { limits: { ...NO_LIMITS, ...limits }, isBound: ({ server }) => together.has(server) },
    ),
  };
}

/** Totals stated wrongly. The duration depends on the limits: unless all are given, the plan may take longer. */
export function wrongTotals(
  replay: Replay,
  plan: DefragmentPlan,
  { outcome, limits }: { readonly outcome: ReplayedTotals; readonly limits: Partial<ConcurrencyLimits> },
): Complaint[] {
  return [
    ...nameComplaints(replay.fleet, plan),
    ...emptyingComplaints(replay, plan, outcome),
    ...countComplaints(plan, outcome),
    ...timeComplaints(replay, plan, { outcome, mayTakeLonger: !isLimited(limits) }),
    ...heldComplaints(replay, plan),
  ];
}

function nameComplaints({ name }: FleetFile, { fleet }: DefragmentPlan): Complaint[] {
  return fleet === name
    ? []
    : [{ why: `the plan was made for the fleet ${fleet}, but the fleet file describes ${name}` }];
}

function emptyingComplaints(
  { homes }: Replay,
  { emptied }: DefragmentPlan,
  outcome: ReplayedTotals,
): Complaint[] {
  const left = Map.groupBy(homes, ([, hypervisor]) => hypervisor);
  const really = new Set(outcome.emptied);
  const claimed = new Set(emptied);
  const wrong = [...claimed].filter((name) => !really.has(name));
  const omitted = outcome.emptied.filter((name) => !claimed.has(name));
  return [
    ...wrong.map((name) => {
      const there = left.get(name)?.length ?? 0;
      const why =
        there > 0
          ? `still has ${formatCount(there, 'server')} at the end of the plan`
          : 'was already empty, or is disabled, down or unknown';
      return { why: `emptied: ${name} ${why}` };
    }),
    ...(omitted.length > 0 ? [{ why: `emptied: the list is missing ${formatList(omitted, NAMED)}` }] : []),
    ...(claimed.size < emptied.length ? [{ why: 'emptied: the list contains a hypervisor twice' }] : []),
  ];
}

function countComplaints(plan: DefragmentPlan, outcome: ReplayedTotals): Complaint[] {
  const counts = (['emptyBefore', 'emptyAfter', 'moves', 'ramMovedMb'] as const)
    .filter((key) => plan[key] !== outcome[key])
    .map((key) => ({ why: `${key}: the plan says ${plan[key]}, but the actual value is ${outcome[key]}` }));
  const beyond =
    outcome.emptyAfter > plan.bound
      ? [
          {
            why: `bound: the plan says that the upper bound is ${plan.bound}, but it leaves ${formatCount(outcome.emptyAfter, 'hypervisor')} empty`,
          },
        ]
      : [];
  return [...counts, ...beyond];
}

function timeComplaints(
  { fleet, servers }: Replay,
  plan: DefragmentPlan,
  { outcome, mayTakeLonger }: { readonly outcome: ReplayedTotals; readonly mayTakeLonger: boolean },
): Complaint[] {
  const { makespanSeconds, makespanBound, waves } = plan;
  const wrong = waves.flat().flatMap((move) => {
    const seconds = predicted(servers.get(move.server), fleet);
    return move.seconds === undefined || !servers.has(move.server) || isAbout(move.seconds, seconds)
      ? []
      : [
          {
            move,
            why: `seconds: the plan says ${move.seconds}, but the expected duration is ${Math.round(seconds)}`,
          },
        ];
  });
  const takes = Math.round(outcome.makespanSeconds);
  return [
    ...wrong,
    ...(isAbout(makespanSeconds, outcome.makespanSeconds) ||
    (mayTakeLonger && makespanSeconds > outcome.makespanSeconds)
      ? []
      : [{ why: `makespanSeconds: the plan says ${makespanSeconds}, but its moves take ${takes}` }]),
    ...(makespanBound > makespanSeconds + SLACK_SECONDS
      ? [
          {
            why: `makespanBound: the lower bound of ${makespanBound} s is more than the ${makespanSeconds} s that the plan takes`,
          },
        ]
      : []),
  ];
}

/** Exactly the hypervisors that are not empty at the end, or do not count, must have one reason each. */
function heldComplaints({ fleet, servers, homes }: Replay, { held }: DefragmentPlan): Complaint[] {
  const has = new Set(homes.values());
  const expected = new Set(
    fleet.hypervisors
      .filter(({ name, enabled, up }) => !enabled || !up || has.has(name))
      .map(({ name }) => name),
  );
  const names = held.flatMap((each) => ('hypervisor' in each ? [each.hypervisor] : []));
  const listed = new Map([...Map.groupBy(names, (name) => name)].map(([name, all]) => [name, all.length]));
  const missing = [...expected].filter((name) => !listed.has(name));
  const unexpected = [...listed.keys()].filter((name) => !expected.has(name));
  const unknownServers = held.flatMap((each) =>
    'server' in each && !servers.has(each.server) ? [each.server] : [],
  );
  const complain = (list: readonly string[], what: string) =>
    list.length === 0 ? [] : [{ why: `held: ${what}: ${formatList(list, NAMED)}` }];
  return [
    ...complain(missing, 'no reason is given why these hypervisors are not emptied'),
    ...complain(unexpected, 'these hypervisors are listed, but they are unknown or empty at the end'),
    ...complain(
      [...listed].flatMap(([name, times]) => (times > 1 ? [name] : [])),
      'these hypervisors are listed twice',
    ),
    ...complain(unknownServers, 'these servers are not in the fleet'),
    ...(held.some(({ why }) => why.trim() === '') ? [{ why: 'held: an entry has an empty reason' }] : []),
  ];
}

/** Duration of the server's migration in seconds, by the formula of the format `plan/1`. */
function predicted(server: FleetServer | undefined, { migrationGbps }: FleetFile): number {
  if (server === undefined) return 0;
  const { ramMb, dirtyRatio, localDisk, diskGb } = server;
  const gib = ramMb / MB_PER_GIB / (1 - dirtyRatio) + (localDisk ? diskGb : 0);
  return SETUP_SECONDS + (8 * gib) / migrationGbps;
}

function isLimited({ parallel, outPerHypervisor, inPerHypervisor }: Partial<ConcurrencyLimits>): boolean {
  return [parallel, outPerHypervisor, inPerHypervisor].every((limit) => Number.isFinite(limit));
}

function isAbout(a: number, b: number): boolean {
  return Math.abs(a - b) <= SLACK_SECONDS + SLACK_RATIO * b;
}
