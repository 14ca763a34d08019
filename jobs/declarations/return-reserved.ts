/** The description and the options of the job return-reserved. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { DRAINING_JOBS } from '../../src/modules/openstack/fleet/may-drain.ts';

const Options = z.strictObject({
  run: z.string().min(1).describe('The ID of the run that reserved the hypervisors'),
  until: z.iso
    .datetime()
    .describe('When the reservation ends, in UTC. Before that time, the run changes nothing'),
  hypervisors: z
    .array(z.string())
    .optional()
    .describe('Return only these hypervisors, because their announced restarts have been called off'),
  pollMs: z
    .int()
    .positive()
    .default(2000)
    .describe('How often to check the reserved hypervisors, in milliseconds'),
});

export default declareJob({
  title: 'Return reserved hypervisors',
  summary: 'Enable hypervisors that were kept empty for a reboot campaign but were not rebooted',
  version: 6,
  followsUp: DRAINING_JOBS,
  selectsArmedTargets: true,
  options: Options,
});
