/**
 * The procedure for a machine that needs no drain: check, prepare its roles, mitigate, reboot, verify and wait for its
 * roles. The parts are those of a hypervisor's reboot. The caller looks after the quorum of the machine's clusters.
 */

import { messageOf, PermanentError } from '../../../../common/errors.ts';
import { mayBeSameHost } from '../../../../common/names.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { Context, StepScope } from '../../../../core/context.ts';
import { isCancelled, tryStep } from '../../../../core/steps/try-step.ts';
import { noneWithoutCloud } from '../../../openstack/fleet/no-cloud.ts';
import { isOwnReason } from '../../compute-service/disable-reason.ts';
import { reviewMachines } from '../../drain/harm/steps/review-servers.ts';
import { rebootKey } from '../../names/reboot-key.ts';
import { readSiteRules } from '../../options/site-rules.ts';
import { askBoot } from '../../probe/steps/ask-host.ts';
import { RolePrecautions } from '../../roles/steps/role-precautions.ts';
import { whyKernelIsStopped } from '../../state/steps/stopped-kernels.ts';
import type { KnownNeed, RebootNeed } from '../../tables/reboot-need.ts';
import { finishUpdate, setUpdateGoal, verifyFixes } from '../../update/steps/meet-fixes.ts';
import { examineMachines, type ReadinessSettings, whyNotReady, whyNotReadyNow } from './readiness.ts';
import { type RebootRequestResult, requestReboot } from './reboot.ts';
import {
  type ControllerBefore,
  markUnverified,
  recordControllerState,
  verifyController,
} from './verify-controller.ts';

type Ctx = Context<
  ReadinessSettings & { readonly reboot: string; readonly backWithinMinutes: number; readonly pollMs: number }
>;

interface ControllerReboot {
  readonly name: string;
  /** The boot that is to end. */
  readonly bootId: string;
  /** The caller's own objection, at the last moment. */
  readonly whyNot: (scope: StepScope) => Promise<string | undefined>;
  /** Waits until the machine has rebooted and its clusters are healthy. Returns an error if the reboot had no effect. */
  readonly awaitBack: () => Promise<Error | undefined>;
}

/** Returns the error that is to end the run. The preparations of the roles are undone in any case. */
export async function rebootController(ctx: Ctx, reboot: ControllerReboot): Promise<Error | undefined> {
  const before = await checkController(ctx, reboot);
  const isAlreadyRebooted = before === null;
  if (isAlreadyRebooted) return reboot.awaitBack();
  const roles = new RolePrecautions(ctx, reboot.name, before);
  let failure: Error | undefined;
  try {
    const attempt = await tryStep(() => takeDown(ctx, reboot, before, roles));
    failure = attempt.ok ? attempt.value : attempt.error;
  } catch (error) {
    if (!isCancelled(error)) throw error;
    failure = error;
  }
  const [releaseError] = await roles.release();
  return failure ?? releaseError;
}

/** Why a machine that needs a reboot must not get one without a drain. */
export async function whyNotWithoutDrain(
  ctx: Context<unknown>,
  scope: StepScope,
  name: string,
  need: KnownNeed,
): Promise<string | undefined> {
  if (need.guests)
    return 'it needs a reboot, but it is hosting virtual machines. Use reboot-hypervisors, which drains it first';
  return (await whyInNova(ctx, name)) ?? whyNotReady(need) ?? whyKernelIsStopped(ctx, scope, need.next);
}

/** Nova may place a server on an enabled hypervisor at any moment, and another run may enable one that it has disabled. */
async function whyInNova({ cloud }: Context<unknown>, name: string): Promise<string | undefined> {
  try {
    const hypervisors = await cloud.hypervisors().catch(noneWithoutCloud);
    const inUse = hypervisors.filter(({ disabled }) => disabled === undefined || isOwnReason(disabled));
    if (!inUse.some((hypervisor) => mayBeSameHost(hypervisor.name, name))) return undefined;
    return 'it needs a reboot, but it is a hypervisor. Use reboot-hypervisors, which disables it in Nova first';
  } catch (error) {
    return joinClauses('Nova cannot be asked whether it is a hypervisor', messageOf(error));
  }
}

