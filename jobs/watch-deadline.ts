/**
 * Reports whether the reboot campaign will meet its deadlines. With `by` or `fix`, it reports on that one every day.
 * Without them, it checks all deadlines once, and sends the notices that they need. The daemon starts it that way
 * between campaigns.
 */
import { z } from 'zod';
import { defineJob } from '../src/context.ts';
import { reportDeadlinesOnly } from '../src/modules/hypervisors/campaign/reports/steps/report-deadlines.ts';
import { checkDeadlines } from '../src/modules/hypervisors/campaign/steps/deadline-reports/check-deadlines.ts';
import { watchDeadline } from '../src/modules/hypervisors/campaign/steps/deadline-reports/watch-deadline.ts';
import { campaignSettings } from '../src/modules/hypervisors/options/campaign-options.ts';
import { DeadlineOption } from '../src/modules/hypervisors/options/deadline-option.ts';

export default defineJob({
  summary: 'Report whether all hypervisors will be rebooted by their deadlines',
  version: 6,
  selectsArmedTargets: true,
  options: z
    .strictObject({
      by: DeadlineOption.optional(),
      fix: z
        .string()
        .min(1)
        .optional()
        .describe('The name of an entry of `fixes` to report on, in place of the option by'),
      hosts: campaignSettings.hosts,
    })
    .refine(({ by, fix }) => by === undefined || fix === undefined, {
      path: ['by'],
      error: 'cannot be combined with the option fix',
    }),

  async run(ctx) {
    if (ctx.options.by !== undefined || ctx.options.fix !== undefined) return watchDeadline(ctx);
    const summary = await checkDeadlines(ctx);
    if (ctx.acting) await reportDeadlinesOnly(ctx, summary);
  },
});
