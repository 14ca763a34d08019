/** Job options for drains and migrations that run at the same time. */

import { z } from 'zod';
import { ADDS, HOLDS, LAYERS } from '../../../common/option-layers.ts';

const Limit = z.int().positive();

export const ParallelSchema = z.strictObject({
  hypervisors: Limit.default(1).describe(
    'How many hypervisors a campaign drains and reboots at the same time',
  ),
  perZone: Limit.default(1).describe(
    'How many hypervisors of one availability zone may be in progress at once',
  ),
  perRack: Limit.default(1).describe(
    'How many hypervisors of one rack may be in progress at once. See rackPrefixes',
  ),
  zones: Limit.optional()
    .register(LAYERS, HOLDS)
    .describe('How many availability zones may have hypervisors in progress at once'),
  servers: Limit.default(1).describe(
    'How many servers are migrated off one hypervisor at the same time. Nova queues any migrations that exceed its max_concurrent_live_migrations setting',
  ),
  moveOnce: z
    .boolean()
    .optional()
    .describe(
      'Drain an additional hypervisor in parallel only if all its servers fit on hypervisors that need no reboot. This is slower at first, but few servers have to move twice',
    ),
  migrations: Limit.optional()
    .register(LAYERS, HOLDS)
    .describe('How many migrations may run at the same time in the whole cloud'),
  perTarget: Limit.optional()
    .register(LAYERS, HOLDS)
    .describe('How many servers may be migrated to one hypervisor at the same time'),
  links: z
    .array(
      z.strictObject({
        prefix: z
          .string()
          .min(1)
          .describe('The hypervisors of each aggregate or trait with this name prefix share one uplink'),
        migrations: Limit.describe('How many migrations may use each network uplink at the same time'),
      }),
    )
    .register(LAYERS, ADDS)
    .default([])
    .describe('Limits on simultaneous migrations over network uplinks'),
});
