/** The steps for what is stored about hypervisors, their updates and their stops. */

import type { MigrationStep } from '../../stored-data.ts';
import { migrateEvidence } from './evidence.ts';
import { migrateHandbackFiles } from './handback-files.ts';
import { migrateMailedObstacles } from './mailed-obstacles.ts';
import { migrateOutlook } from './outlook.ts';
import { migrateReboots } from './reboots.ts';
import { openRecords } from './records.ts';
import { migrateSigns } from './signs.ts';
import { migrateStandIns } from './stand-ins.ts';
import { storeOldStops } from './stops.ts';

export const HYPERVISOR_STEPS: readonly MigrationStep[] = [
  { label: 'Store the stops that follow from failed reboots', run: storeOldStops },
  { label: 'Convert the records of reboots', run: migrateReboots },
  { label: 'Convert the reasons for reboots and restarts', run: migrateSigns },
  { label: 'Name the pending changes that have no version', run: migrateStandIns },
  { label: 'Convert the evidence of updates and fixes', run: migrateEvidence },
  { label: 'Store the due dates of open updates and fixes', run: openRecords },
  { label: 'Convert the plan, the forecast and the deadlines', run: migrateOutlook },
  { label: 'Record which obstacles operators have been told about', run: migrateMailedObstacles },
  { label: 'Complete the hand-back files', isPerStateDirectory: true, run: migrateHandbackFiles },
];
