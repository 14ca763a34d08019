/** Tells operators once that the repositories have withdrawn a kernel which is in use. Call it after a check of the fleet. */

import { formatList } from '../../../../../common/format.ts';
import { byName } from '../../../../../common/names.ts';
import { BREAKERS } from '../../../../../core/breakers/breakers.ts';
import type { Context } from '../../../../../core/context.ts';
import type { StepScope } from '../../../../../core/engine/job.ts';
import { operatorMail } from '../../../../../core/reports/operator-mail.ts';
import { goBackAction, isRejected } from '../../../tables/bad-kernels.ts';
import { FIX_EVIDENCE } from '../../../tables/fix-evidence.ts';
import { recordWithdrawal } from '../../../tables/mailed-reminders.ts';
import { findWithdrawnKernel } from '../../../updates/patched/checked-kernels.ts';

export async function reportWithdrawals(ctx: Context<unknown>, scope: StepScope): Promise<void> {
  if (!ctx.acting || ctx.operators.length === 0) return;
  const withdrawn = await scope.table(FIX_EVIDENCE).all((evidence) => findWithdrawnKernel(evidence) ?? null);
  for (const [kernel, names] of Map.groupBy(withdrawn.keys(), (name) => withdrawn.get(name))) {
    if (
      !kernel ||
      isRejected(await scope.table(BREAKERS).all(), kernel) ||
      !(await recordWithdrawal(scope, kernel))
    )
      continue;
    const machines = names.toSorted(byName);
    const item = {
      code: 'kernel-withdrawn',
      facts: { kernel, machines },
      text: "Read your distribution's announcements, and check that the hosts still have all their repositories.",
      actions: [goBackAction(kernel, 'If the kernel is faulty')],
    };
    const headline = `The repositories no longer offer kernel ${kernel}, and have no newer one. Distributions withdraw a kernel when it does harm. It is running or boots next on ${formatList(machines, 30)}. Nightshift has changed nothing.`;
    const mail = operatorMail(ctx, `Kernel ${kernel} has been withdrawn`, {
      headline,
      sections: [{ key: 'next', items: [item] }],
    });
    scope.mail(`withdrawal of ${kernel}`, { ...mail, id: `withdrawal.${kernel}` });
  }
}
