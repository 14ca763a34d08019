/** The history of a server: its stored moves and shutdowns, together with its other stored events. */

import type { EventOf } from '../../names/event.ts';
import type { StoredServerFacts } from '../../tables/server-events.ts';
import type { ServerMove } from '../../tables/servers.ts';
import { sortEvents } from './event.ts';

type Migration = Pick<ServerMove, 'from' | 'to'> & { readonly tookMs: number };

export type ServerEventFacts = StoredServerFacts & {
  readonly 'live-migrated': Migration;
  readonly 'cold-migrated': Migration & Pick<ServerMove, 'isStopped'>;
  readonly 'migration-failed': Pick<ServerMove, 'from'>;
  readonly 'shut-down': Pick<ServerMove, 'from'>;
};

export type ServerEvent = EventOf<ServerEventFacts>;

/** The newest event comes first. */
export function listServerEvents(
  moves: readonly ServerMove[],
  others: readonly ServerEvent[],
): ServerEvent[] {
  return sortEvents([...moves.flatMap(listMoveEvents), ...others]);
}

function listMoveEvents(move: ServerMove): ServerEvent[] {
  const { how, from, to, isStopped, run, purpose, startedAt, endedAt: at, notStarted, runningAt } = move;
  const origin = { at, run, purpose };
  const migration = { from, to, tookMs: at - startedAt };
  if (how === 'live') return [{ ...origin, code: 'live-migrated', facts: migration }];
  if (how === 'cold') return [{ ...origin, code: 'cold-migrated', facts: { ...migration, isStopped } }];
  if (how === 'failed') return [{ ...origin, code: 'migration-failed', facts: { from } }];
  const events: ServerEvent[] = [{ ...origin, code: 'shut-down', facts: { from } }];
  if (notStarted !== undefined) {
    const { kind, why } = notStarted;
    events.push({ ...origin, at: notStarted.at, code: 'not-started', facts: { kind, why } });
  }
  if (runningAt !== undefined)
    events.push({ ...origin, at: runningAt, code: 'running-again', facts: { offSince: at } });
  return events;
}
