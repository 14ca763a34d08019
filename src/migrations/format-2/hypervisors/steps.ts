/** The steps for what is stored about hypervisors, their updates and their stops. */

import type { MigrationStep } from '../../stored-data.ts';

export const HYPERVISOR_STEPS: readonly MigrationStep[] = [];
