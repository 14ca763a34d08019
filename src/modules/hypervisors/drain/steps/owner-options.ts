/** Job options for notifying owners and asking for their consent. */
import { z } from 'zod';

export const ownerSettings = {
  owners: z
    .strictObject({
      ask: z
        .boolean()
        .default(false)
        .describe('Ask the owners of servers that cannot be migrated to agree to a restart'),
      noticeHours: z
        .number()
        .nonnegative()
        .default(48)
        .describe(
          'How long after its owner was notified a server may be shut down or cold-migrated, in hours',
        ),
      deadlineDays: z
        .number()
        .positive()
        .default(14)
        .describe('How long to wait for the answers of owners, in days. It replaces waitDays'),
      otherwise: z
        .enum(['give-back', 'wait'])
        .default('give-back')
        .describe(
          'What to do if an owner does not agree. give-back returns the hypervisor to service without a reboot, and wait waits up to waitDays for the server to be deleted or shut down',
        ),
      reminderDays: z
        .number()
        .nonnegative()
        .optional()
        .describe(
          'How many days before the deadline owners who have not answered get one reminder. The default is a third of deadlineDays, and 0 turns reminders off',
        ),
      gatherMinutes: z
        .number()
        .nonnegative()
        .default(10)
        .describe(
          'How long to collect questions about other hypervisors so that each owner gets a single mail, in minutes',
        ),
      announceMoves: z
        .boolean()
        .default(false)
        .describe('Notify the contacts of projects on the night of their live migrations'),
    })
    .refine(({ reminderDays = 0, deadlineDays }) => reminderDays < deadlineDays, {
      path: ['reminderDays'],
      message: 'must be less than deadlineDays, or the reminder would come before the question',
    })
    .optional()
    .describe(
      'How to notify and ask the owners of servers. Without this option, owners get no mail and there is no notice period',
    ),
};

export type OwnerSettings = z.output<z.ZodObject<typeof ownerSettings>>;
/** The option when it is set. */
export type OwnerRules = NonNullable<OwnerSettings['owners']>;
