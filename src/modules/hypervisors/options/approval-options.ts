/** Job options for approval before each hypervisor of a campaign. */
import { z } from 'zod';

export const approvalSettings = {
  approveEach: z
    .boolean()
    .default(false)
    .describe(
      'Ask operators for approval before rebooting each hypervisor. If they answer no, the hypervisor is skipped',
    ),
  approveWithinMinutes: z
    .number()
    .positive()
    .default(60)
    .describe('How many minutes to wait for an approval before the campaign stops'),
};
