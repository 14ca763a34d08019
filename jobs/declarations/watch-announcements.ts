/** The description and the options of the job watch-announcements. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';

const Options = z.strictObject({
  source: z
    .string()
    .min(1)
    .optional()
    .describe(
      'Read release announcements only from the source with this name in `announcements.sources`. By default, all sources are read',
    ),
});

export default declareJob({
  title: 'Watch releases',
  summary: 'Watch for new AI Factory releases, download and verify their bundles, and plan the updates',
  version: 5,
  options: Options,
  dryRunNote: 'It downloads and verifies bundles, but copies none to the bastion and sends no mail.',
});
