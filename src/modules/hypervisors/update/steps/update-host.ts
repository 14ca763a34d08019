/** Updates a hypervisor before its reboot, with its package manager or with the site's own command. */

import { PermanentError } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import type { PackageChange } from '../../names/package-changes.ts';
import { askFirmware } from '../../probe/steps/ask-host.ts';
import { askNextKernel } from '../../probe/steps/check-kernel.ts';
import { KERNEL_UPDATES, UPDATED_HOSTS } from '../../tables/updates.ts';
import { installUpdates } from './install-updates.ts';
import { type DrainedHost, finishUpdate, setUpdateGoal, type UpdateGoal } from './meet-fixes.ts';
import { offerPackages } from './offer-packages.ts';
import { type HostUpdateSettings, runSiteUpdate } from './run-site-update.ts';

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
export type UpdateResult = ReadyToBoot | { readonly unfit: string };

/**
 * Offers packages, installs them, applies mitigations, and then reads again which kernel boots next. If there is nothing to
 * do, `next` is returned unchanged. Throws a permanent error when the update fails, because the host is then in an unknown
 * state.
 */
export async function updateHost(ctx: Ctx, host: DrainedHost): Promise<UpdateResult> {
  const wasOffered = await offerPackages(ctx, host.name);
  const goal = await setUpdateGoal(ctx, host, { refresh: wasOffered });
  return installUpdateGoal(ctx, host, { goal, wasOffered });
}

/** As `updateHost`, while servers are still running. Changes nothing, and returns undefined, if the update needs an empty host. */
export async function updateBesideGuests(ctx: Ctx, host: DrainedHost): Promise<UpdateResult | undefined> {
  const goal = await setUpdateGoal(ctx, host, { hasGuests: true });
  return goal === null ? undefined : installUpdateGoal(ctx, host, { goal, wasOffered: false });
}

async function installUpdateGoal(
  ctx: Ctx,
  host: DrainedHost,
  { goal, wasOffered }: { readonly goal: UpdateGoal | null; readonly wasOffered: boolean },
): Promise<UpdateResult> {
  const { name, next } = host;
  const { update: command } = ctx.options;
  const hasUpdates = goal !== null && goal.updates.length > 0;
  const fixes = goal?.fixes ?? [];
  const hasWork = command !== undefined || wasOffered || hasUpdates || fixes.length > 0;
  if (!hasWork) return { next };

  if (command !== undefined) await runSiteUpdate(ctx, name, command);
  else if (hasUpdates) await installUpdates(ctx, name, goal);
  const changes = goal === null ? [] : await finishUpdate(ctx, host, goal);
  const boot = await ctx.step<UpdateResult>(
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
  updated: UpdateResult,
): void {
  const kernelAfter = 'unfit' in updated ? undefined : updated.next;
  table(UPDATED_HOSTS).set(name, { bootId, run, kernel: kernelAfter ?? kernelBefore });
  if (kernelAfter !== undefined) table(KERNEL_UPDATES).set(kernelBefore, kernelAfter);
}

async function askNextBoot(
  ctx: Ctx,
  name: string,
  { signal }: Pick<StepScope, 'signal'>,
): Promise<UpdateResult> {
  const found = await askNextKernel(ctx.host(name), ctx.options, signal);
  if ('unfit' in found) return { unfit: found.unfit };
  const hasStagedFirmware = (await askFirmware(ctx, name, ctx.options, signal)) > 0;
  return { next: found.next, firmware: hasStagedFirmware ? true : undefined };
}
