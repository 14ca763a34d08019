/** The options of the job `update-edpm`. */

import { z } from 'zod';
import { ADDS, LAYERS } from '../../../common/option-layers.ts';
import { ThenReboot, ThenRollServices } from '../../hypervisors/options/after-update-options.ts';
import { customerSettings } from '../../openstack/owners/customer-mails.ts';

const Names = z.array(z.string().min(1)).default([]);

export const EdpmOptions = z
  .strictObject({
    phase: z
      .enum(['services', 'system', 'reboots'])
      .default('services')
      .describe(
        'The phase of the update to run. `services` runs the minor update of OpenStack, including the services on the nodes. `system` updates all other packages on the nodes. `reboots` only lists the nodes that need a reboot',
      ),
    version: z
      .string()
      .min(1)
      .optional()
      .describe(
        'The version to update to. The default is the target of the update in progress, or else the version that openstack-operator offers',
      ),
    serviceType: z
      .enum(['update-services', 'update'])
      .optional()
      .describe(
        'The type of data plane service that updates the nodes in the `services` phase. The type `update` also updates all other packages. The default is `update-services` if the cloud has that service',
      ),
    extraServices: Names.describe(
      'Custom data plane services to deploy after the nodes have been updated by the update service',
    ),
    ovnNodeSets: Names.describe(
      'Node sets that run OVN but do not list an OVN service. The `services` phase also updates OVN on these node sets',
    ),
    nodeSets: Names.describe(
      'Limits the `system` and `reboots` phases of the update to these node sets. The default is all node sets',
    ),
    excludePackages: Names.describe(
      'Packages to exclude from the update, in addition to the exclusions of each node set. The `system` phase always updates openvswitch',
    ).register(LAYERS, ADDS),
    stageMinutes: z
      .number()
      .positive()
      .default(90)
      .describe(
        'How many minutes a stage of the update is expected to take. A stage starts only if it can finish within the maintenance window',
      ),
    stageWithinHours: z
      .number()
      .positive()
      .default(24)
      .describe('How many hours a stage of the update may take before the run fails'),
    blockedAfterMinutes: z
      .number()
      .positive()
      .default(10)
      .describe(
        'How many minutes openstack-operator may take to complete a stage after its deployment has finished. After that, the run fails',
      ),
    thenReboot: ThenReboot,
    thenRollServices: ThenRollServices,
    ...customerSettings,
    pollSeconds: z
      .number()
      .positive()
      .default(30)
      .describe('How many seconds to wait between checks of the Kubernetes cluster'),
    outsideWindow: z
      .boolean()
      .default(false)
      .describe('Make changes even if the maintenance window is closed'),
  })
  .refine(({ phase, nodeSets }) => phase !== 'services' || nodeSets.length === 0, {
    path: ['nodeSets'],
    error:
      'cannot be used with `phase: services`, which always updates all node sets together. Use it with `phase: system` or `phase: reboots`',
  });

export type EdpmSettings = z.output<typeof EdpmOptions>;
