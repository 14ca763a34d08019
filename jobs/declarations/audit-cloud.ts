/** The description and the options of the job audit-cloud. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { needSettings } from '../../src/modules/hypervisors/options/need-options.ts';
import { SHARED_LAYOUT } from '../../src/modules/hypervisors/options/option-layout.ts';

const { nextKernel, kernels, bootFiles, bootFreeMb } = needSettings;

const Options = z.strictObject({
  askHosts: z
    .boolean()
    .default(true)
    .describe('Connect to every hypervisor over SSH to check which kernel it will boot next'),
  nextKernel,
  kernels,
  bootFiles,
  bootFreeMb,
  mail: z
    .boolean()
    .default(false)
    .describe(
      'Email operators about the problems that the audit has newly found, and about those that have been resolved',
    ),
  shown: z
    .int()
    .positive()
    .default(20)
    .describe('Maximum number of findings that the report lists for each kind of problem'),
});

export default declareJob({
  title: 'Audit the cloud',
  summary:
    'List problems in the cloud, such as orphaned allocations, stuck servers and hypervisors that cannot be drained',
  version: 5,
  options: Options,
  layout: { ...SHARED_LAYOUT, common: ['askHosts', 'mail', 'shown'] },
});
