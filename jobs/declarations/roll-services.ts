/** The description and the options of the job roll-services. */

import { declareJob } from '../../src/core/installation/declare-job.ts';
import { SHARED_LAYOUT } from '../../src/modules/hypervisors/options/option-layout.ts';
import { RollOptions } from '../../src/modules/rolling-updates/roll-options.ts';

export default declareJob({
  summary:
    'Update, restart or reboot the machines of clustered services one at a time, without losing quorum',
  version: 10,
  options: RollOptions,
  layout: {
    ...SHARED_LAYOUT,
    common: ['install', 'restartsOnly'],
    subjects: { ...SHARED_LAYOUT.subjects, Waiting: ['startWithinSeconds', 'settleMinutes', 'pollSeconds'] },
  },
  windowNeededMs: ({ backWithinMinutes }) => backWithinMinutes * 60_000,
});
