/** Waits a limited time for failed health checks to pass. */
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import type { RunOfSite } from '../../breakers/steps/read-stop-facts.ts';
import {
  type Baseline,
  collectFaults,
  describeFailedHealthChecks,
  type HealthResult,
} from '../health-check.ts';
import { fromStoredResults, type StoredResult, toStoredResults } from '../stored-results.ts';
import { judgeReadings } from './judge-readings.ts';
import {
  askCloud,
  type HealthCheckContext,
  type HealthCheckSettings,
  takeReadings,
} from './take-readings.ts';

const POLL_MS = 30_000;
const LONGEST_PAUSE_MS = 8 * 60_000;

/** What a journal stores of an attempt after which the run goes on waiting: its results, and when the patience ends. */
type FailedAttempt = { readonly signals: readonly StoredResult[]; readonly untilMs: number };

/**
 * Returns the results once all checks have passed, or when `patienceMinutes` are over. Each attempt watches only the
 * faults that it knows, and ends with one complete check. A slow or silent API shows only in the complete check, so
 * each attempt pauses longer than the one before.
 */
export async function waitUntilHealthy(
  ctx: Context<HealthCheckSettings>,
  name: string,
  { baseline, results, key }: { baseline: Baseline; results: readonly HealthResult[]; key: string },
): Promise<readonly HealthResult[]> {
  const patienceMs = ctx.options.gate.patienceMinutes * 60_000;
  const everyMs = Math.max(1, Math.min(POLL_MS, patienceMs));
  let previous: FailedAttempt | undefined;
  for (let attempt = 1; ; attempt += 1) {
    const latestResults = previous === undefined ? results : fromStoredResults(previous.signals);
    const pauseMs = pauseBefore(attempt, everyMs);
    const why = joinClauses('the cloud to become healthy', describeFailedHealthChecks(latestResults));
    const label = `Wait for the cloud to be healthy before ${name}`;
    // The check itself ends the wait, so that it can return what it saw last.
    const wait = { why, withinMs: patienceMs + 60 * 60_000, everyMs, label };
    const attemptKey = attempt === 1 ? `${key}, again` : `${key}, again, look ${attempt}`;
    const outcome = await ctx.waitUntil<readonly StoredResult[] | FailedAttempt>(
      attemptKey,
      wait,
      async (scope) => {
        const { now, since } = scope;
        const untilMs = previous?.untilMs ?? since.getTime() + patienceMs;
        const isTimeUp = now().getTime() >= untilMs;
        const isPausing = now().getTime() < since.getTime() + pauseMs;
        if (isPausing && !isTimeUp) return undefined;
        const allResults = await checkAgain(ctx, scope, { name, baseline, latestResults, isTimeUp });
        if (allResults === undefined) return undefined;
        const stored = toStoredResults(allResults);
        return isTimeUp || haveAllPassed(allResults) ? stored : { signals: stored, untilMs };
      },
    );
    const needsAnotherAttempt = 'untilMs' in outcome;
    if (!needsAnotherAttempt) return fromStoredResults(outcome);
    previous = outcome;
  }
}

/** The first attempt begins at once. The pause then doubles each time. */
function pauseBefore(attempt: number, everyMs: number): number {
  return attempt === 1 ? 0 : Math.min(everyMs * 2 ** (attempt - 2), LONGEST_PAUSE_MS);
}

interface RepeatedCheck {
  readonly name: string;
  readonly baseline: Baseline;
  readonly latestResults: readonly HealthResult[];
  readonly isTimeUp: boolean;
}

/** Returns the results of a complete check, or undefined if the known faults remain and there is still time. */
async function checkAgain(
  ctx: HealthCheckContext & RunOfSite,
  scope: StepScope,
  { name, baseline, latestResults, isTimeUp }: RepeatedCheck,
): Promise<readonly HealthResult[] | undefined> {
  const { signal } = scope;
  const partialReadings = await takeReadings(ctx, name, {
    signal,
    knownFaults: collectFaults(latestResults),
  });
  if (!isTimeUp && !haveAllPassed(await judgeReadings(ctx, scope, partialReadings, baseline)))
    return undefined;
  const allReadings = { ...partialReadings, ...(await askCloud(ctx, { signal })) };
  return judgeReadings(ctx, scope, allReadings, baseline);
}

/** Runs all checks once, and returns their results for `isHealthyAgain`. For use inside a step. */
export async function readHealthResults(
  ctx: HealthCheckContext & RunOfSite,
  scope: StepScope,
  { name, baseline }: Pick<RepeatedCheck, 'name' | 'baseline'>,
): Promise<readonly StoredResult[]> {
  const readings = await takeReadings(ctx, name, { signal: scope.signal });
  return toStoredResults(await judgeReadings(ctx, scope, readings, baseline));
}

/** Reads the whole cloud only once the faults of the `earlier` results are gone. For use inside a step. */
export async function isHealthyAgain(
  ctx: HealthCheckContext & RunOfSite,
  scope: StepScope,
  { name, baseline }: Pick<RepeatedCheck, 'name' | 'baseline'>,
  earlier: readonly StoredResult[],
): Promise<boolean> {
  const latestResults = fromStoredResults(earlier);
  const results = await checkAgain(ctx, scope, { name, baseline, latestResults, isTimeUp: false });
  return results !== undefined && haveAllPassed(results);
}

function haveAllPassed(results: readonly HealthResult[]): boolean {
  return results.every(({ passed }) => passed);
}
