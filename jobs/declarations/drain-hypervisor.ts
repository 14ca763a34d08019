/** The description and the options of the job drain-hypervisor. */

import { isMapping } from '../../src/common/is-mapping.ts';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { CAMPAIGN_JOB } from '../../src/modules/hypervisors/names/jobs.ts';
import { MaintenanceOptions } from '../../src/modules/hypervisors/options/maintenance-options.ts';

export default declareJob({
  summary: 'Drain hypervisors for maintenance, and enable them again afterwards',
  version: 9,
  // The run of a set does no work on its hosts, so a journal's steps can be dropped. Each host's run goes on from its row.
  removedSteps: (options) => (isMapping(options) && options.maintenance && !options.task ? [/./] : []),
  followsUp: [],
  selectsArmedTargets: true,
  options: MaintenanceOptions,
  layout: {
    common: ['from', 'until', 'by', 'stopServers', 'moveStopped'],
    subjects: {
      'During the maintenance': ['commands', 'erases', 'remindMinutes'],
      Overrides: ['takeOver', 'ignoreLimits', 'outsideWindow'],
      'Set by the daemon': ['maintenance', 'task'],
    },
  },
  windowFrom: CAMPAIGN_JOB,
  windowNeededMs: ({ maintenance }) => (maintenance === undefined ? 0 : undefined),
  needsNoWindow: ({ from, by }) => (from ?? by) !== undefined,
});
