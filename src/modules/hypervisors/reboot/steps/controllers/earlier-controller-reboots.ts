/** Continues the reboots of controllers that earlier releases have begun. */

import type { Context, StepScope } from '../../../../../core/context.ts';
import type { HostCheck } from '../../../machine/probes/check.ts';
import { rebootKey } from '../../../names/step-keys.ts';
import { finishUpdate } from '../../../updates/install/steps/finish-update.ts';
import type { HostToUpdate } from '../../../updates/install/steps/list-packages.ts';
import { setUpdateGoal } from '../../../updates/install/steps/update-goal.ts';
import { nextKernelKey, type ReadyToBoot } from '../../../updates/install/steps/update-host.ts';
import { examineMachine, type ReadinessSettings, whyNotReady } from '../readiness/readiness.ts';
import { rebootMachine } from '../reboot.ts';
import { type ControllerReboot, guardControllerReboot } from './guard-controller-reboot.ts';

type Ctx = Context<ReadinessSettings & { readonly reboot: string }>;

/** Up to 0.4.0, the request was the first step. Such a run has prepared no role, and has recorded no state to verify. */
export function hasBegunWithoutChecks(ctx: Ctx, name: string): boolean {
  return ctx.predates(`look at ${name}`, rebootKey(name));
}

export async function finishRebootWithoutChecks(
  ctx: Ctx,
  reboot: ControllerReboot,
): Promise<Error | undefined> {
  const whyNot = async (scope: StepScope) => whyNotReady(await examineMachine(ctx, scope, reboot.name));
  await rebootMachine(ctx, reboot, guardControllerReboot(ctx, reboot, whyNot));
  return reboot.awaitBack();
}

/**
 * 0.5.0 did not read the next kernel again after it had applied mitigations. Once the reboot has begun, it is too late
 * for that, so this replays the mitigations alone. Returns undefined if the reboot has not begun in that way.
 */
export async function replayEarlierUpdate(ctx: Ctx, host: HostToUpdate): Promise<ReadyToBoot | undefined> {
  if (!ctx.predates(nextKernelKey(host.name), rebootKey(host.name))) return undefined;
  const goal = await setUpdateGoal(ctx, host);
  if (goal !== null && goal.fixes.length > 0) await finishUpdate(ctx, host, goal);
  return { next: host.next, fixes: goal?.fixes };
}

/** 0.5.0 stored no checks with the step that verified a controller. */
export function readStoredChecks(stored: readonly HostCheck[] | undefined): readonly HostCheck[] {
  return stored ?? [];
}
