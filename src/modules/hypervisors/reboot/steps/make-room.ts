/** Moves a few servers of other hypervisors before a drain, so that the servers of the drained hypervisor fit there. */

import { joinClauses } from '../../../../common/text/sentence.ts';
import type { StepScope } from '../../../../core/context.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import { withCandidates } from '../../../openstack/fleet/candidates.ts';
import { whyDrainWouldNotEmpty } from '../../drain/steps/find-guests.ts';
import { readAvoidedTargets } from '../../drain/targets/steps/record-arrivals.ts';
import { whyNotDisabledByUs } from '../../machine/compute-service/steps/disable-and-enable.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, loadReason, type Reason, type StoredReason, storeReason } from '../../names/reason.ts';
import { withWhy } from '../../obstacles/describe-reason.ts';
import { decideDrain } from '../../obstacles/servers/drain-policy.ts';
import { asRoomMove, type RoomMove } from '../../planner/reboot-plan.ts';
import { PlannedFleet } from '../../planner/room/planned-fleet.ts';
import { readExclusions } from '../../planner/steps/read-exclusions.ts';
import { withRememberedKinds } from '../../tables/steps/read-kinds.ts';
import type { Downtime } from './downtime.ts';
import { carryOutMoves } from './move-for-room.ts';

/** The result of a step, so journals store it. */
type RoomPlan =
  | { readonly kind: 'moves'; readonly moves: readonly RoomMove[] }
  | { readonly kind: 'obstructed'; readonly obstacle: StoredReason };
/** A move that has failed, or a new server that has taken the gap, costs one attempt. */
const MAX_ATTEMPTS = 4;

/**
 * Plans the moves and carries them out, and plans again until no move is left. Returns undefined once the remaining
 * guests fit elsewhere. Every move names its target, and a guest moves as soon as room has been made for it, so that no
 * other server of this drain takes that room.
 */
export async function makeRoomForDrain(downtime: Downtime): Promise<Reason<ObstacleCode> | undefined> {
  const { ctx, name, before } = downtime;
  if (!before.makesRoom) return undefined;
  const staying: string[] = [];
  for (let attempt = 1; ; attempt += 1) {
    const label = `Plan how to make room for the servers of ${name}`;
    const plan = await tryStep(() =>
      ctx.step(`room for ${name}, round ${attempt}`, { effect: 'read', label }, (scope) =>
        planRoom(downtime, scope, { attempt, staying }),
      ),
    );
    if (!plan.ok)
      return asReason(
        'step-failed',
        joinClauses('the room for its servers could not be checked', plan.error.message),
      );
    if (plan.value.kind === 'obstructed') return loadReason(plan.value.obstacle);
    if (plan.value.moves.length === 0) return undefined;
    if (attempt > MAX_ATTEMPTS)
      return asReason('no-room', `${MAX_ATTEMPTS} attempts to make room for its servers have failed`);
    const result = await carryOutMoves(downtime, plan.value.moves, attempt);
    if (result.kind === 'obstructed') return result.obstacle;
    // The next attempt plans without moving this server to make room.
    if (result.kind === 'replan') staying.push(result.serverId);
  }
}

async function planRoom(
  downtime: Downtime,
  scope: StepScope,
  { attempt, staying }: { readonly attempt: number; readonly staying: readonly string[] },
): Promise<RoomPlan> {
  const { ctx, name, agreed, avoid, movedForRoom } = downtime;
  const { options, cloud } = ctx;
  const whyNotOurs = await whyNotDisabledByUs(ctx, name);
  if (whyNotOurs !== undefined) return { kind: 'obstructed', obstacle: storeReason(whyNotOurs) };

  const policy = { ...options, agreed };
  const fleet = await withCandidates(
    cloud,
    await withRememberedKinds(scope, await cloud.trackedFleet([name])),
    (server) => server.hypervisor === name,
  );
  if (attempt === 1) {
    const leaving = fleet.servers.filter(
      (server) => server.hypervisor === name && decideDrain(server, policy).does !== 'stays',
    );
    const why = await whyDrainWouldNotEmpty(ctx, scope, { name, leaving, listDomains: options.listDomains });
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
    rules: { ...options, makeRoom: options.makeRoom - movedForRoom.length },
    policy,
    avoided: await readAvoidedTargets(scope, avoid),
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
