/** The description and the options of the job read-bounces. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';

const Options = z.strictObject({
  mailbox: z
    .string()
    .default('bounces')
    .describe(
      'Name of the mailbox that receives bounces, as configured under `mailboxes`. If this is empty, only addresses that the mail relay rejected are processed',
    ),
});

export default declareJob({
  summary: 'Mark mail addresses as undeliverable after bounces and rejections',
  version: 4,
  options: Options,
  hasNoDryRun: true,
});
