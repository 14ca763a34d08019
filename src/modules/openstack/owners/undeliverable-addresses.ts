/** Decides whether mail reaches an address, from rejections, bounces and spam complaints. */

import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import type { RefusedAddress } from '../../../core/mail/refusals.ts';
import { type AddressVerdict, classifyStatus } from '../../../core/mail/smtp-status.ts';
import type { DeliveryProblem } from './delivery-problems.ts';

/** One refusal, bounce or complaint. */
export interface AddressProblem {
  readonly address: string;
  readonly state: Exclude<DeliveryProblem['state'], 'clear'>;
  /** ISO 8601 in UTC. */
  readonly at: string;
  readonly why: string;
  readonly source: Exclude<DeliveryProblem['source'], 'person'>;
  readonly mail?: string;
  /** See `DeliveryProblem`. */
  readonly retryAt?: string;
}

/** By `addressKey`. */
export type AddressMarks = ReadonlyMap<string, DeliveryProblem>;

/** The tables `ADDRESSES` and `REFUSALS`. */
export interface DeliveryRecords {
  readonly marks: AddressMarks;
  readonly refusals: ReadonlyMap<string, RefusedAddress>;
}

/**
 * Mail has kept coming back if it did so three times, and still did on the third day after the first. A notice that comes
 * back is sent again by the next run, so a pause of more than a week means that it has arrived. Half days allow for runs
 * that start a little earlier or later.
 */
const LASTING = { times: 3, forMs: 2.5 * DAY_MS, apartMs: 12 * HOUR_MS, longestPauseMs: 7.5 * DAY_MS };
/** The fault may have been our own sender's, so an address that was blocked in that way is tried again. */
const RETRY_AFTER_MS = 14 * DAY_MS;
/** Only the jobs for patch notices and bounces turn refusals into marks, and a site may run neither. */
const REFUSAL_COUNTS_MS = 30 * DAY_MS;
/** Up to this many recipients with the same refusal are always believed not to exist. */
const FEW_REFUSALS = 4;

const SEVERITY: Readonly<Record<DeliveryProblem['state'], number>> = {
  clear: 0,
  doubtful: 1,
  complained: 2,
  bounced: 3,
};

/** The normalized address, in lower case. */
export function addressKey(address: string): string {
  return address.trim().toLowerCase();
}

/** Why mail to an address does not arrive, by `addressKey`. Every kind of notice asks here. */
export function unreachableAddresses(records: DeliveryRecords, now: Date): ReadonlyMap<string, string> {
  const bounced = [...presentMarks(records, now)].filter(([, { state }]) => state === 'bounced');
  return new Map(bounced.map(([address, { why }]) => [address, why]));
}

/** The stored marks, and those that follow from refusals which no job has processed yet. */
export function presentMarks({ marks, refusals }: DeliveryRecords, now: Date): AddressMarks {
  const recent = refusals.values().filter(({ at }) => now.getTime() - Date.parse(at) < REFUSAL_COUNTS_MS);
  const all = [...marks, ...changedMarks(judgeByOutcome(problemsFromRefusals(recent), marks), marks)];
  const at = now.toISOString();
  return new Map(
    all.map(([address, mark]) => [address, isRetried(mark, at) ? { ...mark, state: 'doubtful' } : mark]),
  );
}

/** The addresses whose block has ended so lately that the next bounce would renew it. */
export function retriedAddresses(marks: AddressMarks, now: Date): Set<string> {
  const at = now.toISOString();
  return new Set(
    [...marks].flatMap(([key, mark]) => (isRetried(mark, at) && isFailedRetry({ at }, mark) ? key : [])),
  );
}

function isRetried({ retryAt }: DeliveryProblem, at: string): boolean {
  return retryAt !== undefined && Date.parse(retryAt) <= Date.parse(at);
}

/** Address problems that refusals by the mail relay show. */
export function problemsFromRefusals(refusals: Iterable<RefusedAddress>): AddressProblem[] {
  return [...refusals].flatMap(({ address, reply: why, earlier = [], at, mail }): AddressProblem[] => {
    const state = stateFor(classifyStatus(why));
    if (state === undefined) return [];
    const times = state === 'bounced' ? [at] : [...earlier, at];
    return times.map((time) => ({ address, state, at: time, why, source: 'refusal', mail }));
  });
}

