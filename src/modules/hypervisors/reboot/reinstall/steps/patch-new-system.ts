/** Installs the updates of a new system before its second reboot, so that its first guest finds it patched. */

import { PermanentError } from '../../../../../common/errors.ts';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { type TriedStep, tryStep } from '../../../../../core/steps/try-step.ts';
import type { ChosenVersions } from '../../../names/chosen-versions.ts';
import { newSystemKey, rebootKey } from '../../../names/step-keys.ts';
import { packageNameIn } from '../../../names/update.ts';
import type { RebootSettings } from '../../../options/reboot-options.ts';
import { listAccused, listPackageStops } from '../../../tables/reboot-breakers.ts';
import { listOlderKernels } from '../../../updates/firm-dates/narrow-updates.ts';
import { type HostToUpdate, LIST_PACKAGES } from '../../../updates/install/steps/list-packages.ts';
import { type ReadyToBoot, updateNewSystem } from '../../../updates/install/steps/update-host.ts';
import { findBootVersions } from '../../../updates/patched/boot-versions.ts';
import { isKernelAllowed } from '../../../updates/patched/update-rules.ts';
import { checkIdlePackages } from '../../../updates/reboot-need/steps/check-next-boot.ts';
import type { NewSystem } from '../reinstall-story.ts';
import { readNewSystem } from './new-system.ts';

type Ctx = Context<RebootSettings>;
type Host = Omit<HostToUpdate, 'bootId' | 'next'>;

export interface PatchedSystem {
  readonly installed: NewSystem;
  readonly update: ReadyToBoot;
}

/**
 * A person may have installed a fix, or corrected the mirror, before she resumes the run. So each resume that comes before
 * the reboot reads the host again, and the latest reading counts.
 */
export async function patchNewSystem(ctx: Ctx, host: Host, first: NewSystem): Promise<PatchedSystem> {
  let latest: TriedStep<PatchedSystem> = await tryStep(() => patch(ctx, host, first));
  for (let resume = 1; resume <= ctx.resumes; resume += 1) {
    const suffix = `, resume ${resume}`;
    if (resume < ctx.resumes && !ctx.hasBegun(newSystemKey(host.name) + suffix)) continue;
    const step: Ctx['step'] = (key, options, act) => ctx.step(key + suffix, options, act);
    const again = await tryStep(() => patchAgain({ ...ctx, step }, host));
    if (!again.ok) latest = again;
    else if (again.value !== undefined) latest = { ok: true, value: again.value };
  }
  if (!latest.ok) throw latest.error;
  return latest.value;
}

async function patchAgain(ctx: Ctx, host: Host): Promise<PatchedSystem | undefined> {
  const { name } = host;
  const options = { effect: 'read', label: `Read the new system of ${name} again` } as const;
  const installed = await ctx.step(newSystemKey(name), options, async (scope) => {
    const reboot = scope.journal().find(({ key }) => key === rebootKey(name));
    const isRebooted = reboot !== undefined && reboot.state !== 'failed';
    // The daemon's second look changes nothing.
    return isRebooted || scope.retriedFor !== undefined ? null : readNewSystem(ctx, scope, name);
  });
  return installed === null ? undefined : patch(ctx, host, installed, { isFirst: false });
}

async function patch(
  ctx: Ctx,
  host: Host,
  installed: NewSystem,
  { isFirst = true } = {},
): Promise<PatchedSystem> {
  const { name } = host;
  const { bootId, next, fixes } = installed;
  const key = `choose the updates of ${name}`;
  // An earlier version of the job rebooted the host as it was.
  if (isFirst && ctx.hasBegun(rebootKey(name)) && !ctx.hasBegun(key))
    return { installed, update: { next, fixes } };
  const options = { ...LIST_PACKAGES, label: `Look for stopped updates of ${name}` };
  const chosenVersions =
    (await ctx.step(key, options, (scope) => leaveOutStopped(ctx, scope, name, installed))) ?? undefined;
  const update = await updateNewSystem(
    { ...ctx, options: { ...ctx.options, chosenVersions } },
    { ...host, bootId, next },
  );
  if (!('unfit' in update)) return { installed, update: { ...update, fixes } };
  // A run can be resumed only at a step.
  return ctx.step<never>(
    `refuse the update of ${name}`,
    { effect: 'read', label: `Check the update of ${name}` },
    async () => {
      throw new PermanentError(
        joinClauses('its new system was updated, but must not be rebooted', update.unfit),
      );
    },
  );
}

/** Null if nothing on offer is stopped. Rejected and forbidden kernels are left out of every update. */
async function leaveOutStopped(
  ctx: Ctx,
  scope: StepScope,
  name: string,
  { bootId, next }: NewSystem,
): Promise<ChosenVersions | null> {
  const breakers = await scope.table(BREAKERS).all();
  if (ctx.options.install === undefined || breakers.values().every(({ state }) => state !== 'open'))
    return null;
  const checked = await checkIdlePackages(ctx, scope, {
    name,
    nextKernel: next,
    settings: ctx.options,
    refresh: true,
  });
  if (checked.kind === 'unknown') return null;
  const { host, plan } = checked;
  const accused = listPackageStops(Object.fromEntries(breakers)).flatMap(listAccused);
  const without = findBootVersions(host, plan.selected)
    .added.filter((version) => accused.includes(version))
    .map(packageNameIn);
  const bad = host.history?.bad ?? [];
  const offered =
    plan.kernel === undefined ? [] : [plan.kernel, ...listOlderKernels(host).map(({ release }) => release)];
  const kernel =
    offered.find((release) => !bad.includes(release) && isKernelAllowed(release, ctx.options)) ?? next;
  return without.length === 0 && kernel === (plan.kernel ?? next) ? null : { bootId, kernel, without };
}
