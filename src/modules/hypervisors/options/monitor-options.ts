/** Job option for probing servers while they migrate. */

import { z } from 'zod';
import { fillPlaceholders } from '../../../common/text/placeholders.ts';
import { commandWordsSchema } from './site-command.ts';

const Word = z.string().refine((word) => !fillPlaceholders(word, { address: '', id: '' }).includes('{{'), {
  error: 'has an unknown placeholder; use {{ address }} or {{ id }}',
});

export const Monitor = z
  .strictObject({
    on: z.string().min(1).describe('The host that runs the checks. It must be able to reach the servers'),
    run: commandWordsSchema(Word)
      .refine((words) => words.some((word) => word.includes('{{')), {
        error: 'must name the server with {{ address }} or {{ id }}',
      })
      .default(['ping', '-c', '1', '-W', '1', '{{ address }}'])
      .describe('A command that exits with 0 if the server responds'),
    abortAfterSeconds: z
      .number()
      .positive()
      .default(10)
      .describe('Abort the migration if the server has not responded for this many seconds'),
    lostAfterSeconds: z
      .number()
      .positive()
      .default(60)
      .describe(
        'Treat a migrated server as lost if it does not respond within this many seconds after its migration',
      ),
  })
  .describe(
    'Check that servers respond before, during and after their live migration. For example, { on: net1 } pings them from net1',
  );

export type MonitorRules = z.output<typeof Monitor>;
