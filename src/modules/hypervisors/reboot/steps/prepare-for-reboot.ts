/** The drain of a disabled hypervisor, and what has to be paused for its reboot. All of it can still be undone. */

import { unpauseBriefly } from '../../drain/stop-and-start/steps/unpause-briefly.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, type Reason } from '../../names/reason.ts';
import { pauseOtherSystems } from '../hold-off/steps/pause-other-systems.ts';
import { moveStopped } from '../maintenance/steps/move-stopped.ts';
import { type Downtime, limitBeforeReboot, whyRebootIsRefused, whyTooLateToReboot } from './downtime.ts';
import { makeRoomForDrain } from './make-room.ts';
import { confirmRebootIsPossible } from './readiness/confirm-reboot.ts';

type Preparation = (downtime: Downtime) => Promise<Reason<ObstacleCode> | undefined>;

/** Everything that comes before the update and the shutdowns. The harmless steps come first. */
const PREPARATIONS: readonly Preparation[] = [
  unpauseForgottenServers,
  makeRoomForDrain,
  // Nobody notices these moves, and cold migration is broken at many sites.
  (downtime) => moveStoppedServers(downtime, 'first'),
  migrateServers,
  // An owner may have stopped her server while it was waiting for its migration.
  (downtime) => moveStoppedServers(downtime, 'last'),
  pauseSystems,
  confirmRebootIsPossible,
];

/** Stops at the first obstacle, and returns it. */
export async function prepareForReboot(downtime: Downtime): Promise<Reason<ObstacleCode> | undefined> {
  for (const prepare of PREPARATIONS) {
    const obstacle = await prepare(downtime);
    if (obstacle !== undefined) return obstacle;
  }
  return undefined;
}

async function unpauseForgottenServers(downtime: Downtime): Promise<Reason<ObstacleCode> | undefined> {
  const { ctx, name: hypervisor, unpauses = [] } = downtime;
  for (const server of unpauses) {
    const why = await unpauseBriefly(
      ctx,
      { ...server, hypervisor },
      async (scope) => whyTooLateToReboot(downtime, scope.now()) ?? whyRebootIsRefused(downtime, scope),
    );
    if (why !== undefined) return asReason('drain-stopped', why);
  }
  return undefined;
}

/** Only a hypervisor that is erased has to be rid of them. Nothing is shut down for that. */
async function moveStoppedServers(
  downtime: Downtime,
  turn: string,
): Promise<Reason<ObstacleCode> | undefined> {
  const { ctx, name, before, touched, mandate, drain } = downtime;
  if (before.reinstall === undefined) return undefined;
  if (drain.toStop.length > 0)
    return asReason(
      'drain-stopped',
      'a server would have to be shut down, and a reinstallation would erase it',
    );
  const limit = limitBeforeReboot(downtime);
  return asReason('drain-stopped', await moveStopped(ctx, name, { touched, limit, mandate, turn }));
}

async function migrateServers(downtime: Downtime): Promise<Reason<ObstacleCode> | undefined> {
  return endStage(downtime, await downtime.drain.migrateServers());
}

export async function stopRemainingServers(downtime: Downtime): Promise<Reason<ObstacleCode> | undefined> {
  if (downtime.drain.toStop.length === 0) return undefined;
  return endStage(downtime, await downtime.drain.stopRemainingServers());
}

/** A stage of the drain may have used up the maintenance window. */
function endStage(
  downtime: Downtime,
  obstacle: Reason<ObstacleCode> | undefined,
): Reason<ObstacleCode> | undefined {
  downtime.drainedAt = downtime.ctx.now();
  return obstacle ?? asReason('window', whyTooLateToReboot(downtime, downtime.drainedAt));
}

/** Prepares the host's roles, silences its alerts and runs the site's `holdOff` commands. */
function pauseSystems({ ctx, name, paused }: Downtime): Promise<Reason<ObstacleCode> | undefined> {
  return pauseOtherSystems(ctx, name, paused);
}
