/** The description and the options of the job reboot-hypervisor. */
import { z } from 'zod';
import { ADDS, LAYERS } from '../../src/common/option-layers.ts';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { AssignmentSchema } from '../../src/modules/hypervisors/drain/parallel-limits.ts';
import { ChosenVersionsSchema } from '../../src/modules/hypervisors/names/chosen-versions.ts';
import { REBOOT_LAYOUT } from '../../src/modules/hypervisors/options/option-layout.ts';
import { rebootSettings } from '../../src/modules/hypervisors/options/reboot-options.ts';

const Options = z.strictObject({
  hypervisor: z.string().min(1).describe('Hypervisor hostname'),
  wait: z
    .boolean()
    .default(false)
    .describe(
      'If the hypervisor has servers that cannot be migrated, disable it until they are deleted or stopped. The daemon then reboots it in the first maintenance window, or at the next scheduled time of the campaign if this job has no window. Otherwise, such a hypervisor is not rebooted',
    ),
  gated: z
    .boolean()
    .default(false)
    .describe(
      'Skip the health check of the cloud before the drain. A reboot campaign sets this option because it has already run that check',
    ),
  assigned: AssignmentSchema.optional().describe(
    'The migrations planned for this drain. A reboot campaign sets this option when it drains several hypervisors in parallel',
  ),
  chosenVersions: ChosenVersionsSchema.optional().describe(
    'The older versions to install, so that the announced date of a restart holds. A reboot campaign sets this option',
  ),
  grant: z
    .string()
    .optional()
    .describe(
      'A reboot campaign sets this option if its plan reinstalls the hypervisor. It grants nothing to a run that anybody else has started',
    ),
  stubborn: z
    .array(z.string())
    .optional()
    .describe(
      'IDs of the servers whose live migration keeps failing. A reboot campaign sets this option automatically',
    ),
  self: z
    .union([z.string(), z.array(z.string())])
    .register(LAYERS, ADDS)
    .optional()
    .describe(
      'The ID of a server that Nightshift needs in order to run, or a list of them. They are never shut down, cold-migrated or moved to make room. A reboot campaign passes its own option on',
    ),
  ...rebootSettings,
});

export default declareJob({
  summary: 'Drain and reboot one hypervisor that needs a reboot',
  selectsArmedTargets: true,
  options: Options,
  layout: REBOOT_LAYOUT,
  version: 11,
});
