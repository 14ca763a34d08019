/** The steps that turn the data of releases 0.11.0 and 0.12.0 into format 4, in their order. */

import type { MigrationStep } from '../stored-data.ts';

export const FORMAT_4_STEPS: readonly MigrationStep[] = [];
