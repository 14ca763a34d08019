/** The options of the job `update-ai-factory`. */

import { z } from 'zod';
import type { RecordOf } from '../../../common/record-type.ts';
import { KeptServices } from '../../hypervisors/options/kept-services.ts';

const Command = z.array(z.string().min(1)).min(1);

export const UpdateOptions = z.strictObject({
  release: z.string().min(1).describe('The version to update to, as listed by `nightshift releases`'),
  envFile: z
    .string()
    .regex(/^\/[\w./-]+$/, { error: 'must be an absolute path' })
    .default('/etc/ai-factory/env')
    .describe(
      'Path of a shell file on the bastion that sets VAULT_PASSWORD and your other site variables: INVENTORY, KEYRINGS_DIR, ASSETS_DIR, KUBECONFIG and OS_CLOUD',
    ),
  backup: z
    .array(z.string().min(1))
    .min(1)
    .optional()
    .describe(
      'A command that backs up the controllers. It runs on the bastion before each component that needs a maintenance window, and must not overwrite earlier backups. Without a backup command, an operator must approve the update of these components',
    ),
  provision: z
    .strictObject({
      run: Command.describe(
        'A command that reprovisions {{ node }} and exits when the node has booted. It runs on the bastion',
      ),
      verify: Command.describe(
        'A command that exits with 0 if the node is running the new operating system. It runs on the node',
      ),
      keeps: KeptServices,
      withinMinutes: z
        .number()
        .positive()
        .default(60)
        .describe('Timeout for reprovisioning one node, in minutes'),
    })
    .optional()
    .describe(
      'Commands for updating the operating system of compute nodes, one node at a time. Without this option, operators update the nodes manually',
    ),
  noticeHours: z
    .int()
    .nonnegative()
    .max(999)
    .optional()
    .describe(
      'For an urgent fix, how many hours to wait between the notices and the update. By default, the notice periods in the inventory apply',
    ),
  settleMinutes: z
    .number()
    .positive()
    .default(15)
    .describe('How many minutes a component may take to pass its checks after it is updated'),
  pollSeconds: z
    .number()
    .positive()
    .default(15)
    .describe('How often to check the commands on the bastion, in seconds'),
  again: z
    .boolean()
    .default(false)
    .describe(
      'Repeat the whole update, including components that are already updated and notices that were already sent. Use this after restoring a backup, for example',
    ),
  outsideWindow: z.boolean().default(false).describe('Make changes even if the maintenance window is closed'),
});

export type UpdateSettings = RecordOf<typeof UpdateOptions>;
