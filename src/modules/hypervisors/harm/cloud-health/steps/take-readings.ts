/** Asks OpenStack, the monitoring and the site's commands for what the health checks judge. For use inside a step. */

import type { z } from 'zod';
import { messageOf } from '../../../../../common/errors.ts';
import { without } from '../../../../../common/option-layers.ts';
import type { Clients } from '../../../../../core/context.ts';
import { within } from '../../../../../core/engine/within.ts';
import type { CloudHealth } from '../../../../openstack/fleet/cloud.ts';
import { runSiteCommand } from '../../../machine/probes/steps/run-site-command.ts';
import { placeholdersFor } from '../../../names/placeholders.ts';
import type { healthCheckSettings } from '../../../options/health-options.ts';
import { fillCommand } from '../../../options/site-command.ts';
import type { Readings, Unanswered } from '../health-check.ts';

export interface HealthCheckSettings {
  /** The option that configures the health checks. */
  readonly gate: z.output<typeof healthCheckSettings>;
}

export type HealthCheckContext = Clients & { readonly options: HealthCheckSettings };

/** Nova waits 60 s for a cell that does not respond. */
const NOVA_MS = 90_000;
const MONITORING_MS = 30_000;
interface ReadOptions {
  readonly signal: AbortSignal;
  /** If this is set, OpenStack is asked only whether these faults remain. */
  readonly knownFaults?: CloudHealth;
}

export async function takeReadings(
  ctx: HealthCheckContext,
  name: string,
  options: ReadOptions,
): Promise<Readings> {
  const { gate: checks } = ctx.options;
  const [cloud, queries, commands, alerts] = await Promise.all([
    askCloud(ctx, options),
    Promise.all(
      checks.prometheus.map(async ({ name, query, ...bounds }) => {
        const answer = await askWithin(MONITORING_MS, options.signal, () =>
          configured(ctx.prometheus, 'prometheus').query(query),
        );
        return { name, bounds, answer };
      }),
    ),
    Promise.all(
      checks.commands.map(async (command) => {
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

export async function askCloud(
  ctx: HealthCheckContext,
  { signal, knownFaults }: ReadOptions,
): Promise<Pick<Readings, 'cloud'>> {
  if (!hasCloudChecks(ctx)) return {};
  const began = performance.now();
  const cloud = await askWithin(NOVA_MS, signal, async () => {
    if (knownFaults !== undefined) return { health: await ctx.cloud.remainingFaults(knownFaults), tookMs: 0 };
    return { health: await ctx.cloud.health(), tookMs: performance.now() - began };
  });
  return { cloud };
}

async function askAlerts({ options, alertmanager }: HealthCheckContext, signal: AbortSignal) {
  const { alerts } = options.gate;
  if (alerts === undefined) return undefined;
  return askWithin(MONITORING_MS, signal, async () => {
    const client = configured(alertmanager, 'alertmanager');
    const found = await Promise.all([alerts].flat().map(({ matchers }) => client.alerts(matchers)));
    return found.reduce((all, more) => [...all, ...without(more, all)]);
  });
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

export function hasCloudChecks({ options: { gate } }: HealthCheckContext): boolean {
  return gate.errorServers !== false || gate.services !== false || gate.apiSeconds !== false;
}
