/** The description and the options of the job reset-hypervisor. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { rebootSettings } from '../../src/modules/hypervisors/options/reboot-options.ts';

const Options = z.strictObject({
  hypervisor: z.string().min(1).describe('Full or short hostname of the hypervisor'),
  backWithinMinutes: rebootSettings.backWithinMinutes.describe(
    'How long to wait for the host to respond after the reset, in minutes',
  ),
  pollMs: rebootSettings.pollMs,
});

export default declareJob({
  summary: 'Use the BMC to reset a hypervisor that did not come back from a reboot',
  version: 9,
  selectsArmedTargets: true,
  options: Options,
});
