/** The description and the options of the job watch-deadline. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { campaignSettings } from '../../src/modules/hypervisors/options/campaign-options.ts';
import { DeadlineOption } from '../../src/modules/hypervisors/options/deadline-option.ts';
import { DRAINING_JOBS } from '../../src/modules/openstack/fleet/may-drain.ts';

export default declareJob({
  summary: 'Report whether all hypervisors will be rebooted by their deadlines',
  version: 8,
  followsUp: DRAINING_JOBS,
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
});
