/** Job options for notifying owners and asking for their consent. */

import { z } from 'zod';
import { HOLDS, LAYERS } from '../../../common/option-layers.ts';
import type { Settings } from '../../../common/record-type.ts';

const Rules = z
  .strictObject({
    ask: z
      .boolean()
      .default(false)
      .describe('Ask the owners of servers that cannot be migrated to agree to a restart'),
    noticeHours: z
      .number()
      .nonnegative()
      .register(LAYERS, HOLDS)
      .default(48)
      .describe(
        'How many hours must pass between notifying an owner and shutting down or cold-migrating the server',
      ),
    deadlineDays: z
      .number()
      .positive()
      .default(14)
      .describe('How many days to wait for owners to agree to a restart, instead of waitDays'),
    otherwise: z
      .enum(['give-back', 'wait', 'restart'])
      .default('give-back')
      .describe(
        'What to do if a server cannot be migrated, and its owner is not asked or does not agree to a restart. `give-back` keeps the hypervisor in service without a reboot. `wait` disables it for up to `waitDays` days, until the server is deleted or shut down. `restart` announces a date and restarts the server in place if its hypervisor has a deadline, and acts like `give-back` if it has none',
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
        "How many minutes to wait before asking a server owner to agree to a restart. Requests for the owner's servers on several hypervisors are combined into one mail during this time",
      ),
    announceMoves: z
      .boolean()
      .register(LAYERS, HOLDS)
      .default(false)
      .describe('Notify the contacts of a project on the night when its servers are live-migrated'),
  })
  .refine(({ reminderDays = 0, deadlineDays }) => reminderDays < deadlineDays, {
    path: ['reminderDays'],
    message: 'must be less than deadlineDays, or the reminder would come before the question',
  });

export const ownerSettings = {
  owners: z
    .union([Rules, z.literal(false)], { error: 'must be a mapping, such as { ask: true }, or false' })
    .prefault({})
    .describe(
      'Settings for notifying server owners and asking them to agree to restarts. With `false`, owners get no mail and there is no notice period',
    ),
};

export type OwnerSettings = Settings<typeof ownerSettings>;
/** The option unless it is turned off. */
export type OwnerRules = Exclude<OwnerSettings['owners'], false>;

/** Undefined with `owners: false`. The options keep that value, because they are stored and parsed again. */
export function ownerRulesOf<Rules extends object>(options: {
  readonly owners?: Rules | false | undefined;
}): Rules | undefined {
  return options.owners || undefined;
}
