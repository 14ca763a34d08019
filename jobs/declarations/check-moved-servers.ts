/** The description and the options of the job check-moved-servers. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { DRAINING_JOBS } from '../../src/modules/openstack/fleet/may-drain.ts';

export default declareJob({
  title: 'Check the moved servers',
  summary: 'Report dead hypervisors and servers that went down, and stop an update that has caused this',
  version: 8,
  followsUp: DRAINING_JOBS,
  options: z.strictObject({
    testServers: z
      .array(z.string().min(1))
      .optional()
      .describe(
        'IDs of test servers that a run has left behind. The job then only deletes these, and refuses any other server',
      ),
    erased: z
      .array(z.string().min(1))
      .optional()
      .describe(
        'Set by the daemon. The job then only disables these hypervisors again, if they may be erased',
      ),
  }),
});
