/** Reports daily whether the reboot campaign will meet a deadline. Started by a campaign for `by`, or manually. */
import { z } from 'zod';
import { defineJob } from '../src/context.ts';
import { watchDeadline } from '../src/modules/hypervisors/forecast/steps/watch-deadline.ts';
import { campaignSettings } from '../src/modules/hypervisors/options/campaign-options.ts';
import { DeadlineOption } from '../src/modules/hypervisors/options/deadline-option.ts';

export default defineJob({
  summary: 'Report daily whether all hypervisors will be rebooted by a deadline',
  version: 2,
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
    .refine(({ by, fix }) => (by === undefined) !== (fix === undefined), {
      path: ['by'],
      error: 'is required, unless the option fix is given instead',
    }),
  run: watchDeadline,
});
