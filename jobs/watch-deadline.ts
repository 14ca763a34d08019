/**
 * Checks once whether the reboot campaign will meet its deadlines, and sends the notices and warnings that they need. The
 * daemon starts it between campaigns. With `by` or `fix`, it first adds that deadline to those that the daemon watches.
 */
import { z } from 'zod';
import { defineJob } from '../src/context.ts';
import { checkDeadlines } from '../src/modules/hypervisors/campaign/steps/deadline-reports/check-deadlines.ts';
import {
  watchDeadline,
  watchFix,
} from '../src/modules/hypervisors/campaign/steps/deadline-reports/watch-deadline.ts';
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
    const { by, fix, hosts } = ctx.options;
    if (by !== undefined) return watchDeadline(ctx, by, hosts);
    return fix === undefined ? checkDeadlines(ctx) : watchFix(ctx, fix);
  },
});
