/** Detects whether anybody else has acted on a server since Nightshift stopped it. */
import type { EpochMs } from '../../../../common/time/instant.ts';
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
  const sinceStop = listNewer(actions, lastIdBeforeStop).filter(
    ({ ours, action }) => !(ours && PREPARATIONS.has(action)),
  );
  if (sinceStop.length === 0) return { kind: 'no-action' };
  const foreign = sinceStop.find(({ ours, action }) => !ours || !STOP_AND_START.has(action));
  if (foreign !== undefined) return { kind: 'foreign-action', action: foreign.action };
  return { kind: 'own-actions', isStartedAgain: sinceStop[0]?.action === 'start' };
}

/**
 * For a server that runs: when Nova has recorded the start that ended its downtime. Our own starts are repeated only after a
 * failure, so the last one counts. What somebody else does after their first start is not our downtime.
 */
export function findStartTime(
  actions: readonly ServerAction[],
  lastIdBeforeStop: string | null,
): EpochMs | undefined {
  const starts = listNewer(actions, lastIdBeforeStop).filter(({ action }) => STARTS.has(action));
  const at = (starts.findLast(({ ours }) => !ours) ?? starts[0])?.at;
  return at === undefined ? undefined : Date.parse(at);
}

function listNewer(actions: readonly ServerAction[], thanId: string | null): readonly ServerAction[] {
  const index = actions.findIndex(({ id }) => id === thanId);
  return index < 0 ? actions : actions.slice(0, index);
}

const STARTS = new Set(['start', 'reboot']);
/** What we do to make a stop possible. */
const PREPARATIONS = new Set(['unrescue', 'unpause', 'confirmResize']);
const STOP_AND_START = new Set(['stop', 'start']);
