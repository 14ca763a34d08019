/** What has happened to each server apart from its moves and shutdowns, which `SERVER_MOVES` has. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import type { EventOf, NotedFacts } from '../names/event.ts';
import type { PlannedEntry } from '../names/list-entry.ts';
import type { LostServer } from './watched-servers.ts';

/** By server id, with the oldest first. The row is deleted with the server. */
export const SERVER_EVENTS = defineTable<readonly StoredServerEvent[]>('server-events');

export const KEPT_SERVER_EVENTS = 20;

/** An event whose `key` is there already is not added again. */
export type StoredServerEvent = EventOf<StoredServerFacts> & { readonly key: string };

/** Codes and facts are stored, so never rename them. They name no person, because owners can have their data erased. */
export type StoredServerFacts = {
  /** It is dated to when Nightshift found out. */
  readonly 'lost-power': { readonly from: string };
  /** `offSince` is absent if it has lost power, at an unknown time. */
  readonly 'running-again': { readonly offSince?: EpochMs | undefined };
  /** `left`: Nightshift has not tried, for example because somebody else had acted on it. */
  readonly 'not-started': { readonly kind: 'failed' | 'left'; readonly why: string };
  readonly evacuated: { readonly from: string };
  readonly harmed: Pick<LostServer, 'symptom' | 'hypervisor'>;
  /** `from` is the earliest time that the mail has given. */
  readonly notified: {
    readonly about: PlannedEntry['kind'] | 'outage' | 'retirement';
    readonly from: EpochMs;
  };
  readonly noted: NotedFacts;
};
