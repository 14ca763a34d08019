/** The description and the options of the job shadow-report. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { needSettings } from '../../src/modules/hypervisors/options/need-options.ts';

const Options = z.strictObject({
  since: z.iso
    .date()
    .optional()
    .describe(
      'The first night for which planned and actual reboots are compared, as a UTC date such as 2026-11-24. By default, all recorded nights are compared',
    ),
  nextKernel: needSettings.nextKernel,
  shown: z
    .int()
    .positive()
    .default(20)
    .describe('Maximum number of hypervisors that the report lists for each outcome of the comparison'),
});

export default declareJob({
  summary:
    'Compare the reboots that a campaign planned in dry runs with the reboots that operators performed',
  version: 5,
  options: Options,
});
