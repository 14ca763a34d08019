/** Decides whether a server that was lost through Nightshift's work is still down. */
import type { TrackedServer } from '../../../openstack/fleet/cloud.ts';
import type { LostServer } from '../../tables/watched-servers.ts';
import { isOurHarm } from './judge-servers.ts';

type Fate = LostServer['fate'];

export function isStillDown(loss: LostServer): boolean {
  return isOurHarm(loss) && fateOf(loss) === 'down';
}

/**
 * The fate that follows from the present state of the server, if it is a new one. Nova leaves the servers of a dead host
 * ACTIVE, so a server that has not yet been seen down is not taken for recovered.
 */
export function findNewFate(
  loss: LostServer,
  server: Pick<TrackedServer, 'status' | 'task'> | undefined,
): Fate {
  if (!isOurHarm(loss) || server?.task !== undefined) return undefined;
  const isDown = server?.status === 'SHUTOFF' || server?.status === 'ERROR';
  const fate = fateOf(loss);
  if (fate === 'down') return isDown ? undefined : 'settled';
  return fate === undefined && isDown ? 'down' : undefined;
}

function fateOf({ fate, symptom }: LostServer): Fate {
  const wasSeenDown = symptom.kind === 'error' || (symptom.kind === 'stopped' && !symptom.afterwards);
  return fate ?? (wasSeenDown ? 'down' : undefined);
}
