/** Job options of `patch-compliance`. */

import { z } from 'zod';
import { HOLDS, LAYERS } from '../../../common/option-layers.ts';
import { isPlainAddress } from '../../../common/text/mail-address.ts';
import { Percent } from '../../../core/config/schema-parts.ts';
import { DEFAULT_OWNERS_PER_DAY } from '../notices/daily-limit.ts';
import { MailBreakerSchema } from '../notices/mail-breaker.ts';
import { PolicySchema } from '../policy/policy.ts';

const Address = z.string().refine(isPlainAddress, { error: 'is not a valid mail address' });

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
    .default(DEFAULT_OWNERS_PER_DAY)
    .describe(
      'Maximum number of owners who are notified per day. First notices go first, and reminders last. The remaining owners are notified on later days',
    ),
  stopAt: MailBreakerSchema.register(LAYERS, HOLDS)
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
        .describe('`vanishedPercent` applies only if the feed previously listed at least this many servers'),
      vanishedPercent: Percent.default(50).describe(
        'Maximum percentage of servers that may disappear from the patch feed between two reads. Set it to 100 to trust the feed even if it is empty',
      ),
    })
    .register(LAYERS, HOLDS)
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
  policy: PolicySchema.register(LAYERS, HOLDS)
    .prefault({})
    .describe('The patch policy: which findings get a deadline, and who is notified when'),
});

export type PatchSettings = z.output<typeof PatchOptions>;
