/** Estimates how much later a campaign ends if some of its hypervisors fail. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { Verdict } from '../../names/verdict.ts';
import type { RebootRecords } from '../../tables/reboots.ts';

/** The forecast assumes that at least this share of the hypervisors fails. */
const LOWEST_FAILURE_RATE = 0.01;

/** Failures are ignored up to this risk, so that nine campaigns of ten end by the estimated time. */
const ACCEPTED_RISK = 0.1;

/**
 * Returns when the campaign ends if some hypervisors fail, or undefined if there is nothing to do. `ends` says when
 * each is back without failures, the earliest first. A failure may end a night or leave a hypervisor
 * for the next, so the end moves by the runs that the expected failures take, and at least by one run.
 */
export function finishWithFailures(
  ends: readonly EpochMs[],
  { starts, records }: { readonly starts: readonly EpochMs[]; readonly records: RebootRecords },
): EpochMs | undefined {
  const finish = ends.at(-1);
  if (finish === undefined) return undefined;
  const failureRate = estimateFailureRate(records);
  const riskOfAnyFailure = 1 - (1 - failureRate) ** ends.length;
  if (riskOfAnyFailure <= ACCEPTED_RISK) return finish;
  const lastRunIndex = starts.findLastIndex((start) => start <= finish);
  const extraRuns = Math.max(1, Math.ceil(failureRate * (lastRunIndex + 1)));
  const lastStart = starts[lastRunIndex] ?? finish;
  const delayedStart = starts[lastRunIndex + extraRuns] ?? lastStart;
  return finish + delayedStart - lastStart;
}

function estimateFailureRate(latestReboots: RebootRecords): number {
  const verdicts = Object.values(latestReboots).map(({ verdict }) => verdict);
  const failures = verdicts.filter((verdict) => verdict !== Verdict.rebooted);
  return Math.max(LOWEST_FAILURE_RATE, failures.length / Math.max(1, verdicts.length));
}
