/** Moves a few servers of other hypervisors before a drain, so that the servers of the drained hypervisor fit there. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { usualSpeed } from '../../../openstack/fleet/bandwidth.ts';
import { withCandidates } from '../../../openstack/fleet/candidates.ts';
import { whyNotOurs } from '../../compute-service/steps/cordon.ts';
import { decideDrain } from '../../drain/drain-policy.ts';
import { asGuest, whyDrainIsInVain } from '../../drain/steps/find-guests.ts';
import type { Guest } from '../../drain/steps/guest.ts';
import { formatLate } from '../../drain/steps/move-guests.ts';
import { moveServer } from '../../drain/steps/move-server.ts';
import { readLastChoiceTargets } from '../../drain/steps/record-arrivals.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, loadReason, type Reason, type StoredReason, storeReason } from '../../names/reason.ts';
import { roomRules } from '../../options/capacity-options.ts';
import { withWhy } from '../../state/describe-reason.ts';
import { readExclusions } from '../../state/steps/read-exclusions.ts';
import { BANDWIDTH } from '../../tables/bandwidth.ts';
import { currentClaim } from '../../tables/claims.ts';
import { PlannedFleet } from '../plan/planned-fleet.ts';
import { asRoomMove, type RoomMove } from '../plan/reboot-plan.ts';
import { type Downtime, whyTooLateToReboot } from './downtime.ts';

/** `RoomPlan` and `CheckedMove` are results of steps, so journals store them. */
type RoomPlan =
  | { readonly kind: 'moves'; readonly moves: readonly RoomMove[] }
  | { readonly kind: 'obstructed'; readonly obstacle: StoredReason };
type CheckedMove =
  | { readonly kind: 'ready'; readonly guest: Guest }
  | { readonly kind: 'outdated'; readonly why: string };

type MoveResult =
  | { readonly kind: 'done' }
  /** The server is intact, but is not where the plan has it. */
  | { readonly kind: 'replan' }
  /** This ends the work on the hypervisor. */
  | { readonly kind: 'obstructed'; readonly obstacle: Reason<ObstacleCode> };

/** A move that has failed, or a new server that has taken the gap, costs one round. */
const MAX_ROUNDS = 4;

/**
 * Plans the moves and carries them out, and plans again until no move is left. Returns undefined once the remaining
 * guests fit elsewhere. Every move names its target, and a guest moves as soon as room has been made for it, so that no
 * other server of this drain takes that room.
 */
export async function makeRoomForDrain(downtime: Downtime): Promise<Reason<ObstacleCode> | undefined> {
  const { ctx, name, before } = downtime;
  if (!before.makesRoom) return undefined;
  const staying: string[] = [];
  for (let round = 1; ; round += 1) {
    const label = `Plan how to make room for the servers of ${name}`;
    const plan = await tryStep(() =>
      ctx.step(`room for ${name}, round ${round}`, { effect: 'read', label }, (scope) =>
        planRoom(downtime, scope, { round, staying }),
      ),
    );
    if (!plan.ok)
      return asReason(
        'step-failed',
        joinClauses('the room for its servers could not be checked', plan.error.message),
      );
    if (plan.value.kind === 'obstructed') return loadReason(plan.value.obstacle);
    if (plan.value.moves.length === 0) return undefined;
    if (round > MAX_ROUNDS)
      return asReason('no-room', `${MAX_ROUNDS} attempts to make room for its servers have failed`);
    for (const move of plan.value.moves) {
      const result = await carryOutMove(downtime, move, round);
      if (result.kind === 'done') continue;
      if (result.kind === 'obstructed') return result.obstacle;
      // The next round plans without moving this server to make room.
      staying.push(move.id);
      break;
    }
  }
}

async function planRoom(
  downtime: Downtime,
  scope: StepScope,
  { round, staying }: { readonly round: number; readonly staying: readonly string[] },
): Promise<RoomPlan> {
  const { ctx, name, agreed, avoid, movedForRoom } = downtime;
  const { options, cloud } = ctx;
  const notOurs = await whyNotOurs(ctx, name);
  if (notOurs !== undefined) return { kind: 'obstructed', obstacle: storeReason(notOurs) };

  const policy = { ...options, agreed };
  const fleet = await withCandidates(
    cloud,
    await cloud.trackedFleet([name]),
    (server) => server.hypervisor === name,
  );
  if (round === 1) {
    const leaving = fleet.servers.filter(
      (server) => server.hypervisor === name && decideDrain(server, policy).does !== 'stays',
    );
    const why = await whyDrainIsInVain(ctx, scope, { name, leaving, listDomains: options.listDomains });
    if (why !== undefined) return { kind: 'obstructed', obstacle: { why } };
  }
  const exclusions = await readExclusions(ctx, scope);
  const planned = new PlannedFleet({
    fleet,
    needs: {},
    urgencies: {},
    armed: ctx.armed,
    avoid,
    exclusions,
    makeRoom: options.makeRoom - movedForRoom.length,
    policy,
    room: roomRules(options),
    lastChoices: await readLastChoiceTargets(scope, avoid),
    staying,
  });
  const reason = planned.whyNoRoom(name);
  if (reason !== undefined)
    return { kind: 'obstructed', obstacle: { why: withWhy([reason], exclusions.zone).why } };
  // A guest that is migrated cold leaves with the rest, after everything that is harmless.
  const moves = (planned.findDrain(name)?.firstMoves ?? [])
    .filter(({ server }) => decideDrain(server, policy).does === 'live')
    .map(asRoomMove);
  return { kind: 'moves', moves };
}

