/** Stops a kernel that the repositories have withdrawn, and ends that stop. For use inside the step that checks the fleet. */

import { joinClauses } from '../../../../../common/text/sentence.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context, StepScope } from '../../../../../core/context.ts';
import { causedBy, open, withdrawalCause } from '../../../harm/breakers/causes.ts';
import { endCause } from '../../../harm/breakers/steps/change-breakers.ts';
import { readStopAlarm } from '../../../harm/incidents/steps/read-alarm.ts';
import { isRejected } from '../../../tables/bad-kernels.ts';
import { FIX_EVIDENCE } from '../../../tables/fix-evidence.ts';
import { forgetWithdrawal, readWithdrawals, recordWithdrawal } from '../../../tables/mailed-reminders.ts';
import { kernelBreaker } from '../../../tables/reboot-breakers.ts';
import {
  hasWithdrawalEnded,
  listWithdrawnKernels,
  toMachineKernels,
} from '../../../updates/patched/withdrawals.ts';

/** The kernels whose withdrawal has just been found, or has just ended. */
type WithdrawalNews = Readonly<Record<'found' | 'ended', readonly string[]>>;

/** Each withdrawal stops its kernel once, so that a reset stays in force. `names` are those of all machines. */
export async function followWithdrawals(scope: StepScope, names: readonly string[]): Promise<WithdrawalNews> {
  const checks = await scope.table(FIX_EVIDENCE).all(toMachineKernels);
  const machines = names.flatMap((name) => checks.get(name) ?? []);
  const breakers = await scope.table(BREAKERS).all();
  const known = await readWithdrawals(scope);
  const ended = [...known].flatMap(([kernel, since]) =>
    breakers.get(kernelBreaker(kernel))?.isSuperseded || hasWithdrawalEnded(kernel, since, machines)
      ? kernel
      : [],
  );
  for (const kernel of ended) {
    forgetWithdrawal(scope, kernel);
    await endCause(scope, withdrawalCause(kernel));
  }
  const found = listWithdrawnKernels(machines).filter(
    (kernel) => !known.has(kernel) && !isRejected(breakers, kernel),
  );
  for (const kernel of found) await stopKernel(scope, kernel);
  return { found, ended };
}

/** A kernel that harm has already stopped keeps that stop, whose reason then names the withdrawal too. */
async function stopKernel(scope: StepScope, kernel: string): Promise<void> {
  const since = scope.now().getTime();
  const why = `the repositories have withdrawn kernel ${kernel}, and offer only older ones`;
  recordWithdrawal(scope, kernel, since);
  await scope.table(BREAKERS).update(kernelBreaker(kernel), (before) => ({
    ...open(before, { since, why, causes: causedBy([withdrawalCause(kernel)]) }),
    why: before?.state === 'open' ? joinClauses(before.why, why) : why,
  }));
}

/** Call it once the check is recorded, because the alarm names the machines that run the kernel or would boot it. */
export async function mailWithdrawals(
  ctx: Context<unknown>,
  scope: StepScope,
  kernels: readonly string[],
): Promise<void> {
  if (ctx.operators.length === 0) return;
  for (const kernel of kernels) {
    const alarm = await readStopAlarm(ctx, scope, kernelBreaker(kernel), 'it was withdrawn');
    scope.mail(`stop of ${kernel}`, alarm);
  }
}
