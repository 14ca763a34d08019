/** Updates a hypervisor and shuts its last servers down, in the order that keeps them running for as long as possible. */

import { codeOf } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import { FROZEN } from '../../../../core/engine/errors.ts';
import { type TriedStep, tryStep } from '../../../../core/steps/try-step.ts';
import { withoutWaiting } from '../../drain/steps/without-waiting.ts';
import type { ObstacleCode } from '../../names/obstacle.ts';
import { asReason, type Reason } from '../../names/reason.ts';
import { type FaultyUnits, recordFaultyUnits, recordStateBeforeReboot } from '../../probe/steps/ask-state.ts';
import {
  type ReadyToBoot,
  type UpdateResult,
  updateBesideGuests,
  updateHost,
} from '../../update/steps/update-host.ts';
import type { ExpectedHost } from '../boot-checks/post-reboot-checks.ts';
import { confirmRebootIsPossible } from './confirm-reboot.ts';
import { type Downtime, hasStoppedServers } from './downtime.ts';
import { stopRemainingServers } from './prepare-for-reboot.ts';
import { recordUuid } from './reset-host.ts';

/** The host was not rebooted, and can return to service. If that fails, the run is resumed at the step of `error`. */
export interface NotRebootedYet {
  readonly kind: 'not-rebooted';
  readonly obstacle: Reason<ObstacleCode>;
  readonly error?: Error;
}

/** The host is in an unknown state. */
export interface FailedReboot {
  readonly kind: 'failed';
  /** Whether the update has failed, or the reboot with its checks. */
  readonly during: 'update' | 'reboot';
  readonly error: Error;
  readonly wasReset?: boolean;
}

type Setback = NotRebootedYet | FailedReboot;

export interface EmptyAndUpdated {
  readonly kind: 'ready';
  readonly update: ReadyToBoot;
  readonly expected: Required<Omit<ExpectedHost, 'accepted'>>;
}

type Installed = { readonly kind: 'installed'; readonly update: ReadyToBoot; readonly units?: FaultyUnits };

/** A host whose state cannot be read, or that would boot a kernel that the site does not allow, is not rebooted. */
export async function updateAndShutDown(downtime: Downtime): Promise<EmptyAndUpdated | Setback> {
  const { ctx, name, before } = downtime;
  const first = await installFirst(downtime);
  if (first !== undefined && first.kind !== 'installed') return first;

  const obstacle = await stopRemainingServers(downtime);
  if (obstacle !== undefined) return notRebooted(obstacle);

  // Only now, because devices return from the servers to the host once it is empty.
  const recorded = await tryStep(() =>
    recordStateBeforeReboot(ctx, name, (scope) => recordUuid(ctx, name, scope)),
  );
  if (!recorded.ok) return notRebooted(asReason('step-failed', recorded.error.message));

  const updateCtx = hasStoppedServers(downtime) ? withoutWaiting(ctx) : ctx;
  const installed = first ?? judgeUpdate(await tryStep(() => updateHost(updateCtx, { ...before, name })));
  if (installed.kind !== 'installed') return installed;
  const state = { ...recorded.value.state, ...installed.units };
  const { update } = installed;
  const { bootId, serviceId, agents = [] } = before;
  const expected = { bootId, serviceId, agents, next: update.next, ...recorded.value, state };
  return { kind: 'ready', update, expected };
}

/** Installs the update and checks the next boot. Returns undefined if the update has to wait for the empty host. */
async function installFirst(downtime: Downtime): Promise<Installed | Setback | undefined> {
  const { ctx, name, before, drain } = downtime;
  if (drain.toStop.length === 0 || !before.mayInstallFirst) return undefined;
  const startedAt = ctx.now();
  const units = await tryStep(() => recordFaultyUnits(ctx, name));
  if (!units.ok) return notRebooted(asReason('step-failed', units.error.message));

  const updated = await tryStep(() => updateBesideGuests(ctx, { ...before, name }));
  if (!updated.ok) return judgeUpdate(updated);
  if (updated.value === undefined) return undefined;
  const installed = judgeUpdate({ ok: true, value: updated.value });
  if (installed.kind !== 'installed') return installed;
  downtime.updateMs = ctx.now().getTime() - startedAt.getTime();

  const obstacle = await confirmRebootIsPossible(downtime, installed.update);
  return obstacle === undefined ? { ...installed, units: units.value } : notRebooted(obstacle);
}

function judgeUpdate(updated: TriedStep<UpdateResult>): Installed | Setback {
  if (!updated.ok) return toSetback('update', updated.error);
  if ('unfit' in updated.value)
    return notRebooted(
      asReason('not-ready', joinClauses('it was updated but not rebooted', updated.value.unfit)),
    );
  return { kind: 'installed', update: updated.value };
}

/** A step that a freeze has refused has not touched the host. */
export function toSetback(during: FailedReboot['during'], error: Error): Setback {
  if (codeOf(error) === FROZEN) return notRebooted(asReason('not-ready', error.message));
  return { kind: 'failed', during, error };
}

function notRebooted(obstacle: Reason<ObstacleCode>): NotRebootedYet {
  return { kind: 'not-rebooted', obstacle };
}
