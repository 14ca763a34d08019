/** Detects whether anybody else has acted on a server since Nightshift stopped it. */
import type { ServerAction } from '../../../openstack/fleet/cloud.ts';

export type ActionsSinceStop =
  | { readonly kind: 'no-action' }
  | { readonly kind: 'own-actions'; readonly isStartedAgain: boolean }
  | { readonly kind: 'foreign-action'; readonly action: string };

/**
 * `actions` are newest first. `lastIdBeforeStop` is the newest one from before the stop, null if there was none. Only a stop or
 * a start by our own user is ours; any other action counts as somebody else's.
 */
export function actionSinceStop(
  actions: readonly ServerAction[],
  lastIdBeforeStop: string | null,
): ActionsSinceStop {
  const index = actions.findIndex(({ id }) => id === lastIdBeforeStop);
  const newer = index < 0 ? actions : actions.slice(0, index);
  const sinceStop = newer.filter(({ ours, action }) => !(ours && PREPARATIONS.has(action)));
  if (sinceStop.length === 0) return { kind: 'no-action' };
  const foreign = sinceStop.find(({ ours, action }) => !ours || !STOP_AND_START.has(action));
  if (foreign !== undefined) return { kind: 'foreign-action', action: foreign.action };
  return { kind: 'own-actions', isStartedAgain: sinceStop[0]?.action === 'start' };
}

/** What we do to make a stop possible. */
const PREPARATIONS = new Set(['unrescue', 'unpause', 'confirmResize']);
const STOP_AND_START = new Set(['stop', 'start']);
