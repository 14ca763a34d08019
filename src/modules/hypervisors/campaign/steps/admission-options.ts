/** Job options that limit which hypervisors a campaign reboots tonight. */
import { z } from 'zod';

const Ring = z.union([
  z.strictObject({ hypervisors: z.int().positive().describe('The number of hypervisors in this ring') }),
  z.strictObject({ aggregate: z.string().min(1).describe('The aggregate whose hypervisors form this ring') }),
  z.literal('all'),
]);

const Budget = z.strictObject({
  per: z.enum(['window', 'zone', 'aggregate', 'rack']).describe('What the budget applies to'),
  atMost: z.int().nonnegative().describe('The maximum number of hypervisors'),
});

export const admissionSettings = {
  rings: z
    .array(Ring)
    .default([])
    .describe(
      'The rollout rings, which say which hypervisors get a new kernel first, such as [{ hypervisors: 1 }, { aggregate: canary }, all]. Without rings, any hypervisor can be first',
    ),
  ringDays: z
    .number()
    .nonnegative()
    .default(1)
    .describe('How long a ring must run a new kernel without problems before the next ring starts, in days'),
  budgets: z
    .array(Budget)
    .default([])
    .describe(
      'The maximum number of reboots per maintenance window, or per day if there is no window, such as [{ per: zone, atMost: 4 }]. Failed attempts count too',
    ),
  self: z
    .string()
    .min(1)
    .optional()
    .describe(
      'The id of the server that Nightshift runs on, whose hypervisor is rebooted last. By default, Nightshift reads the id from the firmware',
    ),
  rackPrefixes: z
    .array(z.string().min(1))
    .default(['rack-', 'CUSTOM_RACK_'])
    .describe('The prefixes of the aggregates and traits that name the rack of a hypervisor'),
};
