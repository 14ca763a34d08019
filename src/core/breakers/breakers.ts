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
  /** What keeps it open, if it closes by itself: each is a list of faults that is longer than a limit tolerates. */
  readonly causes?: readonly { readonly faults: readonly string[]; readonly tolerated: number }[];
  /** When it closed by itself. That is no reset, so `since` is still the time of the last one, or 0. */
  readonly closedAt?: EpochMs;
  /** With `causes`: the reset from which failures count again once it has closed. */
  readonly lastReset?: { readonly since: EpochMs; readonly why: string; readonly by?: string };
};

export type Breakers = Readonly<Record<string, Breaker>>;

/** Why this breaker is open and the command that resets it; undefined while it is closed. */
export function whyOpen(breakers: Breakers, name: string, zone: string): string | undefined {
  const breaker = breakers[name];
  if (breaker?.state !== 'open') return undefined;
  return `${formatText(describeOpenBreaker(name, breaker), zone)}. To reset it, run: ${resetCommand(name)}`;
}

export function describeOpenBreaker(
  name: string,
  { since, why }: Pick<Breaker | BreakerRecord, 'since' | 'why'>,
): ReportText {
  return reportText`the breaker "${name}" has been open since ${{ at: since }}. ${beginSentence(why)}`;
}

export function resetCommand(name: string): string {
  return `nightshift reset-breaker ${asTyped([name])} --reason '…'`;
}
