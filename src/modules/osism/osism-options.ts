/** The options of every job that runs commands on the OSISM manager. */
import { z } from 'zod';

export const osismSettings = {
  commandMinutes: z
    .number()
    .positive()
    .default(60)
    .describe(
      'How many minutes an OSISM command is expected to take. A command starts only if it can finish within the maintenance window',
    ),
  commandWithinHours: z
    .number()
    .positive()
    .default(12)
    .describe('How many hours an OSISM command may take before an operator is asked to check its result'),
  pollSeconds: z
    .number()
    .positive()
    .default(30)
    .describe('How many seconds to wait between checks of the OSISM manager'),
  outsideWindow: z.boolean().default(false).describe('Make changes even if the maintenance window is closed'),
};
export type OsismSettings = z.output<z.ZodObject<typeof osismSettings>>;
