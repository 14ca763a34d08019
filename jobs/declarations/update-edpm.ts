/** The description and the options of the job update-edpm. */

import { declareJob } from '../../src/core/installation/declare-job.ts';
import { EdpmOptions } from '../../src/modules/edpm/steps/edpm-options.ts';

export default declareJob({
  title: 'Update EDPM',
  summary: 'Update OpenStack and its data plane (EDPM) nodes, one phase at a time',
  version: 8,
  holdsIfDisarmed: true,
  options: EdpmOptions,
  layout: {
    common: ['phase', 'version', 'nodeSets', 'thenReboot', 'thenRollServices'],
    subjects: {
      'Services and packages': ['serviceType', 'extraServices', 'ovnNodeSets', 'excludePackages'],
      'Mails to customers': ['customers', 'noticeHours'],
      Timing: ['stageMinutes', 'stageWithinHours', 'blockedAfterMinutes', 'pollSeconds', 'outsideWindow'],
    },
  },
});
