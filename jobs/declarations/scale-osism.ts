/** The description and the options of the job scale-osism. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { COMPUTE_ROLES } from '../../src/modules/osism/nodes.ts';
import { Name, Role } from '../../src/modules/osism/osism.ts';
import { osismSettings } from '../../src/modules/osism/osism-options.ts';

const Options = z
  .strictObject({
    add: Name.optional().describe('The inventory name of the compute node to add'),
    remove: Name.optional().describe(
      'The compute node to drain and remove. Without `add` or `remove`, the job only applies the current inventory to all hosts',
    ),
    roles: z
      .array(Role)
      .default(COMPUTE_ROLES)
      .describe('The OSISM roles to deploy to a new node after it has been bootstrapped, in order'),
    firstUser: Name.default('osism').describe(
      'The existing account on a new node that OSISM uses to create its operator user',
    ),
    ...osismSettings,
  })
  .refine(({ add, remove }) => add === undefined || remove === undefined, {
    path: ['remove'],
    error: 'cannot be combined with `add`',
  });

export default declareJob({
  title: 'Scale OSISM',
  summary: 'Add a compute node to a cloud that OSISM manages, or drain and remove one',
  version: 7,
  holdsIfDisarmed: true,
  options: Options,
  layout: {
    common: ['add', 'remove'],
    subjects: {
      'A new node': ['roles', 'firstUser'],
      Timing: ['commandMinutes', 'commandWithinHours', 'pollSeconds', 'outsideWindow'],
    },
  },
});
