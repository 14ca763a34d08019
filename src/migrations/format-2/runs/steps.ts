/** The steps for runs: their records and journals, and the retirement of those that are too old to replay. */

import type { MigrationStep } from '../../stored-data.ts';
import { convertDeadlines, convertFixWatches } from './deadlines.ts';
import { convertFailures } from './failures.ts';
import { convertJournals } from './journals.ts';
import { convertMaintenances } from './maintenances.ts';
import { convertRecords } from './records.ts';
import { leaveReservationsToDaemon } from './reservations.ts';
import { retireRuns } from './retire.ts';
import { linkRetries } from './retries.ts';
import { convertWaits } from './waits.ts';
import { convertYamlRuns } from './yaml-runs.ts';

export const RUN_STEPS: readonly MigrationStep[] = [
  { label: 'Convert the records of runs', run: convertRecords },
  { label: 'Convert the lists of failed runs', run: convertFailures },
  { label: 'Link runs with their retries', run: linkRetries },
  { label: 'Convert the steps of runs', run: convertJournals },
  { label: 'Convert the unfinished runs of YAML jobs', run: convertYamlRuns },
  { label: 'Leave the ends of reservations to the daemon', run: leaveReservationsToDaemon },
  { label: 'Store the deadlines that runs were watching', run: convertDeadlines },
  { label: 'Store the fixes that runs were watching', run: convertFixWatches },
  { label: 'Turn the runs that wait for servers into rows', run: convertWaits },
  { label: 'Turn the runs of maintenances into rows', run: convertMaintenances },
  { label: 'Retire the runs that are too old to continue', run: retireRuns },
];
