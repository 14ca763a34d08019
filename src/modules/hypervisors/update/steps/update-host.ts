/** Updates a hypervisor before its reboot, with its package manager or with the site's own command. */

import { PermanentError } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { remoteStep, timeFor } from '../../../../core/steps/remote-command.ts';
import type { PackageChange } from '../../names/package-changes.ts';
import { askFirmware } from '../../probe/steps/ask-host.ts';
import { askNextKernel } from '../../probe/steps/check-kernel.ts';
import { KERNEL_UPDATES, UPDATED_HOSTS } from '../../tables/updates.ts';
import { type InstallSettings, installUpdates, POLL_MS } from './install-updates.ts';
import { type DrainedHost, finishUpdate, setUpdateGoal, type UpdateGoal } from './meet-fixes.ts';
import { offerPackages } from './offer-packages.ts';

export type HostUpdateSettings = InstallSettings & { readonly pollMs: number };
type Ctx = Context<HostUpdateSettings>;

export type ReadyToBoot = {
  /** The kernel that boots next. */
  readonly next: string;
  /** The update has staged firmware. */
  readonly firmware?: true;
  readonly changes?: readonly PackageChange[];
  /** The required fixes that the reboot is meant to meet. */
  readonly fixes?: readonly string[];
};

/** `unfit` says why the updated host must not be rebooted. Journals store both forms, so they have no tag. */
export type Updated = ReadyToBoot | { readonly unfit: string };

const PROBE_MS = 120_000;
const LAST_LINES = 3;

/**
 * Offers packages, installs them, applies mitigations, and then reads again which kernel boots next. If there is nothing to
 * do, `next` is returned unchanged. Throws a permanent error when the update fails, because the host is then in an unknown
 * state.
 */
export async function updateHost(ctx: Ctx, host: DrainedHost): Promise<Updated> {
  const wasOffered = await offerPackages(ctx, host.name);
  const goal = await setUpdateGoal(ctx, host, { refresh: wasOffered });
  return reachGoal(ctx, host, { goal, wasOffered });
}

/** As `updateHost`, while servers are still running. Changes nothing, and returns undefined, if the update needs an empty host. */
export async function updateBesideGuests(ctx: Ctx, host: DrainedHost): Promise<Updated | undefined> {
  const goal = await setUpdateGoal(ctx, host, { hasGuests: true });
  return goal === null ? undefined : reachGoal(ctx, host, { goal, wasOffered: false });
}

async function reachGoal(
  ctx: Ctx,
  host: DrainedHost,
  { goal, wasOffered }: { readonly goal: UpdateGoal | null; readonly wasOffered: boolean },
): Promise<Updated> {
  const { name, next } = host;
  const { update: command } = ctx.options;
  const hasUpdates = goal !== null && goal.updates.length > 0;
  const fixes = goal?.fixes ?? [];
  const hasWork = command !== undefined || wasOffered || hasUpdates || fixes.length > 0;
  if (!hasWork) return { next };

  if (command !== undefined) await runSiteUpdate(ctx, name, command);
  else if (hasUpdates) await installUpdates(ctx, name, goal);
  const changes = goal === null ? [] : await finishUpdate(ctx, host, goal);
  const boot = await ctx.step<Updated>(
    `kernel of ${name} after its update`,
    { effect: 'read', label: `Read the next kernel of ${name}`, phase: 'reboot' },
    async (scope) => {
      const found = await askNextBoot(ctx, name, scope);
      if ('unfit' in found && hasUpdates)
        throw new PermanentError(joinClauses(`${name} was updated, but must not be rebooted`, found.unfit));
      recordUpdate(ctx, scope, host, found);
      return found;
    },
  );
  return 'unfit' in boot ? boot : { ...boot, changes, fixes };
}

function recordUpdate(
  { runId: run }: Ctx,
  { table }: StepScope,
  { name, bootId, next: kernelBefore }: DrainedHost,
  updated: Updated,
): void {
  const kernelAfter = 'unfit' in updated ? undefined : updated.next;
  table(UPDATED_HOSTS).set(name, { bootId, run, kernel: kernelAfter ?? kernelBefore });
  if (kernelAfter !== undefined) table(KERNEL_UPDATES).set(kernelBefore, kernelAfter);
}

/** Runs the command in the option `update`, unless `updateProbe` reports that there is nothing to do. */
async function runSiteUpdate(ctx: Ctx, name: string, command: string): Promise<void> {
  const { updateProbe, updateWithinMinutes: withinMinutes = 60 } = ctx.options;
  const argv = ['sh', '-c', command];
  const remote = remoteStep(ctx, {
    host: name,
    argv,
    called: command,
    withinMinutes,
    pollMs: POLL_MS,
    orPlainly: true,
  });
  const timeoutMs = timeFor({ withinMinutes }) + 2 * PROBE_MS;
  const whyNotDone = async ({ signal }: StepScope): Promise<string | undefined> => {
    if (updateProbe === undefined) return undefined;
    if (await probeSaysUpToDate(ctx, name, signal)) return undefined;
    return `the update of ${name} succeeded, but updateProbe reports that an update is still pending`;
  };
  await ctx.step<void>(
    `update ${name}`,
    {
      label: `Update ${name}`,
      phase: 'reboot',
      // Without a probe, an update with an unknown outcome is left for a person to decide.
      effect: updateProbe === undefined ? 'once' : 'verify',
      disruptive: true,
      command: remote.command,
      timeoutMs,
      verifyTimeoutMs: timeoutMs,
      verify: async (scope) => {
        const outcome = await remote.verify(scope);
        if (outcome.happened !== 'yes') {
          const isUpToDateAnyway = await probeSaysUpToDate(ctx, name, scope.signal);
          return isUpToDateAnyway ? { happened: 'yes', value: undefined } : outcome;
        }
        const why = await whyNotDone(scope);
        return why === undefined ? { happened: 'yes', value: undefined } : { happened: 'failed', why };
      },
    },
    async (scope) => {
      if (await probeSaysUpToDate(ctx, name, scope.signal))
        return scope.skipped('updateProbe reports that no update is pending');
      const lines = await remote.act(scope);
      const why = await whyNotDone(scope);
      if (why !== undefined)
        throw new PermanentError(`${why}: ${lines.slice(-LAST_LINES).join(' / ') || 'no output'}`);
    },
  );
}

async function probeSaysUpToDate(ctx: Ctx, name: string, signal: AbortSignal): Promise<boolean> {
  const { updateProbe } = ctx.options;
  if (updateProbe === undefined) return false;
  const { exit } = await ctx.host(name).run(['sh', '-c', updateProbe], { timeoutMs: PROBE_MS, signal });
  return exit === 0;
}

async function askNextBoot(ctx: Ctx, name: string, { signal }: Pick<StepScope, 'signal'>): Promise<Updated> {
  const found = await askNextKernel(ctx.host(name), ctx.options, signal);
  if ('unfit' in found) return { unfit: found.unfit };
  const hasStagedFirmware = (await askFirmware(ctx, name, ctx.options, signal)) > 0;
  return { next: found.next, firmware: hasStagedFirmware ? true : undefined };
}
