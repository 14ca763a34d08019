/** The description and the options of the job update-ai-factory. */

import { declareJob } from '../../src/core/installation/declare-job.ts';
import { UpdateOptions } from '../../src/modules/ai-factory/update/update-options.ts';

export default declareJob({
  title: 'Update AI Factory',
  summary: 'Update AI Factory to a new release, one component at a time',
  version: 5,
  holdsIfDisarmed: true,
  options: UpdateOptions,
  layout: {
    common: ['backup', 'provision'],
    subjects: {
      'The installation': ['envFile', 'again'],
      Timing: ['noticeHours', 'settleMinutes', 'pollSeconds', 'outsideWindow'],
    },
  },
});
