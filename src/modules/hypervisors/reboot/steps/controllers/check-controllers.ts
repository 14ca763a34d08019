/** Checks controllers as hypervisors are checked, but with the options of `roll-services`. For use inside a step. */

import { z } from 'zod';
import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { ClusterSchema } from '../../../machine/roles/clusters/cluster-schema.ts';
import { ROLL_SERVICES_JOB } from '../../../names/jobs.ts';
import { needSettings } from '../../../options/need-options.ts';
import { LIST_DOMAINS, rebootSettings } from '../../../options/reboot-options.ts';
import { storeControllerForecast } from '../../../outlook/forecast/steps/forecast-controllers.ts';
import { CONTROLLERS } from '../../../tables/controllers.ts';
import { nextUnpatchedSince } from '../../../tables/merge-last-seen.ts';
import type { RebootNeed } from '../../../tables/reboot-need.ts';
import { examineMachines, type ReadinessSettings } from '../readiness/readiness.ts';

const { nextKernel, kernels, bootFiles, bootFreeMb, updateProbe } = needSettings;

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

/** `options` are those of `roll-services`. */
export function controllerSettings(options: unknown): ReadinessSettings {
  return { ...ControllerOptions.parse(options), listDomains: LIST_DOMAINS };
}

/** If the configured options are not valid, which `check-config` reports, nothing is learned about the controllers. */
export async function checkControllers(
  ctx: Context<unknown>,
  scope: StepScope,
  names: readonly string[],
): Promise<void> {
  const options = ctx.optionsOf?.(ROLL_SERVICES_JOB);
  if (!ControllerOptions.safeParse(options).success) return;
  const at = scope.now().getTime();
  const needs = await examineMachines(ctx, scope, { names, settings: controllerSettings(options) });
  for (const [name, need] of Object.entries(needs)) await recordController(scope, { name, need, at });
  await storeControllerForecast(ctx, scope, names.length);
}

/** The answers depend on the options, so those of a run that tries out others are not stored. */
export function hasConfiguredOptions(ctx: Context<unknown>): boolean {
  const configured = ControllerOptions.safeParse(ctx.optionsOf?.(ROLL_SERVICES_JOB)).data;
  return JSON.stringify(configured) === JSON.stringify(ControllerOptions.parse(ctx.options));
}

/** `at` is when the examination began. */
export async function recordController(
  { table }: StepScope,
  { name, need, at }: { readonly name: string; readonly need: RebootNeed; readonly at: EpochMs },
): Promise<void> {
  const before = await table(CONTROLLERS).get(name);
  table(CONTROLLERS).setUnlessOlder(name, {
    at,
    roles: need.need === 'unclear' ? before?.roles : need.roles,
    unpatched: nextUnpatchedSince(before, need, at),
    answer: { ...need, at },
  });
}
