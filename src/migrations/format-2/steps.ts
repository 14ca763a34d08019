/** The steps that turn the data of releases 0.1.0 to 0.10.0 into format 2, in their order. */

import type { MigrationStep } from '../stored-data.ts';
import { HYPERVISOR_STEPS } from './hypervisors/steps.ts';
import { OWNER_STEPS } from './owners/steps.ts';
import { RUN_STEPS } from './runs/steps.ts';

export const FORMAT_2_STEPS: readonly MigrationStep[] = [...HYPERVISOR_STEPS, ...OWNER_STEPS, ...RUN_STEPS];
