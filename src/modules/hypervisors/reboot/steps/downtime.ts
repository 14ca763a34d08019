/** The working state of one reboot, from the start of the drain until the hypervisor is back in service. */

import type { StepScope } from '../../../../core/context.ts';
import { whyTooLate } from '../../../../core/steps/maintenance-window.ts';
import { Drain } from '../../drain/steps/drain.ts';
import { whyKernelIsStopped } from '../../harm/breakers/steps/stopped-kernels.ts';
import { scheduleOverdueMail } from '../../machine/compute-service/steps/overdue-mail.ts';
import { RolePrecautions } from '../../machine/roles/steps/role-precautions.ts';
import type { MovedServer } from '../../names/moved-server.ts';
import type { Agreements } from '../../obstacles/servers/drain-policy.ts';
import { longestBootTimeout } from '../../options/boot-timeout.ts';
import type { RebootBaseline } from '../boot-checks/steps/reboot-baseline.ts';
import type { PausedSystems } from '../hold-off/steps/pause-other-systems.ts';
import type { ReadyToDrain } from './readiness/check-result.ts';
import type { RebootWork } from './reboot-work.ts';

/** What the steps of the reboot need to know, and what they have changed and must undo at the end. */
export interface Downtime extends RebootWork {
  /** The hypervisor as the last check before the drain has found it. */
  readonly before: RebootBaseline;
  /** The servers that may be stopped, because their owners have agreed or were notified. */
  readonly agreed: Agreements | undefined;
  /** The hypervisors that are still to be drained. Servers go there last. */
  readonly avoid: readonly string[];
  readonly drain: Drain;
  /** The servers that the drain has tried to move or stop, by id. */
  readonly touched: Map<string, MovedServer>;
  /** The names of the servers of other hypervisors that have moved to make room. */
  readonly movedForRoom: string[];
  /** The roles, alerts and other systems that have been paused. */
  readonly paused: PausedSystems;
  readonly startedAt: Date;
  /** Equal to `startedAt` until the drain has ended. */
  drainedAt: Date;
  /** The time spent on installing updates between the migrations and the shutdowns. */
  updateMs: number;
}

export function beginDowntime({ ctx, name }: RebootWork, check: ReadyToDrain): Downtime {
  const { before, agreed, avoid = ctx.options.avoid } = check;
  scheduleOverdueMail(ctx, name);
  const paused = { roles: new RolePrecautions(ctx, name, before), silenced: false, commands: [] };
  const touched = new Map<string, MovedServer>();
  const drain = new Drain(ctx, name, {
    touched,
    settings: { ...ctx.options, agreed, avoid: [...avoid] },
    whyLate: (now, takesMs) => whyTooLateToReboot({ ctx, before }, now, takesMs),
    whyFutile: (scope) => whyDrainIsFutile({ ctx, name, before }, scope),
    runChecksMovedServersLater: true,
    onProgress: (done, total) => ctx.progress(done, total, 'servers moved'),
  });
  const startedAt = ctx.now();
  return {
    ctx,
    name,
    before,
    agreed,
    avoid,
    drain,
    touched,
    movedForRoom: [],
    paused,
    startedAt,
    drainedAt: startedAt,
    updateMs: 0,
  };
}

export function hasStoppedServers({ touched }: Downtime): boolean {
  return touched.values().some(({ by }) => by === 'stop');
}

/**
 * The check before the drain cannot always know which kernel the update will bring, so its breaker is read again.
 * Breakers do not apply when a person has named this one hypervisor.
 */
export async function whyNewKernelIsStopped(
  { ctx, name, before }: Downtime,
  scope: StepScope,
  kernel: string,
): Promise<string | undefined> {
  if (ctx.options.askedBy === 'person' || kernel === before.next) return undefined;
  return whyKernelIsStopped(ctx, scope, kernel, name);
}

/** Once its kernel is stopped, the reboot is off, and the remaining servers would be crowded onto unpatched hypervisors. */
export async function whyDrainIsFutile(
  { ctx, name, before: { intendedKernel } }: Pick<Downtime, 'ctx' | 'name' | 'before'>,
  scope: Pick<StepScope, 'table' | 'now'>,
): Promise<string | undefined> {
  if (ctx.options.askedBy === 'person' || intendedKernel === undefined) return undefined;
  return whyKernelIsStopped(ctx, scope, intendedKernel, name);
}

/** Why a reboot that begins `delayMs` after `now` would not end within the window, or undefined if it would. */
export function whyTooLateToReboot(
  { ctx, before }: Pick<Downtime, 'ctx' | 'before'>,
  now: Date,
  delayMs = 0,
): string | undefined {
  const rebootSeconds = before.backSeconds ?? longestBootTimeout(ctx.options) * 60;
  return whyTooLate(ctx, now, delayMs + rebootSeconds * 1000);
}