function obstructed(code: ObstacleCode, finding: string): MoveResult {
  return { kind: 'obstructed', obstacle: asReason(code, finding) };
}

async function carryOutMove(downtime: Downtime, move: RoomMove, round: number): Promise<MoveResult> {
  const { ctx, name, agreed, touched, movedForRoom } = downtime;
  const { id, from, to } = move;
  const key = `migrate ${id} off ${from}, room ${round}`;
  const label = `Check that a server may move off ${from} to make room`;
  // Disruptive, so that a freeze holds the run before this check and not after it.
  const checked = await tryStep(() =>
    ctx.step(`ready to ${key}`, { effect: 'read', disruptive: true, label }, (scope) =>
      checkMove(downtime, scope, move),
    ),
  );
  if (!checked.ok)
    return obstructed('step-failed', joinClauses(`${move.name} could not be checked`, checked.error.message));
  if (checked.value.kind === 'outdated') return { kind: 'replan' };

  const moved = { id, name: move.name, by: 'live', action: null } as const;
  const { guest } = checked.value;
  touched.set(id, moved);
  const migrated = await tryStep(() =>
    moveServer(ctx, {
      guest,
      from,
      key,
      onlyThere: true,
      settings: { ...ctx.options, agreed },
      whyLate: (now, takesMs) => whyTooLateToReboot(downtime, now, takesMs),
    }),
  );
  if (!migrated.ok) return { kind: 'replan' };
  // A step that an operator has declared done has no value.
  const outcome = migrated.value ?? { how: 'moved', to };
  if (outcome.how === 'late') return obstructed('drain-stopped', formatLate(outcome.why));
  if (outcome.how === 'halted') return obstructed('server-lost', outcome.why);
  if (outcome.how === 'lost') {
    touched.set(id, { ...moved, lost: outcome.why });
    return obstructed('drain-stopped', outcome.why);
  }
  if (outcome.how === 'moved' && from !== name) movedForRoom.push(move.name);
  const isAtTarget = outcome.how === 'moved' && outcome.to === to;
  return isAtTarget ? { kind: 'done' } : { kind: 'replan' };
}

/**
 * Checks a move against the current state, because the plan knows other hypervisors from a list that may be hours old.
 */
async function checkMove(
  { ctx, name, agreed }: Downtime,
  scope: StepScope,
  { id, from, to, name: serverName }: RoomMove,
): Promise<CheckedMove> {
  const outdated = (why: string): CheckedMove => {
    scope.skipped(why);
    return { kind: 'outdated', why };
  };
  const notOurs = await whyNotOurs(ctx, name);
  if (notOurs !== undefined) return outdated(notOurs.facts.finding);
  const server = await ctx.cloud.server(id);
  if (server?.hypervisor !== from) return outdated(`${serverName} is no longer on ${from}`);
  const isOnOtherHypervisor = from !== name;
  const mayMigrate = decideDrain(server, { ...ctx.options, agreed }).does === 'live';
  if (!mayMigrate || (isOnOtherHypervisor && server.locked))
    return outdated(`${serverName} may no longer be live-migrated`);
  const { claims, now } = await readExclusions(ctx, scope);
  if (isOnOtherHypervisor) {
    const claimed = [from, to].find((host) => currentClaim(claims, host, now) !== undefined);
    if (claimed !== undefined) return outdated(`somebody has claimed ${claimed}`);
    if ((await ctx.cloud.service(from)).disabled !== undefined)
      return outdated(`somebody has disabled ${from}`);
    scope.log.info(`Moving ${serverName} from ${from} to ${to} to make room.`, { server: serverName });
  }
  const mbPerSecond = usualSpeed((await scope.table(BANDWIDTH).get(from)) ?? [], ctx.options.mbPerSecond);
  const guest = { ...(await asGuest(ctx, server, 'live', ctx.options)), mbPerSecond, target: to };
  return { kind: 'ready', guest };
}
