/** The steps for runs: their records and journals, and the retirement of those that are too old to replay. */

import type { MigrationStep } from '../../stored-data.ts';

export const RUN_STEPS: readonly MigrationStep[] = [];
