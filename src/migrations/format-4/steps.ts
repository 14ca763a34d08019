/** The steps that turn the data of releases 0.11.0 and 0.12.0 into format 4, in their order. */

import type { MigrationStep } from '../stored-data.ts';
import { RECORD_ERASURES } from './erasures.ts';
import { correctFailedSteps } from './failed-steps.ts';
import { copyHostHistories } from './history/host-events.ts';
import { copyServerHistories } from './history/server-events.ts';
import { applyMovesToLists } from './history/server-lists.ts';
import { buildHostRows } from './host-rows.ts';

export const FORMAT_4_STEPS: readonly MigrationStep[] = [
  RECORD_ERASURES,
  { label: 'List the hosts of each job', run: buildHostRows },
  { label: 'Correct where failed runs are resumed', run: correctFailedSteps },
  { label: 'Store the history of each hypervisor', run: copyHostHistories },
  { label: 'Add the latest moves to the lists of servers', run: applyMovesToLists },
  { label: 'Store the history of each server', run: copyServerHistories },
];
