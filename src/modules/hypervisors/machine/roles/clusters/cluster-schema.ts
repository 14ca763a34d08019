/** A cluster as the site describes it in the option `clusters` of roll-services. */
import { z } from 'zod';
import type { RecordOf } from '../../../../../common/record-type.ts';
import { KIND_NAMES } from './cluster-kinds.ts';

const NonEmpty = z.string().min(1);

export const ClusterSchema = z.strictObject({
  members: z
    .array(NonEmpty)
    .min(1)
    .refine((names) => new Set(names).size === names.length, { error: 'must not list a machine twice' })
    .describe('SSH hostnames of the machines in the cluster'),
  units: z
    .array(NonEmpty)
    .min(1)
    .describe(
      'The systemd units that must be active on each cluster member. A unit is restarted if it is still running the old version of updated software',
    ),
  kind: z
    .enum(KIND_NAMES)
    .optional()
    .describe(
      'Type of cluster. If set, Nightshift also checks the health status that the cluster software reports',
    ),
  client: NonEmpty.optional().describe(
    'Shell command that starts the command-line client of the cluster software on a cluster member, such as docker exec mariadb mysql',
  ),
  check: NonEmpty.optional().describe(
    'Shell command that runs on a cluster member and exits with 0 if the member is healthy',
  ),
  leads: NonEmpty.optional().describe(
    'Shell command that runs on a cluster member and exits with 0 if the member is the leader. The leader is updated last',
  ),
  keep: z
    .int()
    .nonnegative()
    .optional()
    .describe(
      'Number of cluster members that must stay healthy. The default is more than half of the members',
    ),
});

export type ClusteredService = RecordOf<typeof ClusterSchema>;
