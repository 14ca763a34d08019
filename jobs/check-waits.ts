/**
 * Looks after the hypervisors that wait for servers which cannot be migrated. It asks and reminds the owners, records their
 * answers, and returns a hypervisor to service if its wait is in vain. The daemon starts it when any of that is due.
 */

import { formatList } from '../src/common/format.ts';
import { defineJob } from '../src/context.ts';
import { tryStep } from '../src/core/steps/try-step.ts';
import { forecastAfterWait } from '../src/modules/hypervisors/campaign/planning/steps/refresh-forecast.ts';
import {
  type EndedWait,
  reportEndedWaits,
} from '../src/modules/hypervisors/campaign/reports/steps/report-wait.ts';
import { giveUpWait } from '../src/modules/hypervisors/reboot/waits/steps/begin-and-end.ts';
import { reviewWait } from '../src/modules/hypervisors/reboot/waits/steps/review-wait.ts';
import declaration from './declarations/check-waits.ts';

export default defineJob({
  ...declaration,

  async run(ctx) {
    if (!ctx.acting)
      return ctx.report({
        headline: 'A dry run checks no wait. The daemon starts this job when a wait has news.',
      });

    const ended: EndedWait[] = [];
    const errors: Error[] = [];
    for (const name of ctx.options.hypervisors) {
      const checked = await tryStep(async () => {
        const reviewed = await reviewWait(ctx, name, { asksHost: true });
        if (reviewed?.end === undefined) return;
        const outcome = await giveUpWait(ctx, name, {
          ...reviewed,
          run: reviewed.row.run,
          end: reviewed.end,
        });
        if (outcome !== undefined) ended.push({ outcome, row: reviewed.row });
      });
      if (!checked.ok) errors.push(checked.error);
    }
    for (const { name, verdict, why } of ended.map(({ outcome }) => outcome))
      ctx.note({ subject: `hypervisor ${name}`, verdict, code: verdict, why });
    if (ended.length > 0) {
      await reportEndedWaits(ctx, ended);
      await forecastAfterWait(ctx);
    }
    if (errors[0] !== undefined) throw errors[0];
    const names = formatList(ended.map(({ outcome }) => outcome.name));
    ctx.report({ headline: ended.length === 0 ? 'No wait has ended.' : `The wait has ended for ${names}.` });
  },
});