/** Null if the machine has been rebooted since it was planned. */
function checkController(ctx: Ctx, reboot: ControllerReboot): Promise<ControllerBefore | null> {
  const { name } = reboot;
  const label = `Check whether ${name} can be rebooted`;
  return ctx.step(`look at ${name}`, { effect: 'read', label }, async (scope) => {
    if (await hasRebooted(ctx, reboot, scope)) return null;
    const need = await examine(ctx, scope, name);
    if (need.need === 'unclear') throw notRebooted(name, need.why);
    if (need.need === 'no') throw notRebooted(name, 'it no longer needs a reboot');
    const why = await whyNotWithoutDrain(ctx, scope, name, need);
    if (why !== undefined) throw notRebooted(name, why);
    return recordControllerState(ctx, scope, name, need);
  });
}

async function takeDown(
  ctx: Ctx,
  reboot: ControllerReboot,
  before: ControllerBefore,
  roles: RolePrecautions,
): Promise<Error | undefined> {
  const { name, bootId } = reboot;
  const refusal = await roles.prepare();
  if (refusal !== undefined) return notRebooted(name, joinClauses(refusal, 'To try again, start a new run'));

  const host = { name, bootId, next: before.next };
  // Apply the mitigations of required fixes before the reboot, if there are any.
  const goal = await setUpdateGoal(ctx, host);
  const fixes = goal?.fixes ?? [];
  if (goal !== null && fixes.length > 0) await finishUpdate(ctx, host, goal);

  // A crash of a machine with the same kernel opens the breaker, which is checked last.
  await reviewMachines(
    { ...ctx, options: readSiteRules(ctx) },
    `check other machines before ${name}`,
    'quick',
  );
  const boot = { ...host, fixes, roles };
  const whyUnready = async (scope: StepScope) =>
    (await whyNotReadyNow(ctx, scope, boot)) ?? whyKernelIsStopped(ctx, scope, before.next);
  await requestRebootOnce(ctx, reboot, whyUnready);
  await markUnverified(ctx, name, before);
  const noEffectError = await reboot.awaitBack();
  if (noEffectError !== undefined) return noEffectError;
  await verifyController(ctx, host, before);
  await verifyFixes(ctx, host, fixes);
  return roles.awaitRecovery();
}

/** Safe to repeat, because the host only accepts the request in the boot that is to end. */
function requestRebootOnce(
  ctx: Ctx,
  reboot: ControllerReboot,
  whyUnready: ControllerReboot['whyNot'],
): Promise<void> {
  const { name } = reboot;
  const options = {
    effect: 'idempotent',
    disruptive: true,
    timeoutMs: 15 * 60_000,
    label: `Reboot ${name}`,
    phase: 'reboot',
  } as const;
  return ctx.step(rebootKey(name), options, async (scope) => {
    if (await hasRebooted(ctx, reboot, scope)) return scope.skipped('the reboot has already happened');
    const why = (await whyUnready(scope)) ?? (await whyInNova(ctx, name)) ?? (await reboot.whyNot(scope));
    const request: RebootRequestResult =
      why === undefined ? await requestReboot(ctx, reboot, scope) : { asked: false, why };
    if (request.asked) return;
    // After an interrupted attempt, the checks may fail only because the first request is taking the machine down.
    const mayBeGoingDown = scope.attempt > 1 && !scope.resumed;
    if (!mayBeGoingDown) throw notRebooted(name, request.why);
    scope.skipped(joinClauses('the request was not repeated', request.why));
  });
}

/** For a run in which an earlier release has begun the reboot. It has prepared no role, and has recorded no state. */
export async function finishEarlierReboot(ctx: Ctx, reboot: ControllerReboot): Promise<Error | undefined> {
  await requestRebootOnce(ctx, reboot, async (scope) => whyNotReady(await examine(ctx, scope, reboot.name)));
  return reboot.awaitBack();
}

async function examine(ctx: Ctx, scope: StepScope, name: string): Promise<RebootNeed> {
  return (await examineMachines(ctx, scope, { names: [name], settings: ctx.options }))[name]!;
}

async function hasRebooted(
  ctx: Ctx,
  { name, bootId }: ControllerReboot,
  { signal }: StepScope,
): Promise<boolean> {
  const boot = await askBoot(ctx, name, signal);
  return !('away' in boot) && boot.bootId !== bootId;
}

function notRebooted(name: string, why: string): Error {
  return new PermanentError(joinClauses(`${name} was not rebooted`, why));
}
