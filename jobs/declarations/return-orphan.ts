/** The description and the options of the job return-orphan. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { DRAINING_JOBS } from '../../src/modules/openstack/fleet/may-drain.ts';

export default declareJob({
  title: 'Return an orphaned hypervisor',
  summary: 'Check a hypervisor that an earlier run left disabled, and return it to service',
  version: 8,
  followsUp: DRAINING_JOBS,
  options: z.strictObject({
    hypervisor: z
      .string()
      .min(1)
      .describe('Hostname of the hypervisor, as shown by `nightshift orphan list`'),
    handedOver: z
      .boolean()
      .optional()
      .describe(
        'Set by the daemon if the hypervisor has only been waiting for the end of a claim, or for its checks',
      ),
  }),
});
