/** Gives an empty hypervisor a new system: run the site's command, wait for the system, reboot once more, and verify. */

import { PermanentError } from '../../../../../common/errors.ts';
import { MINUTE_MS } from '../../../../../common/time/duration.ts';
import type { StepScope } from '../../../../../core/context.ts';
import { poll } from '../../../../../core/steps/pause.ts';
import { CLEANUP, isCancelled, type TriedStep, tryStep } from '../../../../../core/steps/try-step.ts';
import { endWatch } from '../../../harm/crashed-machines/steps/watch-machine.ts';
import { keepErasedOut, withdrawErasure } from '../../../machine/compute-service/steps/publish-erasure.ts';
import { askBoot, PROBE_MS } from '../../../machine/probes/steps/ask-host.ts';
import { askSystem } from '../../../machine/probes/steps/ask-system.ts';
import { asReason } from '../../../names/reason.ts';
import { afterReinstallKey, newSystemKey } from '../../../names/step-keys.ts';
import { describeSystem, judgeSystem } from '../../../names/system.ts';
import type { Reinstall } from '../../../options/reinstall-option.ts';
import { ERASURES, isUnsettled } from '../../../tables/erasures.ts';
import { readErasure } from '../../../tables/steps/read-erasure.ts';
import { askCommand } from '../../boot-checks/steps/check-command.ts';
import { type Downtime, whyNotPrepared } from '../../steps/downtime.ts';
import type { Emptied } from '../../steps/empty-hypervisor.ts';
import { hypervisorAsMachine } from '../../steps/hypervisor-machine.ts';
import { failedReboot, notRebooted, type Setback } from '../../steps/setback.ts';
import { updateRebootAndVerify, type VerifiedReboot } from '../../steps/update-reboot-and-verify.ts';
import { type AfterCommand, expectNewSystem, hasCommandStarted, type NewSystem } from '../reinstall-story.ts';
import { eraseHost } from './erase-host.ts';
import { assertCommandEnded, readNewSystem } from './new-system.ts';
import { patchNewSystem } from './patch-new-system.ts';
import { toErasure } from './to-erasure.ts';

/** Once the command has started, every setback is a failure, so that the host is never given back unchecked. */
export async function reinstallAndVerify(
  downtime: Downtime,
  emptied: Emptied,
  reinstall: Reinstall,
): Promise<VerifiedReboot | Setback> {
  const installed = await tryEvenIfCancelled(async () => {
    await recordBeforeCommand(downtime, emptied, reinstall);
    await eraseHost(downtime, reinstall);
    return awaitNewSystem(downtime, reinstall);
  });
  if (!installed.ok) return judgeSetback(downtime, installed.error);

  const reboot = await tryEvenIfCancelled(() =>
    rebootOnceMore(downtime, emptied, reinstall, installed.value),
  );
  if (!reboot.ok) return failedReboot(reboot.error);
  if (reboot.value.kind !== 'not-rebooted') return reboot.value;
  const { error, refusal, obstacle } = reboot.value;
  return failedReboot(error ?? refusal ?? new PermanentError(obstacle.facts.finding));
}

async function tryEvenIfCancelled<T>(act: () => Promise<T>): Promise<TriedStep<T>> {
  try {
    return await tryStep(act);
  } catch (error) {
    if (!isCancelled(error)) throw error;
    return { ok: false, error };
  }
}

function recordBeforeCommand(downtime: Downtime, { expected }: Emptied, reinstall: Reinstall): Promise<void> {
  const { ctx, name, before } = downtime;
  const label = `Record that ${name} may be erased`;
  return ctx.step(`end the watch of ${name}`, { effect: 'idempotent', label }, async (scope) => {
    scope
      .table(ERASURES)
      .set(
        name,
        toErasure({ name, run: ctx.runId, since: scope.now().getTime(), before, expected }, reinstall),
      );
    // Otherwise the hour without the host would count as a crash of its last update.
    await endWatch(scope, name);
  });
}

