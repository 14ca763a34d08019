/** Runs the health checks before each hypervisor, and waits a limited time for failed checks to pass. */

import { formatDuration } from '../../../../../common/format.ts';
import { asSentence } from '../../../../../common/text/sentence.ts';
import type { Context } from '../../../../../core/context.ts';
import {
  type Baseline,
  describeFailedHealthChecks,
  evaluateHealthChecks,
  NOTHING_WRONG,
  toBaseline,
} from '../health-check.ts';
import { withoutDownSinceReboot } from '../rebooted-hosts.ts';
import { fromStoredResults, toStoredResults } from '../stored-results.ts';
import { judgeReadings, readMachineFacts } from './judge-readings.ts';
import {
  type HealthCheckContext,
  type HealthCheckSettings,
  hasCloudChecks,
  takeReadings,
} from './take-readings.ts';
import { waitUntilHealthy } from './wait-until-healthy.ts';

/**
 * Records the faults that exist now, so that they do not fail a later health check. Services that have failed since an
 * earlier reboot are left out, unless `acceptsAllFaults` says that the check is only to show what this run has changed.
 */
export async function takeBaseline(
  ctx: Context<HealthCheckSettings>,
  key: string,
  { acceptsAllFaults = false } = {},
): Promise<Baseline> {
  if (!hasCloudChecks(ctx)) return NOTHING_WRONG;
  const label = 'Record the health of the cloud';
  return ctx.step<Baseline>(key, { effect: 'read', label }, async (scope) => {
    const baseline = toBaseline(await ctx.cloud.health());
    return acceptsAllFaults ? baseline : withoutDownSinceReboot(baseline, await readMachineFacts(scope));
  });
}

/** The verdicts of notes about the health check. Runs store the values. */
const HealthVerdict = { unhealthy: 'red', healthyAgain: 'green' } as const;

/**
 * Runs the checks as the step `key`. If any fails, the run is parked for up to `patienceMinutes`, and `waited` is true.
 * `why` describes the checks that are still failing then, and is null if all have passed.
 */
export async function whyUnhealthy(
  ctx: Context<HealthCheckSettings>,
  name: string,
  baseline: Baseline,
  key = `gate before ${name}`,
): Promise<{ readonly why: string | null; readonly waited: boolean }> {
  if (!hasAnyCheck(ctx)) return { why: null, waited: false };
  const label = `Check the health of the cloud before ${name}`;
  const options = { effect: 'read', timeoutMs: 10 * 60_000, label } as const;
  const stored = await ctx.step(key, options, async (scope) => {
    const readings = await takeReadings(ctx, name, { signal: scope.signal });
    return toStoredResults(await judgeReadings(ctx, scope, readings, baseline));
  });
  const results = fromStoredResults(stored);
  const firstFailure = describeFailedHealthChecks(results);
  if (firstFailure === undefined) return { why: null, waited: false };

  ctx.note({ subject: key, verdict: HealthVerdict.unhealthy, why: firstFailure });
  const since = ctx.now().getTime();
  const remainingFailure = describeFailedHealthChecks(
    await waitUntilHealthy(ctx, name, { baseline, results, key }),
  );
  if (remainingFailure !== undefined) {
    ctx.note({ subject: key, verdict: HealthVerdict.unhealthy, why: remainingFailure });
    return { why: remainingFailure, waited: true };
  }
  const took = formatDuration(ctx.now().getTime() - since);
  ctx.note({
    subject: key,
    verdict: HealthVerdict.healthyAgain,
    why: `healthy again after ${took}; before that, ${firstFailure}`,
  });
  return { why: null, waited: true };
}

/**
 * Tries the site's own checks once, for a dry run or `check-config --connect`, and returns a warning if they fail. The
 * built-in checks are left out, because they compare the cloud with the start of a real run.
 */
export async function previewHealthChecks(
  ctx: HealthCheckContext,
  name: string,
  signal: AbortSignal,
): Promise<string[]> {
  const gate = {
    ...ctx.options.gate,
    errorServers: false,
    services: false,
    apiSeconds: false,
  } as const;
  const readings = await takeReadings({ ...ctx, options: { gate } }, name, { signal });
  const failure = describeFailedHealthChecks(evaluateHealthChecks(readings, gate, NOTHING_WRONG));
  return failure === undefined ? [] : [asSentence(`A real run would not start now, because ${failure}`)];
}

function hasAnyCheck(ctx: HealthCheckContext): boolean {
  const { prometheus, commands, alerts } = ctx.options.gate;
  return hasCloudChecks(ctx) || prometheus.length > 0 || commands.length > 0 || alerts !== undefined;
}
