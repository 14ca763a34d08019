/** Checks controllers as hypervisors are checked, but with the options of `roll-services`. For use inside a step. */

import { z } from 'zod';
import { joinClauses } from '../../../../../common/text/sentence.ts';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { withOneLogin } from '../../../../../core/engine/one-login.ts';
import { askNextKernel } from '../../../machine/next-boot/steps/check-kernel.ts';
import { describeSharedCause } from '../../../machine/probes/steps/ask-host.ts';
import { ClusterSchema } from '../../../machine/roles/clusters/cluster-schema.ts';
import { ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import { type NeedSettings, needSettings } from '../../../options/need-options.ts';
import { hasOwnUpdateCommands } from '../../../options/own-update-commands.ts';
import { LIST_DOMAINS, rebootSettings } from '../../../options/reboot-options.ts';
import { storeControllerForecast } from '../../../outlook/forecast/steps/forecast-controllers.ts';
import { CONTROLLERS } from '../../../tables/controllers.ts';
import { nextUnpatchedSince } from '../../../tables/merge-last-seen.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import { readKernelHistory } from '../../../tables/steps/kernel-history.ts';
import { whyUpdateWouldFail } from '../../../updates/install/steps/foresee-update.ts';
import type { HostPackages } from '../../../updates/package-managers/host-packages.ts';
import { askPackages } from '../../../updates/package-managers/steps/ask-packages.ts';
import { foreseeLifts } from '../../../updates/pins/steps/foresee-lifts.ts';
import { buildPackageQuestion, planUpdates } from '../../../updates/reboot-need/plan-updates.ts';
import { refreshFailed } from '../../../updates/required-fixes/missing-fix.ts';
import { examineMachines, type ReadinessSettings } from '../readiness/readiness.ts';

const { nextKernel, kernels, bootFiles, bootFreeMb, updateProbe, install, update, removeOldKernels } =
  needSettings;

/** The options that install packages are dropped: a controller gets its updates first, and may then need no reboot. */
const ControllerOptions = z.object({
  nextKernel,
  kernels,
  bootFiles,
  bootFreeMb,
  updateProbe,
  reboot: rebootSettings.reboot,
  clusters: z.record(z.string(), ClusterSchema),
});

const UpdateOptions = ControllerOptions.extend({ install, update, removeOldKernels });

/** `options` are those of `roll-services`. */
export function controllerSettings(options: unknown): ReadinessSettings {
  return { ...ControllerOptions.parse(options), listDomains: LIST_DOMAINS };
}

/** If the configured options are not valid, which `check-config` reports, nothing is learned about the controllers. */
export async function checkControllers(
  ctx: Context<unknown>,
  scope: StepScope,
  names: readonly string[],
  hasUpdatedPins?: boolean,
): Promise<void> {
  const options = ctx.optionsOf?.(ROLL_SERVICES_JOB);
  const settings = UpdateOptions.safeParse(options).data;
  if (settings === undefined) return;
  const at = scope.now().getTime();
  // Only `roll-services` refreshes the controllers' own package lists.
  const refresh = settings.install !== undefined && 'private';
  const needs = await examineMachines(ctx, scope, {
    names,
    settings: controllerSettings(options),
    refreshOf: () => refresh,
    foreseeKernel: await foreseeLifts(ctx, scope, { ...controllerSettings(options), hasUpdatedPins }),
  });
  const foresee = async (name: string) => {
    const answer = await askPackages(
      ctx,
      name,
      { ...buildPackageQuestion(ctx.fixes), refresh, install: settings.install },
      scope.signal,
    );
    if (answer.kind === 'unknown') return undefined;
    return foreseeControllerUpdate(ctx, scope, { name, settings, packages: answer.packages });
  };
  for (const [name, need] of Object.entries(needs)) {
    const whyUpdateFails =
      refresh && hasPendingUpdates(need) ? await withOneLogin(() => foresee(name)) : undefined;
    await recordController(scope, { name, need, at, whyUpdateFails });
  }
  await storeControllerForecast(ctx, scope);
}

function hasPendingUpdates(need: RebootNeed): boolean {
  return need.need !== 'unclear' && need.updates?.kind === 'pending';
}

interface ControllerUpdate {
  readonly name: string;
  /** The options of `roll-services`. */
  readonly settings: NeedSettings;
  readonly packages: HostPackages;
}

/** Returns why the update would fail, by the checks that precede the drain of a hypervisor. */
export async function foreseeControllerUpdate(
  ctx: Context<unknown>,
  scope: StepScope,
  { name, settings, packages }: ControllerUpdate,
): Promise<string | undefined> {
  const { otherFailure } = packages.repositories.kind === 'known' ? packages.repositories : {};
  if (otherFailure !== undefined && hasOwnUpdateCommands(settings)) return refreshFailed(otherFailure);
  try {
    const boot = await askNextKernel(ctx.host(name), { nextKernel: settings.nextKernel }, scope.signal);
    const host = {
      ...packages,
      nextKernel: 'next' in boot ? boot.next : '',
      history: await readKernelHistory(scope, name),
    };
    const plan = planUpdates(host, { ...settings, fixes: ctx.fixes });
    const checked = { kind: 'known', host, plan } as const;
    return await whyUpdateWouldFail(ctx, scope, { name, settings, checked, resolves: true });
  } catch (error) {
    scope.signal.throwIfAborted();
    return joinClauses('its update could not be checked', describeSharedCause(error));
  }
}

/** The answers depend on the options, so those of a run that tries out others are not stored. */
export function hasConfiguredOptions(ctx: Context<unknown>): boolean {
  const configured = ControllerOptions.safeParse(ctx.optionsOf?.(ROLL_SERVICES_JOB)).data;
  return JSON.stringify(configured) === JSON.stringify(ControllerOptions.parse(ctx.options));
}

interface ExaminedController {
  readonly name: string;
  readonly need: RebootNeed;
  /** When the examination began. */
  readonly at: EpochMs;
  readonly whyUpdateFails?: string | undefined;
}

export async function recordController(
  { table }: StepScope,
  { name, need: reported, at, whyUpdateFails }: ExaminedController,
): Promise<void> {
  const { running, bootedAt } = reported;
  const need: RebootNeed =
    whyUpdateFails !== undefined && hasPendingUpdates(reported)
      ? { need: 'unclear', why: whyUpdateFails, unfit: true, running, bootedAt }
      : reported;
  const before = await table(CONTROLLERS).get(name);
  table(CONTROLLERS).setUnlessOlder(name, {
    ...before,
    at,
    roles: need.need === 'unclear' ? before?.roles : need.roles,
    unpatched: nextUnpatchedSince(before, need, at),
    answer: { ...need, at },
  });
}
