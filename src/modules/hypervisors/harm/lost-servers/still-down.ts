/** Decides whether a server that was lost through Nightshift's work is still down. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { TrackedServer } from '../../../openstack/fleet/cloud.ts';
import type { LostServer } from '../../tables/watched-servers.ts';
import { isOurHarm } from '../../tables/watched-servers.ts';

/** `resolved`: the server has run again, or somebody has deleted it or chosen to leave it off. */
export type LaterState = 'down' | 'resolved';

const STORED_STATES = { down: 'down', resolved: 'settled' } as const;

export function withLaterState(loss: LostServer, state: LaterState, now: EpochMs): LostServer {
  return { ...loss, fate: STORED_STATES[state], ...(state === 'resolved' && { settledAt: now }) };
}

export function isStillDown(loss: LostServer): boolean {
  return isOurHarm(loss) && lastKnownState(loss) === 'down';
}

/** Whether a failed migration has harmed the server, and operators have yet to repair it. */
export function isUnrepairedMove(loss: LostServer): boolean {
  return loss.work === 'stayed' && isStillDown(loss);
}

/** Returns undefined if nothing has changed. `server` is undefined if it has been deleted. */
export function findLaterState(
  loss: LostServer,
  server: Pick<TrackedServer, 'status' | 'task'> | undefined,
): LaterState | undefined {
  if (!isOurHarm(loss) || server?.task !== undefined) return undefined;
  const isDownNow = server?.status === 'SHUTOFF' || server?.status === 'ERROR';
  const known = lastKnownState(loss);
  if (known === 'down' && !isDownNow) return 'resolved';
  // Nova leaves the servers of a dead host ACTIVE, so one that has never been seen down is not taken for recovered.
  if (known === 'never-seen-down' && isDownNow) return 'down';
  return undefined;
}

function lastKnownState({ fate: stored, symptom }: LostServer): LaterState | 'never-seen-down' {
  if (stored === STORED_STATES.resolved) return 'resolved';
  const wasDownWhenNoticed = symptom.kind === 'error' || (symptom.kind === 'stopped' && !symptom.afterwards);
  return stored === STORED_STATES.down || wasDownWhenNoticed ? 'down' : 'never-seen-down';
}