function awaitNewSystem(downtime: Downtime, reinstall: Reinstall): Promise<NewSystem> {
  const { ctx, name } = downtime;
  const withinMs = ctx.options.backWithinMinutes * MINUTE_MS;
  const label = `Wait for the new system of ${name}`;
  const options = {
    effect: 'idempotent',
    phase: 'reboot',
    label,
    timeoutMs: withinMs + 6 * PROBE_MS,
  } as const;
  return ctx.step(newSystemKey(name), options, async (scope) => {
    const { signal, timers } = scope;
    await keepOutOfService(downtime, scope);
    await assertCommandEnded(ctx, scope, name);
    let saw = '';
    const look = async () => {
      const system = await askSystem(ctx, name, reinstall, signal);
      saw = describeSystem(system);
      return judgeSystem(system, reinstall) === 'new' || undefined;
    };
    if (!(await poll(look, { everyMs: ctx.options.pollMs, withinMs, signal, timers })))
      throw new PermanentError(`the command has succeeded, but ${saw}`);
    await keepOutOfService(downtime, scope);
    return readNewSystem(ctx, scope, name);
  });
}

async function keepOutOfService({ ctx, name }: Downtime, scope: StepScope): Promise<void> {
  const erasure = await readErasure(scope, name);
  if (isUnsettled(erasure)) await keepErasedOut(ctx, scope, name, erasure);
}

/**
 * Updates the new system, and shows that the next boot will not erase the host again, while nothing is on it. That is done whatever the time. Disarming
 * only holds it, because a cancelled run would leave a failed host, and accuse the new system.
 */
async function rebootOnceMore(
  downtime: Downtime,
  emptied: Emptied,
  reinstall: Reinstall,
  first: NewSystem,
): Promise<VerifiedReboot | Setback> {
  const step: Downtime['ctx']['step'] = (key, options, act) =>
    downtime.ctx.step(key, options.disruptive ? { ...options, ifDisarmed: 'hold' } : options, act);
  const ctx = { ...downtime.ctx, step, options: { ...downtime.ctx.options, outsideWindow: true } };
  const { name, mandate } = downtime;
  const whyUnprepared = (scope: StepScope) => whyNotPrepared({ ...downtime, ctx }, scope);
  const { installed, update } = await patchNewSystem(ctx, { name, mandate, whyUnprepared }, first);
  const { bootId, next } = installed;
  const expected = { ...emptied.expected, ...expectNewSystem(reinstall, installed), bootId };
  const before = { ...downtime.before, bootId, next, ignoresGrubby: undefined };
  const machine = hypervisorAsMachine({ ...downtime, ctx, before }, { ...emptied, update, expected });
  return updateRebootAndVerify(ctx, machine);
}

/** Only a host on which the command has never started can return to service by itself. */
async function judgeSetback(downtime: Downtime, error: Error): Promise<Setback> {
  const { ctx, name, before } = downtime;
  const hasStarted = await ctx.step(
    `start of the command on ${name}, resume ${ctx.resumes}`,
    { effect: 'read', label: `Check whether the command has started on ${name}` },
    async (scope) => hasCommandStarted(name, scope.journal()),
  );
  const label = `Look at ${name} after its command`;
  // A replay after a resume may pass over a step only if it has changed nothing.
  const options = hasStarted
    ? ({ effect: 'idempotent', label } as const)
    : ({ ...CLEANUP, effect: 'read', label } as const);
  const seen = await tryStep(() =>
    ctx.step(
      `${afterReinstallKey(name)}, resume ${ctx.resumes}`,
      options,
      async (scope): Promise<AfterCommand> => {
        if (!hasStarted) return withdrawErasure(ctx, scope, name).then(() => 'not-started');
        await keepOutOfService(downtime, scope);
        const erasure = await readErasure(scope, name);
        if (erasure && (await askCommand(ctx, erasure, scope.signal)).kind !== 'ended') return 'may-run';
        const boot = await askBoot(ctx, name, scope.signal);
        if ('away' in boot) return 'away';
        return boot.bootId === before.bootId ? 'same-boot' : 'new-boot';
      },
    ),
  );
  if (!seen.ok || seen.value !== 'not-started') return { kind: 'failed', during: 'update', error };
  const obstacle = asReason('not-ready', error.message);
  if (isCancelled(error)) throw error;
  return { ...notRebooted(obstacle), isBeforeUpdate: true };
}
