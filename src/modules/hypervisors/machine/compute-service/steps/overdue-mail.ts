/** Emails operators if a hypervisor that a run has disabled is not back in service when the maintenance window closes. */

import { windowAt } from '../../../../../common/time/window.ts';
import type { Context } from '../../../../../core/context.ts';
import { operatorMail } from '../../../../../core/reports/operator-mail.ts';
import { cancelAction, followAction } from '../../../../../core/reports/run-actions.ts';
import { reportText } from '../../../../../core/reports/text.ts';
import type { WindowSettings } from '../../../../../core/steps/maintenance-window.ts';
import { NEEDS_ATTENTION } from '../../../names/needs-attention.ts';

/** Call it once the hypervisor is disabled. The mail is withdrawn by `enableInNova`, and when the run ends. */
export function scheduleOverdueMail(ctx: Context<WindowSettings>, name: string): void {
  const { window, operators, runId } = ctx;
  if (window === undefined || ctx.options.outsideWindow || operators.length === 0) return;
  const at = windowAt(window.times, window.zone, ctx.now()).current?.backBy;
  if (at === undefined) return;
  const subject = `${name} is still disabled after the maintenance window`;
  const closed = reportText`The window "${window.name}" closed on ${{ at: at.toISOString() }}. The run will not start another migration or stop a server outside the window.`;
  const wayOut = `If ${name} has not been updated or rebooted yet, cancelling the run returns it to service, even during a freeze.`;
  const write = (waitsFor: string | undefined) => {
    const item =
      waitsFor === undefined
        ? { text: `The run is still working on ${name}. Let it finish.`, actions: [followAction(runId)] }
        : { text: `The run is waiting for ${waitsFor}. ${wayOut}`, actions: [cancelAction(runId)] };
    return operatorMail(ctx, subject, {
      headline: `${subject}.`,
      sections: [
        { key: 'summary', text: closed },
        { key: 'attention', state: NEEDS_ATTENTION, items: [item] },
      ],
    });
  };
  ctx.scheduleMail(mailKey(name), { at, write });
}

export function withdrawOverdueMail(ctx: Context<unknown>, name: string): void {
  ctx.withdrawMail(mailKey(name));
}

function mailKey(name: string): string {
  return `${name} is overdue`;
}
