/** The probe of the option `monitor`, which shows whether a server can be reached. */

import { PermanentError } from '../../../../../common/errors.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context } from '../../../../../core/context.ts';
import { type Polling, pollUntil } from '../../../../../core/steps/pause.ts';
import { HIGHEST_ORDINARY_EXIT } from '../../../machine/probes/reboot-need.ts';
import { runSiteCommand } from '../../../machine/probes/steps/run-site-command.ts';
import type { MonitorRules } from '../../../options/monitor-options.ts';
import { fillCommand } from '../../../options/site-command.ts';
import type { GuestMove, MoveScope } from '../../steps/guest.ts';

type Ctx = Context<unknown>;

export interface Probe extends MonitorRules {
  readonly id: string;
  readonly address: string;
}

const PROBE_MS = 15_000;
/** One lost packet must not leave a server unmonitored. */
const FIRST_PROBES = 3;
/** A server that was migrated cold has to boot first. */
const BOOT_SECONDS = 600;

/** The probe of the first address at which the server responds. */
export async function findProbe(
  ctx: Ctx,
  { guest: { id, name, by }, key, settings }: GuestMove,
): Promise<Probe | undefined> {
  const { monitor } = settings;
  if (!monitor || ctx.predates(`probe before ${key}`, key)) return undefined;
  const label = `Check that ${name} responds before its migration`;
  const address = await ctx.step(`probe before ${key}`, { effect: 'read', label }, async (scope) => {
    const addresses = (await ctx.cloud.server(id))?.addresses ?? [];
    for (let attempt = 1; attempt <= FIRST_PROBES; attempt += 1) {
      for (const candidate of addresses)
        if (await responds(ctx, { ...monitor, id, address: candidate }, scope.signal)) return candidate;
    }
    scope.skipped('it does not respond at any of its addresses, so only its status is monitored');
    return null;
  });
  const lostAfterSeconds = monitor.lostAfterSeconds + (by === 'cold' ? BOOT_SECONDS : 0);
  return address === null ? undefined : { ...monitor, lostAfterSeconds, id, address };
}

/** Returns a function that probes once, and gives a reason when the server has been silent for too long. */
export function createSilenceCheck(
  ctx: Ctx,
  probe: Probe,
): (scope: MoveScope) => Promise<string | undefined> {
  let silentSince: EpochMs | undefined;
  return async ({ signal, now }) => {
    // A probe that cannot be run says nothing about the server.
    const seemsWell = await responds(ctx, probe, signal).catch(() => true);
    if (seemsWell) {
      silentSince = undefined;
      return undefined;
    }
    silentSince ??= now().getTime();
    if (now().getTime() - silentSince < probe.abortAfterSeconds * 1000) return undefined;
    return `it did not respond at ${probe.address} for ${probe.abortAfterSeconds} s`;
  };
}

export async function respondsInTime(
  ctx: Ctx,
  probe: Probe,
  polling: Omit<Polling, 'withinMs'>,
): Promise<boolean> {
  const withinMs = probe.lostAfterSeconds * 1000;
  return pollUntil(() => responds(ctx, probe, polling.signal), { ...polling, withinMs });
}

async function responds(ctx: Ctx, probe: Probe, signal: AbortSignal): Promise<boolean> {
  const command = fillCommand(probe, { address: probe.address, id: probe.id });
  const { exit, stderr } = await runSiteCommand(ctx, command, { timeoutMs: PROBE_MS, signal });
  if (exit <= HIGHEST_ORDINARY_EXIT) return exit === 0;
  throw new PermanentError(
    `the probe of option monitor cannot run on ${probe.on} (exit ${exit}): ${stderr.trim()}`,
  );
}
