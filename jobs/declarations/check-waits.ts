/** The description and the options of the job check-waits. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { DRAINING_JOBS } from '../../src/modules/openstack/fleet/may-drain.ts';

export default declareJob({
  title: 'Check the waiting hypervisors',
  summary:
    'Ask and remind the owners of servers that a hypervisor is waiting for, and end a wait that is in vain',
  followsUp: DRAINING_JOBS,
  options: z.strictObject({
    hypervisors: z
      .array(z.string())
      .default([])
      .describe('The full hostnames of the waiting hypervisors to check'),
  }),
});
