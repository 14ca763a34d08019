/** Works out what an owner's page says about a server now, from the notice that she got and what has happened since. */

import type { EpochMs } from '../../../common/time/instant.ts';
import type { OwnerReply, RepliesOf } from '../../openstack/owners/replies.ts';
import type { EntryOf, ListEntry, OutcomeEntry } from '../names/list-entry.ts';
import type { OwnerNews, ServerNotice } from '../tables/owner-notices.ts';
import type { ServerMove } from '../tables/servers.ts';
import type { TrackedNotice } from './notice-delivery.ts';
import {
  type AnnouncedWork,
  endOfInterruption,
  judgeUnusedNotice,
  lastInterruption,
  type WorkFacts,
} from './outcomes/judge-outcome.ts';
import { findRestartTime, type RestartTerms } from './restart-dates/restart-time.ts';

export interface NoticeFacts extends WorkFacts {
  readonly notice: ServerNotice;
  readonly work: AnnouncedWork;
  /** What the notice has announced. */
  readonly planned: ListEntry;
  /** The latest outcome that was recorded for the server. */
  readonly lastMailed?: OwnerNews;
  readonly moves?: readonly ServerMove[];
  /** What `findCorrection` has found. */
  readonly correction?: OutcomeEntry;
}

/** Returns the entry that the notice has turned into. `isUnmailed`: no mail has said so yet. */
export function findCurrentEntry(
  facts: NoticeFacts,
  now: EpochMs,
): { readonly entry: ListEntry; readonly isUnmailed: boolean } {
  const { notice, work, planned } = facts;
  const lastMailed = facts.lastMailed?.noticeAt === notice.at ? facts.lastMailed : undefined;
  const unmailed = (outcome: OutcomeEntry) => ({
    entry: { ...outcome, server: planned.server },
    isUnmailed: true,
  });
  const mailed = (entry: ListEntry) => ({ entry, isUnmailed: false });

  const move = lastInterruption(facts.moves);
  if (move !== undefined && move.endedAt > notice.at) {
    const isMailCurrent =
      lastMailed !== undefined && lastMailed.at >= (endOfInterruption(move) ?? move.endedAt);
    return isMailCurrent ? mailed(lastMailed.entry) : unmailed(describeInterruption(move));
  }
  const hasFinalOutcome = lastMailed !== undefined && lastMailed.entry.kind !== 'delayed';
  if (hasFinalOutcome) return mailed(lastMailed.entry);
  const kind = judgeUnusedNotice(notice, work, facts, now);
  if (kind !== undefined) return unmailed({ kind });
  return facts.correction === undefined ? mailed(lastMailed?.entry ?? planned) : unmailed(facts.correction);
}

function describeInterruption(move: ServerMove): OutcomeEntry {
  const [downFrom, downUntil] = [move.startedAt, endOfInterruption(move)];
  return downUntil === undefined
    ? { kind: 'down', downFrom }
    : { kind: 'running-again', downFrom, downUntil, isUnconfirmed: move.hasBooted ? undefined : true };
}

export function findChosenReply(
  { server }: ListEntry,
  email: string | null,
  repliesOf: RepliesOf,
): OwnerReply | undefined {
  if (email === null) return undefined;
  return repliesOf(server.id, { email }).find(({ topic, time }) => topic === 'reboot' && time);
}

export function findChosenTime(
  entry: ListEntry,
  email: string | null,
  repliesOf: RepliesOf,
): EpochMs | undefined {
  return findChosenReply(entry, email, repliesOf)?.time;
}

/** Moves an announced restart to the time that its owner has chosen. A time after the announced nights needs a new notice. */
export function withTimeChosenByOwner(
  entry: ListEntry,
  email: string | null,
  repliesOf: RepliesOf,
): ListEntry {
  if (entry.kind !== 'restart' && entry.kind !== 'delayed') return entry;
  const chosen = findChosenTime(entry, email, repliesOf);
  if (chosen === undefined || chosen <= entry.from) return entry;
  return chosen < entry.until ? { ...entry, from: chosen } : { kind: 'postponed', server: entry.server };
}

/** A question with its answer so far. As in `findAnswer`, what an operator has recorded comes before the link. */
export function withOwnersAnswer(
  entry: EntryOf<'question'>,
  { recorded, reply }: { readonly recorded?: 'yes' | 'no'; readonly reply?: OwnerReply },
): ListEntry {
  if (recorded !== undefined) return { ...entry, answer: recorded };
  if (reply === undefined) return entry;
  return reply.answer === 'may-stop'
    ? { ...entry, answer: 'yes', from: Math.max(entry.from, reply.time ?? 0) }
    : { ...entry, answer: 'no' };
}

/** Moves an announced restart to the first of its nights in which it can still happen. */
export function withFirstPossibleDate(
  entry: ListEntry,
  notice: Pick<TrackedNotice, 'delivery'>,
  terms: RestartTerms | undefined,
): ListEntry {
  if (terms === undefined || (entry.kind !== 'restart' && entry.kind !== 'delayed')) return entry;
  const from = findRestartTime(entry.from, notice, terms);
  return from < entry.until ? { ...entry, from } : entry;
}
