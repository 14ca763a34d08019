/** Updates a hypervisor, shuts its last servers down, reboots it and verifies it. */

import type { StepScope } from '../../../../core/engine/job.ts';
import { tryStep } from '../../../../core/steps/try-step.ts';
import type { PackageChange } from '../../names/package-changes.ts';
import { asReason, loadReason } from '../../names/reason.ts';
import { bootTimeoutOf } from '../../options/boot-timeout.ts';
import type { HostCheck } from '../../probe/check.ts';
import { verifyFixes } from '../../update/steps/meet-fixes.ts';
import { verifyHost } from '../boot-checks/steps/verify-host.ts';
import { type Downtime, hasStoppedServers, whyTooLateToReboot } from './downtime.ts';
import { renewPauses } from './pause-other-systems.ts';
import { whyNotReadyNow } from './readiness.ts';
import { type CurrentBoot, rebootEmptyHost, wasUnreadable } from './reboot.ts';
import { recoverIfHung } from './recover-host.ts';
import { recordEmptyReboot } from './reset-host.ts';
import {
  type EmptyAndUpdated,
  type FailedReboot,
  type NotRebootedYet,
  toSetback,
  updateAndShutDown,
} from './update-and-shut-down.ts';

export interface VerifiedReboot {
  readonly kind: 'verified';
  readonly checks: readonly HostCheck[];
  readonly kernel: string;
  /** The packages that were updated before the reboot. */
  readonly changes: readonly PackageChange[];
  readonly requestedAt: Date;
  /** From the request until the host had passed its checks. */
  readonly bootMs: number;
  readonly wasReset: boolean;
}

export async function updateRebootAndVerify(
  downtime: Downtime,
): Promise<NotRebootedYet | FailedReboot | VerifiedReboot> {
  const prepared = await updateAndShutDown(downtime);
  if (prepared.kind !== 'ready') return prepared;

  return (await rebootHost(downtime, prepared)) ?? verifyReboot(downtime, prepared);
}

function currentBoot({ ctx }: Downtime, { expected }: EmptyAndUpdated): CurrentBoot {
  return { bootId: expected.bootId, backWithinMinutes: bootTimeoutOf(ctx.options, expected.state.model) };
}

/** Returns undefined once the request has reached the host. */
async function rebootHost(
  downtime: Downtime,
  prepared: EmptyAndUpdated,
): Promise<NotRebootedYet | FailedReboot | undefined> {
  const { ctx, name } = downtime;
  const request = await tryStep(() =>
    rebootEmptyHost(
      ctx,
      name,
      {
        ...currentBoot(downtime, prepared),
        expected: prepared.expected,
        hasStoppedServers: hasStoppedServers(downtime),
      },
      (scope) => whyNotNow(downtime, prepared, scope),
    ),
  );
  if (!request.ok) {
    const { error } = request;
    if (wasUnreadable(error))
      return { kind: 'not-rebooted', obstacle: asReason('records-unreadable', error.message), error };
    return toSetback('reboot', error);
  }
  if (request.value.asked) return undefined;
  return { kind: 'not-rebooted', obstacle: loadReason(request.value) };
}

/** Repeats the checks that allowed the reboot, because the update or a wait may have taken hours. */
async function whyNotNow(
  downtime: Downtime,
  { update, expected }: EmptyAndUpdated,
  scope: StepScope,
): Promise<string | undefined> {
  const { ctx, name, paused } = downtime;
  const notReady = await whyNotReadyNow(ctx, scope, {
    ...update,
    bootId: expected.bootId,
    name,
    roles: paused.roles,
  });
  if (notReady !== undefined) return notReady;
  // A person who resumes the run decides on the time.
  const tooLate = scope.resumed ? undefined : whyTooLateToReboot(downtime, scope.now());
  return tooLate ?? renewPauses(ctx, name, { paused, scope });
}

/** Waits for the host, resets it if it hangs and the site allows that, and runs the checks. */
async function verifyReboot(
  downtime: Downtime,
  prepared: EmptyAndUpdated,
): Promise<FailedReboot | VerifiedReboot> {
  const { ctx, name, paused, before } = downtime;
  const { next, fixes = [], changes = [], firmware = before.firmware } = prepared.update;
  const boot = { ...currentBoot(downtime, prepared), firmware };
  const requestedAt = ctx.now();
  await recordEmptyReboot(ctx, name);
  const recovered = await tryStep(() =>
    recoverIfHung(ctx, name, boot, (scope) => renewPauses(ctx, name, { paused, scope })),
  );
  if (!recovered.ok) return { kind: 'failed', during: 'reboot', error: recovered.error };
  const wasReset = recovered.value;

  const verified = await tryStep(async () => [
    ...(await verifyHost(ctx, name, prepared.expected, boot)),
    ...(await verifyFixes(ctx, { name, next }, fixes)),
  ]);
  if (!verified.ok) return { kind: 'failed', during: 'reboot', error: verified.error, wasReset };
  const bootMs = ctx.now().getTime() - requestedAt.getTime();
  return { kind: 'verified', checks: verified.value, kernel: next, changes, requestedAt, bootMs, wasReset };
}
