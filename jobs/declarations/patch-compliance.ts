/** The description and the options of the job patch-compliance. */

import { declareJob } from '../../src/core/installation/declare-job.ts';
import { PatchOptions } from '../../src/modules/patching/steps/patch-options.ts';

export default declareJob({
  title: 'Remind owners',
  summary: 'Tell the owners of unpatched servers what to fix and by when',
  version: 7,
  selectsArmedTargets: true,
  options: PatchOptions,
  dryRunNote: 'It stores the findings, so their deadlines start to count, but it sends no mail.',
  layout: {
    common: ['project', 'to', 'policy.preset', 'policy.rules'],
    subjects: {
      'Who gets notices': ['only', 'maxOwnersPerDay'],
      'When to stop sending': ['stopAt', 'doubtAt'],
      'The policy and its records': ['policy', 'keepDays'],
    },
  },
});
