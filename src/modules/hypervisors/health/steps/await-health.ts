/** Runs the health checks before each hypervisor, and waits a limited time for failed checks to pass. */

import { formatDuration } from '../../../../common/format.ts';
import { asSentence, joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { CLAIMS } from '../../tables/claims.ts';
import { WATCHED_MACHINES } from '../../tables/watched-machines.ts';
import {
  type Baseline,
  collectFaults,
  describeFailedHealthChecks,
  evaluateHealthChecks,
  type HealthResult,
  NOTHING_WRONG,
  type Readings,
  toBaseline,
} from '../health-check.ts';
import { findDamage, listExcusedHosts, withoutDamage } from '../rebooted-hosts.ts';
import {
  askCloud,
  type HealthCheckContext,
  type HealthCheckSettings,
  hasCloudChecks,
  takeReadings,
} from './take-readings.ts';

const POLL_MS = 30_000;
const LONGEST_PAUSE_MS = 8 * 60_000;

/**
 * Records the faults that exist now, so that they do not fail a later health check. The damage of earlier reboots is left
 * out, unless the check is only to show what this run has changed.
 */
export async function takeBaseline(
  ctx: Context<HealthCheckSettings>,
  key: string,
  { includesDamage = false } = {},
): Promise<Baseline> {
  if (!hasCloudChecks(ctx)) return NOTHING_WRONG;
  const label = 'Record the health of the cloud';
  return ctx.step<Baseline>(key, { effect: 'read', label }, async (scope) => {
    const baseline = toBaseline(await ctx.cloud.health());
    return includesDamage ? baseline : withoutDamage(baseline, await readMachines(scope));
  });
}

/** A result as journals store it. */
type StoredResult = Pick<HealthResult, 'name' | 'faults'> & {
  readonly green: boolean;
  readonly says: string;
};

function toStored(results: readonly HealthResult[]): readonly StoredResult[] {
  return results.map(({ name, passed, finding, faults }) => ({ name, green: passed, says: finding, faults }));
}

function fromStored(stored: readonly StoredResult[]): readonly HealthResult[] {
  return stored.map(({ name, green, says, faults }) => ({ name, passed: green, finding: says, faults }));
}

/** The verdicts of notes about the health check. Runs store the values. */
const HealthVerdict = { unhealthy: 'red', healthyAgain: 'green' } as const;

type Scope = Pick<StepScope, 'table' | 'now'>;

async function readMachines({ table, now }: Scope) {
  return {
    machines: Object.fromEntries(await table(WATCHED_MACHINES).all()),
    claims: Object.fromEntries(await table(CLAIMS).all()),
    now: now().getTime(),
  };
}

/** A host may be claimed, or its crash may be judged, while the health check is waiting. */
async function judgeReadings(
  { options }: HealthCheckContext,
  scope: Scope,
  readings: Readings,
  baseline: Baseline,
): Promise<readonly HealthResult[]> {
  const down = readings.cloud !== undefined && 'health' in readings.cloud ? readings.cloud.health.down : [];
  if (down.length === 0) return evaluateHealthChecks(readings, options.gate, baseline);
  const machines = await readMachines(scope);
  return evaluateHealthChecks(readings, options.gate, {
    ...baseline,
    damage: findDamage(down, machines),
    excusedHosts: listExcusedHosts(machines),
  });
}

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
    return toStored(await judgeReadings(ctx, scope, readings, baseline));
  });
  const results = fromStored(stored);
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
  const gate: HealthCheckSettings['gate'] = {
    ...ctx.options.gate,
    errorServers: false,
    services: false,
    apiSeconds: false,
  };
  const readings = await takeReadings({ ...ctx, options: { gate } }, name, { signal });
  const failure = describeFailedHealthChecks(evaluateHealthChecks(readings, gate, NOTHING_WRONG));
  return failure === undefined ? [] : [asSentence(`A real run would not start now, because ${failure}`)];
}

/** The result of a round that does not end the wait. `untilMs` is the deadline of the whole wait. */
type FailedRound = { readonly signals: readonly StoredResult[]; readonly untilMs: number };

/**
 * Returns the results once all checks have passed, or when `patienceMinutes` are over. Each round watches only the
 * faults that it knows, and ends with one complete check. A slow or silent API shows only in the complete check, so
 * each round pauses longer than the one before.
 */
async function waitUntilHealthy(
  ctx: Context<HealthCheckSettings>,
  name: string,
  { baseline, results, key }: { baseline: Baseline; results: readonly HealthResult[]; key: string },
): Promise<readonly HealthResult[]> {
  const { gate } = ctx.options;
  const patienceMs = gate.patienceMinutes * 60_000;
  const everyMs = Math.max(1, Math.min(POLL_MS, patienceMs));
  let previousRound: FailedRound | undefined;
  for (let round = 1; ; round += 1) {
    const latestResults = previousRound === undefined ? results : fromStored(previousRound.signals);
    const pauseMs = round === 1 ? 0 : Math.min(everyMs * 2 ** (round - 2), LONGEST_PAUSE_MS);
    const why = joinClauses('the cloud to become healthy', describeFailedHealthChecks(latestResults));
    const label = `Wait for the cloud to be healthy before ${name}`;
    // The check itself ends the wait, so that it can return what it saw last.
    const wait = { why, withinMs: patienceMs + 60 * 60_000, everyMs, label };
    const roundKey = round === 1 ? `${key}, again` : `${key}, again, look ${round}`;
    const roundResult = await ctx.waitUntil<readonly StoredResult[] | FailedRound>(
      roundKey,
      wait,
      async (scope) => {
        const { signal, now, since } = scope;
        const untilMs = previousRound?.untilMs ?? since.getTime() + patienceMs;
        const isTimeUp = now().getTime() >= untilMs;
        const isPausing = now().getTime() < since.getTime() + pauseMs;
        if (isPausing && !isTimeUp) return undefined;
        const partialReadings = await takeReadings(ctx, name, {
          signal,
          knownFaults: collectFaults(latestResults),
        });
        if (!isTimeUp && !haveAllPassed(await judgeReadings(ctx, scope, partialReadings, baseline)))
          return undefined;
        const allReadings = { ...partialReadings, ...(await askCloud(ctx, { signal })) };
        const allResults = await judgeReadings(ctx, scope, allReadings, baseline);
        const stored = toStored(allResults);
        return isTimeUp || haveAllPassed(allResults) ? stored : { signals: stored, untilMs };
      },
    );
    const needsAnotherRound = 'untilMs' in roundResult;
    if (!needsAnotherRound) return fromStored(roundResult);
    previousRound = roundResult;
  }
}

function haveAllPassed(results: readonly HealthResult[]): boolean {
  return results.every(({ passed }) => passed);
}

function hasAnyCheck(ctx: HealthCheckContext): boolean {
  const { prometheus, commands, alerts } = ctx.options.gate;
  return hasCloudChecks(ctx) || prometheus.length > 0 || commands.length > 0 || alerts !== undefined;
}
