/** An owner's list as it stands now, from stored notices and observations. It asks neither cloud nor hosts. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { RepliesOf } from '../../../openstack/owners/replies.ts';
import type { ListEntry, ListedServer, OutcomeEntry } from '../../names/list-entry.ts';
import type { TrackedNotice } from '../../state/notice-delivery.ts';
import { findRestartTime, type RestartTerms } from '../../state/restart-time.ts';
import type { OwnerNews, ServerNotice } from '../../tables/owner-notices.ts';
import type { ServerMove } from '../../tables/servers.ts';
import {
  type AnnouncedWork,
  endOfInterruption,
  judgeUnusedNotice,
  lastInterruption,
  type WorkFacts,
} from './judge-outcome.ts';

export interface NoticeFacts extends WorkFacts {
  readonly notice: ServerNotice;
  readonly work: AnnouncedWork;
  /** What the notice has announced. */
  readonly planned: ListEntry;
  /** The latest outcome that was recorded for the server. */
  readonly lastMailed?: OwnerNews;
  readonly moves?: readonly ServerMove[];
  /** What `judgeLateNotice` has found. */
  readonly correction?: OutcomeEntry;
}

/** Returns the entry that the notice has turned into. `isUnmailed`: no mail has said so yet. */
export function presentEntry(
  facts: NoticeFacts,
  now: EpochMs,
): { readonly entry: ListEntry; readonly isUnmailed: boolean } {
  const { notice, work, planned } = facts;
  const lastMailed = facts.lastMailed?.noticeAt === notice.at ? facts.lastMailed : undefined;
  const unmailed = (outcome: OutcomeEntry, server: ListedServer = planned.server) => ({
    entry: { ...outcome, server },
    isUnmailed: true,
  });
  const move = lastInterruption(facts.moves);
  if (move !== undefined && move.endedAt > notice.at) {
    const downUntil = endOfInterruption(move);
    if (lastMailed !== undefined && lastMailed.at >= (downUntil ?? move.endedAt))
      return { entry: lastMailed.entry, isUnmailed: false };
    const downFrom = move.startedAt;
    return unmailed(
      downUntil === undefined ? { kind: 'down', downFrom } : { kind: 'running-again', downFrom, downUntil },
    );
  }
  if (lastMailed !== undefined && lastMailed.entry.kind !== 'delayed')
    return { entry: lastMailed.entry, isUnmailed: false };
  const kind = judgeUnusedNotice(notice, work, facts, now);
  if (kind !== undefined) return unmailed({ kind });
  if (lastMailed === undefined && facts.correction !== undefined) return unmailed(facts.correction);
  return { entry: lastMailed?.entry ?? planned, isUnmailed: false };
}

/** Moves an announced restart to the time that its owner has chosen. A time after the announced nights needs a new notice. */
export function afterReply(entry: ListEntry, email: string | null, repliesOf: RepliesOf): ListEntry {
  if (email === null || (entry.kind !== 'restart' && entry.kind !== 'delayed')) return entry;
  const chosen = repliesOf(entry.server.id, { email }).find(
    ({ topic, time }) => topic === 'reboot' && time,
  )?.time;
  if (chosen === undefined || chosen <= entry.from) return entry;
  return chosen < entry.until ? { ...entry, from: chosen } : { kind: 'postponed', server: entry.server };
}

/** Moves an announced restart to the first of its nights in which it can still happen. */
export function inPossibleNight(
  entry: ListEntry,
  notice: Pick<TrackedNotice, 'delivery'>,
  terms: RestartTerms | undefined,
): ListEntry {
  if (terms === undefined || (entry.kind !== 'restart' && entry.kind !== 'delayed')) return entry;
  const from = findRestartTime(entry.from, notice, terms);
  return from < entry.until ? { ...entry, from } : entry;
}
