/** The description and the options of the job upgrade-backend-ai. */

import { declareJob } from '../../src/core/installation/declare-job.ts';
import { BackendAiOptions } from '../../src/modules/backend-ai/upgrade-options.ts';

export default declareJob({
  title: 'Upgrade Backend.AI',
  summary: 'Upgrade a Backend.AI cluster, one release at a time',
  version: 6,
  holdsIfDisarmed: true,
  options: BackendAiOptions,
  layout: {
    common: ['release', 'shortest', 'notify', 'noticeHours'],
    subjects: {
      'The installation': ['environment', 'folder', 'appProxyAlembic', 'user', 'health'],
      Timing: [
        'minorMinutes',
        'majorMinutes',
        'answerWithinSeconds',
        'settleSeconds',
        'pollSeconds',
        'outsideWindow',
      ],
    },
  },
});
