/** Job options of `patch-compliance`. */
import { z } from 'zod';
import { isAddress } from '../../openstack/fleet/owners.ts';
import { PolicySchema } from '../policy/policy.ts';

const Address = z.string().refine(isAddress, { error: 'is not a valid mail address' });
const Percent = z.number().min(0).max(100);

export const PatchOptions = z.strictObject({
  feed: z.string().min(1).describe('Name of the patch feed to read, as configured under `feeds`'),
  project: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Send notices only about servers in this project (ID or name). All servers are still evaluated',
    ),
  only: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Send notices only to this owner (mail address) or about this server (ID). All servers are still evaluated',
    ),
  to: Address.optional().describe(
    'Send all notices to this address instead of to the owners, as a test. The owners do not count as notified',
  ),
  maxOwnersPerDay: z
    .int()
    .positive()
    .max(100_000)
    .default(50)
    .describe(
      'Maximum number of owners who are notified per day. Urgent notices are sent first and reminders last. The remaining owners are notified on later days',
    ),
  stopAt: z
    .strictObject({
      days: z
        .int()
        .min(1)
        .max(90)
        .default(14)
        .describe('Number of days over which bounces and complaints are counted'),
      mails: z
        .int()
        .min(1)
        .default(20)
        .describe('Minimum number of mails sent in that period before the limits apply'),
      bouncedPercent: Percent.default(10).describe('Maximum percentage of mails that may bounce'),
      complainedPercent: Percent.default(2).describe(
        'Maximum percentage of mails that may be reported as spam',
      ),
    })
    .prefault({})
    .describe(
      'Limits for bounces and spam complaints. Above a limit, all notices stop until an operator resets the breaker `patch-notices`',
    ),
  doubtAt: z
    .strictObject({
      servers: z
        .int()
        .min(1)
        .default(10)
        .describe(
          'Minimum number of servers that the previous list must have had for `vanishedPercent` to apply',
        ),
      vanishedPercent: Percent.default(50).describe(
        'Maximum percentage of servers that may disappear between two polls. Set it to 100 to trust every list, even an empty one',
      ),
    })
    .prefault({})
    .describe(
      'When to distrust a feed because many servers disappear from it or stop reporting at once. Until an operator confirms the list, no findings are closed and owners are not notified about missing reports',
    ),
  keepDays: z
    .int()
    .min(30)
    .max(4000)
    .default(400)
    .describe('Number of days to keep trends, closed findings and expired exemptions'),
  policy: PolicySchema.prefault({}).describe(
    'The patch policy: which findings get a deadline, and who is notified when',
  ),
});

export type PatchSettings = z.output<typeof PatchOptions>;
