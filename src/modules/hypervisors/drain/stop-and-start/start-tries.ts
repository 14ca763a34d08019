/** When a server that we have stopped, and that did not start, gets another try. */

import { isMapping } from '../../../../common/is-mapping.ts';
import { DAY_MS, MINUTE_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { StepScope } from '../../../../core/context.ts';
import type { JournalEntry } from '../../../../core/engine/execution/journal.ts';
import type { RebootRecord } from '../../tables/reboots.ts';

/** Counted from the failure. */
const TRIES_AFTER_MS = [5, 15, 30, 60, 120, 240, 480, 840, 1380].map((minutes) => minutes * MINUTE_MS);
const START_TRY = 'start, try';

type Failure = Pick<RebootRecord, 'at' | 'failedStart'>;

export function hasStartTriesLeft(failure: Failure | undefined, now: EpochMs): boolean {
  return failure?.failedStart !== undefined && now - failure.at < DAY_MS;
}

/** Names the latest try that is due. A daemon that was away does not make up for the earlier ones. */
export function nameStartTry(failure: Failure, now: EpochMs): string | undefined {
  const due = TRIES_AFTER_MS.filter((afterMs) => now - failure.at >= afterMs).length;
  return due > 0 && hasStartTriesLeft(failure, now) ? `${START_TRY} ${due} since ${failure.at}` : undefined;
}

/** The first try after `last`. Undefined once the tries are used up. */
export function findNextStartTry(failedAt: EpochMs, last: EpochMs): EpochMs | undefined {
  return TRIES_AFTER_MS.map((afterMs) => failedAt + afterMs).find((at) => at > last);
}

/** The key of the first step that has failed to start a server. */
export function findFailedStart(journal: readonly JournalEntry[]): string | undefined {
  return journal.find(
    ({ state, details }) => state === 'failed' && isMapping(details) && details.by === 'start',
  )?.key;
}

export function isStartTry({ retriedFor }: Pick<StepScope, 'retriedFor'>): boolean {
  return retriedFor?.includes(START_TRY) === true;
}

/** Operators have heard of the first failure, and hear again only of its end. */
export function isFutileStartTry(scope: Pick<StepScope, 'retriedFor' | 'journal'>): boolean {
  return isStartTry(scope) && findFailedStart(scope.journal()) !== undefined;
}

/** Recognizes Nova's `CinderConnectionFailed`. Other errors about disks may well come from the host or its kernel. */
export function isStorageOutage(fault: string): boolean {
  return /Connection to cinder host failed|CinderConnectionFailed/.test(fault);
}