/** Whatever its code, a doubtful problem counts as `bounced` once mail to the address has kept coming back, for two weeks. */
export function judgeByOutcome(problems: readonly AddressProblem[], marks: AddressMarks): AddressProblem[] {
  const known = new Map(marks);
  return problems
    .toSorted((a, b) => Date.parse(a.at) - Date.parse(b.at))
    .map((problem) => {
      const key = addressKey(problem.address);
      const before = known.get(key);
      const mark = markAfter(problem, before);
      if (mark === undefined) return problem;
      const isBlocking = problem.state === 'doubtful' && (hasLasted(mark) || isFailedRetry(problem, before));
      const retryAt = new Date(Date.parse(problem.at) + RETRY_AFTER_MS).toISOString();
      const judged: AddressProblem = isBlocking ? { ...problem, state: 'bounced', retryAt } : problem;
      known.set(key, markAfter(judged, before) ?? mark);
      return judged;
    });
}

/** Mail that comes back soon after a block has ended renews it at once. */
function isFailedRetry({ at }: Pick<AddressProblem, 'at'>, before: DeliveryProblem | undefined): boolean {
  return before?.retryAt !== undefined && Date.parse(at) - Date.parse(before.retryAt) < RETRY_AFTER_MS;
}

function hasLasted({ returnedAt: times = [] }: DeliveryProblem): boolean {
  return times.length >= LASTING.times && Date.parse(times.at(-1)!) - Date.parse(times[0]!) >= LASTING.forMs;
}

/** The rows that the problems change, in order of appearance. */
export function changedMarks(problems: readonly AddressProblem[], marks: AddressMarks): AddressMarks {
  const changed = new Map<string, DeliveryProblem>();
  for (const problem of problems) {
    const key = addressKey(problem.address);
    const mark = markAfter(problem, changed.get(key) ?? marks.get(key));
    if (mark !== undefined) changed.set(key, mark);
  }
  return changed;
}

/** The new row after a problem; undefined if it changes nothing. */
export function markAfter(
  problem: AddressProblem,
  known: DeliveryProblem | undefined,
): DeliveryProblem | undefined {
  const { address: _, at, ...seen } = problem;
  const isFinal = seen.state === 'bounced' && seen.retryAt === undefined;
  if (known?.retryAt !== undefined && (isFinal || isRetried(known, at))) return markAfter(problem, undefined);
  if (known?.state === 'bounced' || (known?.state === 'clear' && at <= known.since)) return undefined;
  const isWorse = known === undefined || SEVERITY[seen.state] > SEVERITY[known.state];
  if (seen.state !== 'doubtful') return isWorse ? { ...seen, since: at } : undefined;
  if (isWorse) return { ...seen, since: at, returnedAt: [at] };
  const { returnedAt: earlier = [] } = known;
  const pauseMs = Date.parse(at) - Date.parse(earlier.at(-1) ?? '');
  if (pauseMs < LASTING.apartMs) return undefined;
  // The first time and the latest ones are enough, however long a faulty relay keeps this going.
  const kept = pauseMs <= LASTING.longestPauseMs ? earlier.toSpliced(1, earlier.length - LASTING.times) : [];
  return { ...known, returnedAt: [...kept, at] };
}

/**
 * A relay that has lost its list of users says of everybody that they do not exist. So the same refusal blocks no
 * address if it hit many recipients, and more of them than were `reached` at that time.
 */
export function withoutRelayFaults(problems: readonly AddressProblem[], reached: number): AddressProblem[] {
  const normalizeReply = ({ why }: AddressProblem) => why.replaceAll(/\S*[\d@]\S*/g, '');
  const bounces = problems.filter(({ state }) => state === 'bounced');
  const suspect = new Set(
    [...Map.groupBy(bounces, normalizeReply).values()]
      .filter((alike) => new Set(alike.map(({ address }) => address)).size > Math.max(FEW_REFUSALS, reached))
      .flat(),
  );
  return problems.map((problem) =>
    suspect.has(problem) ? { ...problem, state: 'doubtful', retryAt: undefined } : problem,
  );
}

/** The state that a verdict leads to; undefined for a temporary problem. */
export function stateFor(verdict: AddressVerdict): 'bounced' | 'doubtful' | undefined {
  return verdict === 'passing' ? undefined : verdict;
}
