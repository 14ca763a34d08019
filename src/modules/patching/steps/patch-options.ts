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
        .describe('Number of days over which bounced mails and spam complaints are counted'),
      mails: z
        .int()
        .min(1)
        .default(20)
        .describe(
          'How many mails must have been sent during the counting period before the limits on bounces and spam complaints apply',
        ),
      bouncedPercent: Percent.default(10).describe('Maximum percentage of mails that may bounce'),
      complainedPercent: Percent.default(2).describe(
        'Maximum percentage of mails that may be reported as spam',
      ),
    })
    .prefault({})
    .describe(
      'Limits for bounces and spam complaints. If a limit is exceeded, no patch notices are sent until an operator resets the circuit breaker `patch-notices`',
    ),
  doubtAt: z
    .strictObject({
      servers: z
        .int()
        .min(1)
        .default(10)
        .describe(
          'The limit on servers that disappear from the patch feed (`vanishedPercent`) applies only if the feed previously listed at least this many servers',
        ),
      vanishedPercent: Percent.default(50).describe(
        'Maximum percentage of servers that may disappear from the patch feed between two reads. Set it to 100 to trust the feed even if it is empty',
      ),
    })
    .prefault({})
    .describe(
      "Limits for detecting a faulty patch feed, in which many servers disappear or stop reporting at once. Until an operator confirms the feed's data, no findings are closed and owners are not notified about missing reports",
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
