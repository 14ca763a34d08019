/** Decides whether a machine counts as patched, from its latest check. The verdict is the same with and without `patchWithin`. */

import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { HostEvidence } from '../../tables/fix-evidence.ts';
import type { OpenUpdate, UpdateClocks } from '../../tables/security-updates.ts';
import { isStale } from './compare-with-offer.ts';

/** An older check no longer counts. This is long enough for a campaign that runs once a week. */
export const MAX_EVIDENCE_AGE_MS = 8 * DAY_MS;

/** Why a check cannot show that a machine is patched. */
export type Doubt =
  | 'not-checked'
  | 'no-answer'
  | 'too-old'
  | 'incomplete'
  | 'rejected-kernel'
  /** The machine has not refreshed its package lists for too long. */
  | 'old-lists'
  /** Its repositories have published nothing for too long. */
  | 'old-content';

export interface PatchVerdict {
  /** The updates that are not running yet, with the oldest first. */
  readonly openUpdates: readonly OpenUpdate[];
  readonly doubt: Doubt | undefined;
  /** When the newest of the machine's repositories was published. */
  readonly contentAt?: EpochMs;
}

export function isPatched({ openUpdates, doubt }: PatchVerdict): boolean {
  return openUpdates.length === 0 && doubt === undefined;
}

/** `periodMs` is the period of the standing rule, if the site has one. */
export function judgePatched(
  { answer, failure, runsRejectedKernel }: HostEvidence,
  periodMs: number | undefined,
  now: EpochMs,
): PatchVerdict {
  const updates = unlessBeforeRule(answer?.updates, { hasRule: periodMs !== undefined });
  const findings = { openUpdates: updates?.open ?? [], contentAt: updates?.contentAt };
  if (failure !== undefined) return { ...findings, doubt: 'no-answer' };
  if (runsRejectedKernel) return { ...findings, doubt: 'rejected-kernel' };
  if (answer === undefined || updates === undefined) return { ...findings, doubt: 'not-checked' };
  if (now - answer.at > MAX_EVIDENCE_AGE_MS) return { ...findings, doubt: 'too-old' };
  return { ...findings, doubt: findDoubtAboutLists(updates, answer.at, periodMs) };
}

/** Ignores a check from before the site set its rule, so that a new rule makes no machine overdue at once. */
export function unlessBeforeRule(
  updates: UpdateClocks | undefined,
  { hasRule }: { readonly hasRule: boolean },
): UpdateClocks | undefined {
  return hasRule && updates?.isWithoutRule ? undefined : updates;
}

/** A check stores the time of the package lists only if it could read everything that is on offer. */
export function areComplete<Lists extends Pick<UpdateClocks, 'listsAt'>>(
  lists: Lists,
): lists is Lists & { readonly listsAt: EpochMs } {
  return lists.listsAt !== undefined;
}

function findDoubtAboutLists(
  lists: UpdateClocks,
  checkedAt: EpochMs,
  periodMs = MAX_EVIDENCE_AGE_MS,
): Doubt | undefined {
  if (!areComplete(lists)) return 'incomplete';
  const { listsAt: refreshedAt, contentAt: publishedAt } = lists;
  if (checkedAt - refreshedAt > periodMs) return 'old-lists';
  return publishedAt !== undefined && isStale(checkedAt - publishedAt, periodMs) ? 'old-content' : undefined;
}
