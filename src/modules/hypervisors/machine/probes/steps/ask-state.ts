/** Queries a host for its devices, units and clock, and runs the site's own checks on it. */

import { messageOf, PermanentError } from '../../../../../common/errors.ts';
import type { Settings } from '../../../../../common/record-type.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { Clients, Context, StepScope } from '../../../../../core/context.ts';
import { stateKey, unitsKey } from '../../../names/step-keys.ts';
import { shellCommand } from '../../../options/site-command.ts';
import type { verificationSettings } from '../../../options/verification-options.ts';
import type { HostCheck } from '../check.ts';
import { isAccepted, OWN_CHECK } from '../differences.ts';
import { type HostState, parseState, stateProbe } from '../host-state.ts';
import { forgetAccepted } from './accepted-differences.ts';
import { runSiteCommand } from './run-site-command.ts';

export type StateSettings = Partial<Settings<typeof verificationSettings>>;

/** State that must be the same after the reboot. */
export type StateBeforeReboot = {
  readonly state: HostState;
  readonly hypervisorId: string;
  /** They are compared only if they were recorded. */
  readonly cpuFeatures?: readonly string[];
};

const PROBE_MS = 60_000;

/** Records the state before the reboot. Permanent error when it cannot be read, because the reboot could not be verified. */
export async function recordStateBeforeReboot(
  ctx: Context<StateSettings>,
  name: string,
  recordMore?: (scope: StepScope) => Promise<void>,
): Promise<StateBeforeReboot> {
  const label = `Record the devices and services of ${name}`;
  return ctx.step(stateKey(name), { effect: 'read', label, phase: 'preparation' }, async (scope) => {
    const state = await askState(ctx, name, scope.signal);
    if ('unknown' in state) throw new PermanentError(state.unknown);
    forgetAccepted(scope, name);
    await recordMore?.(scope);
    const { hypervisorId } = await ctx.cloud.service(name);
    return { state, hypervisorId, cpuFeatures: await ctx.cloud.cpuFeatures(name) };
  });
}

export type FaultyUnits = Pick<HostState, 'failedUnits' | 'restartingUnits'>;

/** For an update that comes before `recordStateBeforeReboot`. A unit that the update breaks must not count as having failed before. */
export function recordFaultyUnits(ctx: Context<unknown>, name: string): Promise<FaultyUnits> {
  const label = `Record the services of ${name}`;
  return ctx.step(unitsKey(name), { effect: 'read', label }, async ({ signal }) => {
    // The site's command `devices` may fail while guests have the devices.
    const state = await askState({ ...ctx, options: {} }, name, signal);
    if ('unknown' in state) throw new PermanentError(state.unknown);
    return { failedUnits: state.failedUnits, restartingUnits: state.restartingUnits };
  });
}

/** An unreachable host is a result, not an error. */
export async function askState(
  ctx: Clients & { readonly options: StateSettings },
  name: string,
  signal: AbortSignal,
): Promise<HostState | { readonly unknown: string }> {
  try {
    return parseState(
      await ctx.host(name).run(stateProbe(ctx.options.devices), { timeoutMs: PROBE_MS, signal }),
    );
  } catch (error) {
    signal.throwIfAborted();
    return { unknown: joinClauses('its state cannot be read', messageOf(error)) };
  }
}

/**
 * Runs the site's checks one after the other, to spare a host that has just booted. A run keeps its checks, so a wrong one
 * must be `accepted`.
 */
export async function askChecks(
  ctx: Clients & { readonly options: StateSettings },
  host: string,
  accepted: readonly string[],
  signal: AbortSignal,
): Promise<readonly HostCheck[]> {
  const results: HostCheck[] = [];
  for (const [check, command] of Object.entries(ctx.options.checks ?? {})) {
    const id = `${OWN_CHECK}${check}`;
    const result = await runCheck(ctx, host, { name: `check ${check}`, command }, signal);
    if (result.ok) results.push(result);
    else if (isAccepted(id, accepted)) results.push({ ...result, ok: true, saw: `${result.saw} (accepted)` });
    else results.push({ ...result, acceptable: [id] });
  }
  return results;
}

async function runCheck(
  ctx: Clients,
  host: string,
  { name, command }: { readonly name: string; readonly command: string },
  signal: AbortSignal,
): Promise<HostCheck> {
  try {
    const options = { timeoutMs: PROBE_MS, signal };
    const { exit, stdout, stderr } = await runSiteCommand(ctx, shellCommand(host, command), options);
    const lastLine = `${stdout}\n${stderr}`.trim().split('\n').at(-1) || 'no output';
    return {
      name,
      ok: exit === 0,
      saw: exit === 0 ? lastLine : `the ${name} failed (exit ${exit}): ${lastLine}`,
    };
  } catch (error) {
    signal.throwIfAborted();
    return { name, ok: false, saw: joinClauses(`the ${name} could not be run`, messageOf(error)) };
  }
}
