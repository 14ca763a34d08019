/**
 * Runs the health checks before each hypervisor, and waits a limited time for failed checks to pass. The checks together
 * are the gate. The result of each is a `Signal`, which is green or red, and has nothing to do with an `AbortSignal`.
 */

import type { z } from 'zod';
import { messageOf } from '../../../../common/errors.ts';
import { formatDuration } from '../../../../common/format.ts';
import { asSentence, joinClauses } from '../../../../common/text/sentence.ts';
import type { Clients, Context, StepScope } from '../../../../core/context.ts';
import { within } from '../../../../core/engine/within.ts';
import type { CloudHealth } from '../../../openstack/fleet/cloud.ts';
import { placeholdersFor } from '../../names/placeholders.ts';
import type { gateSettings } from '../../options/health-options.ts';
import { fillCommand } from '../../options/site-command.ts';
import { runSiteCommand } from '../../probe/steps/run-site-command.ts';
import { CLAIMS } from '../../tables/claims.ts';
import { WATCHED_MACHINES } from '../../tables/watched-machines.ts';
import {
  type Baseline,
  collectFaults,
  evaluateGate,
  formatFailedSignal,
  NOTHING_WRONG,
  type Readings,
  type Signal,
  toBaseline,
  type Unanswered,
} from '../health-check.ts';
import { findDamage, listExcusedHosts, withoutDamage } from '../rebooted-hosts.ts';

export interface GateSettings {
  readonly gate: z.output<typeof gateSettings>;
}

type Site = Clients & { readonly options: GateSettings };

/** Nova waits 60 s for a cell that does not respond. */
const NOVA_MS = 90_000;
const MONITORING_MS = 30_000;
const POLL_MS = 30_000;
const LONGEST_PAUSE_MS = 8 * 60_000;

/**
 * Records the faults that exist now, so that they do not fail a later health check. The damage of earlier reboots is left
 * out, unless the check is only to show what this run has changed.
 */
