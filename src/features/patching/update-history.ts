/** Computes the stored row of a server after a poll. */

import { DAY_MS } from '../../common/local-time.ts';
import type { Server } from '../fleet/cloud.ts';
import type { ServerHistory, TrackedFinding } from './finding-history.ts';
import { type MatchedFinding, onMissing, onSeen, type PollContext } from './finding-lifecycle.ts';
import type { PatchEvidence } from './read-poll.ts';

/** How long resolved findings are kept, so that their owners can be told. */
const KEPT_MS = 7 * DAY_MS;

/** What a poll says about one server. */
interface PolledServer {
  readonly server: Server;
  readonly evidence: PatchEvidence;
  /** By id: findings that a rule matches. */
  readonly shown: ReadonlyMap<string, MatchedFinding>;
}

/** Returns `before` itself if nothing is new, and undefined if nothing is left to store. */
export function nextHistory(
  before: ServerHistory | undefined,
  seen: PolledServer,
  turn: PollContext,
): ServerHistory | undefined {
  const old = before?.cases ?? [];
  const cases = findingsAfter(old, seen, turn);
  const silentSince = silenceAfter(before?.silentSince, seen.evidence, turn);
  const isSame = cases.length === old.length && cases.every((each, i) => each === old[i]);
  if (isSame && silentSince === before?.silentSince) return before;
  if (cases.length === 0 && silentSince === undefined) return undefined;
  return { cases, ...(silentSince && { silentSince }) };
}

function findingsAfter(
  old: readonly TrackedFinding[],
  { server, evidence, shown }: PolledServer,
  turn: PollContext,
): TrackedFinding[] {
  const bornAt = Date.parse(server.createdAt);
  const earliest = Number.isNaN(bornAt) ? 0 : bornAt + turn.minAgeMs;
  const listed = new Set(evidence.subjects.map(({ finding }) => finding.id));
  const kept = old.map((known) => {
    const again = shown.get(known.id);
    if (again !== undefined) return onSeen(known, again, turn, earliest);
    if (known.resolvedAt !== undefined) return known;
    // A finding that is listed but no longer matched by a rule is resolved, too.
    const isOver = evidence.wouldShow(known) || (turn.complete && listed.has(known.id));
    return isOver ? onMissing(known, turn) : known;
  });
  const fresh = [...shown]
    .filter(([id]) => !old.some((known) => known.id === id))
    .map(([, each]) => onSeen(undefined, each, turn, earliest));
  const all = fresh.length === 0 ? kept : [...kept, ...fresh].toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return all.filter((each) => !isForgotten(each, turn));
}

function isForgotten({ resolvedAt }: TrackedFinding, { now, reopenMs }: PollContext): boolean {
  return resolvedAt !== undefined && now.getTime() - Date.parse(resolvedAt) > Math.max(reopenMs, KEPT_MS);
}

function silenceAfter(
  before: ServerHistory['silentSince'],
  { heard }: PatchEvidence,
  { feed, takenAt, mindsSilence }: PollContext,
): ServerHistory['silentSince'] {
  const isNoted = before?.[feed] !== undefined;
  if (heard === 'no' && mindsSilence) return isNoted ? before : { ...before, [feed]: takenAt };
  if (!isNoted || heard === 'unknown') return before;
  const { [feed]: _, ...others } = before;
  return Object.keys(others).length === 0 ? undefined : others;
}
