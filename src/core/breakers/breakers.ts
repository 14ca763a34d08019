/** Circuit breakers that stop a kind of work after failures, until an operator resets them or their causes end. */

import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../common/record-type.ts';
import { beginSentence } from '../../common/text/sentence.ts';
import { asTyped } from '../../common/text/shell-quote.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import { defineConvertedTable } from '../engine/table-name.ts';
import { formatText, type ReportText, reportText } from '../reports/text.ts';

/** Breakers, by name. */
export const BREAKERS = defineConvertedTable<Breaker>('breakers', {
  instants: { since: true, closedAt: true, lastReset: { since: true } },
});

export const BreakerSchema = z.object({
  state: z.enum(['open', 'closed']),
  /** Failures from before a breaker was closed do not open it again. */
  since: Timestamp,
  why: z.string(),
  by: z.string().optional().describe('The user who closed the circuit breaker'),
});
/** A breaker as journals and the API have it. */
export type BreakerRecord = RecordOf<typeof BreakerSchema>;

export type Breaker = Omit<BreakerRecord, 'since'> & {
  readonly since: EpochMs;
  /** While it is open, it allows none of the exceptions that the breakers of its kind otherwise do. */
  readonly isStrict?: true;
  /** A person has decided that what it stops is faulty, and is to be undone. A reset takes that decision back. */
  readonly rejected?: { readonly by: string; readonly reason: string };
  /** Its reset has taken such a decision back. */
  readonly wasRejected?: true;
  /** The run that has opened it, if no other record says so. The stop then explains that run's failure. */
  readonly run?: string;
  /** It has closed because what it stopped was replaced. Unlike a reset, that acquits nothing. */
  readonly isSuperseded?: true;
  /** What keeps it open, if it closes by itself: each is a list of faults that is longer than a limit tolerates. */
  readonly causes?: readonly Cause[];
  /** When it closed by itself. That is no reset, so `since` is still the time of the last one, or 0. */
  readonly closedAt?: EpochMs;
  /** With `causes`: the reset from which failures count again once it has closed. */
  readonly lastReset?: { readonly since: EpochMs; readonly why: string; readonly by?: string };
};

type Cause = {
  readonly faults: readonly string[];
  readonly tolerated: number;
  /** These faults speak against only this part of what the breaker can stop, such as one kind of host. */
  readonly part?: string | undefined;
};

/** The one part that an open breaker stops. With causes in two parts, or a cause in none, it stops everything. */
export function onlyPartOf({ causes = [] }: Breaker): string | undefined {
  return new Set(causes.map(({ part }) => part)).size === 1 ? causes[0]?.part : undefined;
}

/** Whatever is not known to be in another part is stopped. */
export function isOpenFor(breaker: Breaker | undefined, part: string | undefined): breaker is Breaker {
  return breaker?.state === 'open' && (part === undefined || (onlyPartOf(breaker) ?? part) === part);
}

export type Breakers = Readonly<Record<string, Breaker>>;

/** Why this breaker is open and the command that resets it; undefined while it is closed. */
export function whyOpen(breakers: Breakers, name: string, zone: string, part?: string): string | undefined {
  const breaker = breakers[name];
  if (!isOpenFor(breaker, part)) return undefined;
  return `${formatText(describeOpenBreaker(name, breaker), zone)}. To lift the stop, run: ${resetCommand(name)}`;
}

export function describeOpenBreaker(
  name: string,
  { since, why }: Pick<Breaker | BreakerRecord, 'since' | 'why'>,
): ReportText {
  return reportText`"${name}" has been stopped since ${{ at: since }}. ${beginSentence(why)}`;
}

export function resetCommand(name: string): string {
  return `nightshift reset-breaker ${asTyped([name])} --reason '…'`;
}