export async function takeBaseline(
  ctx: Context<GateSettings>,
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
  { options }: Site,
  scope: Scope,
  readings: Readings,
  baseline: Baseline,
): Promise<readonly Signal[]> {
  const down = readings.cloud !== undefined && 'health' in readings.cloud ? readings.cloud.health.down : [];
  if (down.length === 0) return evaluateGate(readings, options.gate, baseline);
  const machines = await readMachines(scope);
  return evaluateGate(readings, options.gate, {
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
  ctx: Context<GateSettings>,
  name: string,
  baseline: Baseline,
  key = `gate before ${name}`,
): Promise<{ readonly why: string | null; readonly waited: boolean }> {
  if (!hasAnyCheck(ctx)) return { why: null, waited: false };
  const label = `Check the health of the cloud before ${name}`;
  const options = { effect: 'read', timeoutMs: 10 * 60_000, label } as const;
  const signals = await ctx.step(key, options, async (scope) =>
    judgeReadings(ctx, scope, await readSignals(ctx, name, { signal: scope.signal }), baseline),
  );
  const firstFailure = formatFailedSignal(signals);
  if (firstFailure === undefined) return { why: null, waited: false };

  ctx.note({ subject: key, verdict: 'red', why: firstFailure });
  const since = ctx.now().getTime();
  const remainingFailure = formatFailedSignal(await waitForGreen(ctx, name, { baseline, signals, key }));
  if (remainingFailure !== undefined) {
    ctx.note({ subject: key, verdict: 'red', why: remainingFailure });
    return { why: remainingFailure, waited: true };
  }
  const took = formatDuration(ctx.now().getTime() - since);
  ctx.note({
    subject: key,
    verdict: 'green',
    why: `healthy again after ${took}; before that, ${firstFailure}`,
  });
  return { why: null, waited: true };
}

/**
 * Tries the site's own checks once, for a dry run or `check-config --connect`, and returns a warning if they fail. The
 * built-in checks are left out, because they compare the cloud with the start of a real run.
 */
export async function previewGate(ctx: Site, name: string, signal: AbortSignal): Promise<string[]> {
  const gate: GateSettings['gate'] = {
    ...ctx.options.gate,
    errorServers: false,
    services: false,
    apiSeconds: false,
  };
  const readings = await readSignals({ ...ctx, options: { gate } }, name, { signal });
  const failure = formatFailedSignal(evaluateGate(readings, gate, NOTHING_WRONG));
  return failure === undefined ? [] : [asSentence(`A real run would not start now, because ${failure}`)];
}

/** The result of a round that does not end the wait. `untilMs` is the deadline of the whole wait. */
type FailedRound = { readonly signals: readonly Signal[]; readonly untilMs: number };

/**
 * Returns the signals once all of them are green, or when `patienceMinutes` are over. Each round watches only the
 * faults that it knows, and ends with one complete check. A slow or silent API shows only in the complete check, so
 * each round pauses longer than the one before.
 */
async function waitForGreen(
  ctx: Context<GateSettings>,
  name: string,
  { baseline, signals, key }: { baseline: Baseline; signals: readonly Signal[]; key: string },
): Promise<readonly Signal[]> {
  const { gate } = ctx.options;
  const patienceMs = gate.patienceMinutes * 60_000;
  const everyMs = Math.max(1, Math.min(POLL_MS, patienceMs));
  let previousRound: FailedRound | undefined;
  for (let round = 1; ; round += 1) {
    const latestSignals = previousRound?.signals ?? signals;
    const pauseMs = round === 1 ? 0 : Math.min(everyMs * 2 ** (round - 2), LONGEST_PAUSE_MS);
    const why = joinClauses('the cloud to become healthy', formatFailedSignal(latestSignals));
    const label = `Wait for the cloud to be healthy before ${name}`;
    // The check itself ends the wait, so that it can return what it saw last.
    const wait = { why, withinMs: patienceMs + 60 * 60_000, everyMs, label };
    const roundKey = round === 1 ? `${key}, again` : `${key}, again, look ${round}`;
    const roundResult = await ctx.waitUntil<readonly Signal[] | FailedRound>(
      roundKey,
      wait,
      async (scope) => {
        const { signal, now, since } = scope;
        const untilMs = previousRound?.untilMs ?? since.getTime() + patienceMs;
        const isTimeUp = now().getTime() >= untilMs;
        const isPausing = now().getTime() < since.getTime() + pauseMs;
        if (isPausing && !isTimeUp) return undefined;
        const partialReadings = await readSignals(ctx, name, {
          signal,
          knownFaults: collectFaults(latestSignals),
        });
        if (!isTimeUp && !isGreen(await judgeReadings(ctx, scope, partialReadings, baseline)))
          return undefined;
        const allReadings = { ...partialReadings, ...(await askCloud(ctx, { signal })) };
        const allSignals = await judgeReadings(ctx, scope, allReadings, baseline);
        return isTimeUp || isGreen(allSignals) ? allSignals : { signals: allSignals, untilMs };
      },
    );
    const needsAnotherRound = 'untilMs' in roundResult;
    if (!needsAnotherRound) return roundResult;
    previousRound = roundResult;
  }
}

function isGreen(signals: readonly Signal[]): boolean {
  return signals.every(({ green }) => green);
}

interface ReadOptions {
  readonly signal: AbortSignal;
  /** If this is set, OpenStack is asked only whether these faults remain. */
  readonly knownFaults?: CloudHealth;
}

async function readSignals(ctx: Site, name: string, options: ReadOptions): Promise<Readings> {
  const { gate } = ctx.options;
  const [cloud, queries, commands, alerts] = await Promise.all([
    askCloud(ctx, options),
    Promise.all(
      gate.prometheus.map(async ({ name, query, ...bounds }) => {
        const answer = await askWithin(MONITORING_MS, options.signal, () =>
          configured(ctx.prometheus, 'prometheus').query(query),
        );
        return { name, bounds, answer };
      }),
    ),
    Promise.all(
      gate.commands.map(async (command) => {
        const timeoutMs = command.withinSeconds * 1000;
        const answer = await askWithin(timeoutMs, options.signal, (signal) =>
          runSiteCommand(ctx, fillCommand(command, placeholdersFor(name)), { timeoutMs, signal }),
        );
        return { name: command.name, answer };
      }),
    ),
    askAlerts(ctx, options.signal),
  ]);
  return { ...cloud, queries, commands, alerts };
}

async function askCloud(ctx: Site, { signal, knownFaults }: ReadOptions): Promise<Pick<Readings, 'cloud'>> {
  if (!hasCloudChecks(ctx)) return {};
  const began = performance.now();
  const cloud = await askWithin(NOVA_MS, signal, async () => {
    if (knownFaults !== undefined) return { health: await ctx.cloud.remainingFaults(knownFaults), tookMs: 0 };
    return { health: await ctx.cloud.health(), tookMs: performance.now() - began };
  });
  return { cloud };
}

async function askAlerts({ options, alertmanager }: Site, signal: AbortSignal) {
  const { alerts } = options.gate;
  if (alerts === undefined) return undefined;
  return askWithin(MONITORING_MS, signal, () =>
    configured(alertmanager, 'alertmanager').alerts(alerts.matchers),
  );
}

/** The result of `ask`, or why there was none in time. */
async function askWithin<T>(
  ms: number,
  signal: AbortSignal,
  ask: (signal: AbortSignal) => Promise<T>,
): Promise<T | Unanswered> {
  try {
    return await within(ms, ask(signal), { trouble: `no answer within ${ms / 1000} s` });
  } catch (error) {
    signal.throwIfAborted();
    return { trouble: messageOf(error) };
  }
}

function configured<T>(client: T | undefined, key: string): T {
  if (client === undefined) throw new Error(`\`${key}\` is not configured`);
  return client;
}

function hasCloudChecks({ options: { gate } }: Site): boolean {
  return gate.errorServers !== false || gate.services !== false || gate.apiSeconds !== false;
}

function hasAnyCheck(ctx: Site): boolean {
  const { prometheus, commands, alerts } = ctx.options.gate;
  return hasCloudChecks(ctx) || prometheus.length > 0 || commands.length > 0 || alerts !== undefined;
}
