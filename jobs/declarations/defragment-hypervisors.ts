/** The description and the options of the job defragment-hypervisors. */
import { z } from 'zod';
import { declareJob } from '../../src/core/installation/declare-job.ts';
import { defragmentSettings } from '../../src/modules/defragment/steps/defragment-options.ts';
import { SHARED_LAYOUT } from '../../src/modules/hypervisors/options/option-layout.ts';

export default declareJob({
  summary:
    'Consolidate servers on fewer hypervisors, so that the next reboot campaign can start with empty hypervisors',
  version: 8,
  selectsArmedTargets: true,
  options: z.strictObject(defragmentSettings),
  layout: {
    ...SHARED_LAYOUT,
    labels: { ...SHARED_LAYOUT.labels, parallel: 'Migrations at once' },
    common: ['wanted', 'maxMoves', 'parallel', 'keepEmpty', 'approval'],
    subjects: {
      'Limits on migrations': [
        'maxFailed',
        'outPerHypervisor',
        'inPerHypervisor',
        'coolDownHours',
        'maxGibPerHypervisor',
      ],
      'The planner': ['pools', 'makeWay', 'reserveHours', 'planSeconds', 'seed', 'iterations'],
      ...SHARED_LAYOUT.subjects,
    },
  },
  windowNeededMs: () => 0,
});
