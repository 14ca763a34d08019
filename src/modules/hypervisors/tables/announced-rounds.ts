/**
 * A round is a period of reboots, often of several nights, that customers are told about in one mail before it and one
 * after it.
 */
import { DAY_MS, HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { StepScope } from '../../../core/context.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import { CAMPAIGN_JOB } from '../names/jobs.ts';

/** The round that is in progress is under the name of the campaign's job. */
export const ANNOUNCED_ROUNDS = defineTable<AnnouncedRound>('announced-rounds');

/** Under a standing rule, rounds recur, and each owner is told so only once. This row lists those who have been. */
export const RECURRING_ROUNDS_KEY = 'standing rule';

export type AnnouncedRound = {
  readonly from: EpochMs;
  readonly until: EpochMs;
  readonly addresses: readonly string[];
  /** The option `hosts` of the run that announced the round. */
  readonly hosts: readonly string[];
  /** The run at whose end the engine sends the closing mail, unless that run leaves the round open for a later one. */
  readonly endsWithRun?: string;
};

/** Returns the round for which customers are still expecting a closing mail. */
export async function readOpenRound({ table, hasEnded }: StepScope): Promise<AnnouncedRound | undefined> {
  const round = await table(ANNOUNCED_ROUNDS).get(CAMPAIGN_JOB);
  const isClosed = round?.endsWithRun !== undefined && (await hasEnded(round.endsWithRun));
  return isClosed ? undefined : round;
}

/** This long after the announced end, the work needs a new notice period. */
const NOTICE_VALID_AFTER_END_MS = 7 * DAY_MS;

/**
 * Returns when reboots may begin for a run at the time `runAt`. That is the start of the known round if it still
 * applies, and otherwise the end of the notice period for a new one.
 */
export function findRoundStart(
  known: AnnouncedRound | undefined,
  runAt: EpochMs,
  noticeHours: number,
): EpochMs {
  if (known !== undefined && runAt < known.until + NOTICE_VALID_AFTER_END_MS) return known.from;
  // The time is rounded down, so that a nightly run is not a few seconds too early.
  return Math.floor(runAt / HOUR_MS + noticeHours) * HOUR_MS;
}
