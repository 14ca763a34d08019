/** The answer of `nightshift status` and of its route. */
import { z } from 'zod';
import { type RecordOf, Strings, Timestamp } from '../../common/record-type.ts';
import { ModeSchema } from '../engine/runs/records.ts';
import { SectionSchema } from '../reports/report.ts';

const OpenRuns = z.array(
  z.object({ run: z.string(), job: z.string(), acting: z.boolean(), text: z.string() }),
);

export const StatusSchema = z
  .object({
    mode: ModeSchema,
    dryRun: z.boolean().describe('Whether the configuration allows only dry runs'),
    daemons: z
      .int()
      .describe(
        'The number of running daemons, on all machines. While Redis is not trusted or refuses writes, only the daemons on this machine are counted',
      ),
    window: z
      .object({ opensAt: Timestamp, startBy: Timestamp, backBy: Timestamp, isOpen: z.boolean() })
      .optional()
      .describe('The maintenance window that is open now, or else the next one'),
    facts: z
      .array(z.object({ label: z.string(), text: z.string() }))
      .describe('Additional lines for the status overview, such as the progress of a reboot campaign'),
    running: OpenRuns.describe('Runs that are running or queued'),
    queued: OpenRuns.describe('Runs that are due, and that no daemon has taken yet'),
    waiting: OpenRuns.describe('Runs that are waiting and do not need an operator'),
    needs: z
      .array(
        z.object({
          headline: z.string(),
          lines: Strings,
          since: Timestamp.optional(),
          run: z.string().optional(),
          command: z
            .string()
            .optional()
            .describe('The command that shows the details of the problem or resolves it'),
        }),
      )
      .describe('Everything that needs the attention of an operator, the most urgent first'),
    sections: z
      .array(SectionSchema)
      .describe(
        'The same information as the command shows it. Of a section with a summary, it shows only that',
      ),
  })
  .meta({ id: 'Status' });
export type Status = RecordOf<typeof StatusSchema>;
