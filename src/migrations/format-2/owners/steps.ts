/** The steps for what is stored about owners: their findings, notices and mails. */

import type { MigrationStep } from '../../stored-data.ts';

export const OWNER_STEPS: readonly MigrationStep[] = [];
