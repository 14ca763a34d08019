/**
 * The steps of all formats, in their order. Format 3 has none, because it only keeps release 0.11.0 out, which would take
 * a retirement for an outage and shut its servers down.
 */

import type { DataStep } from '../core/engine/redis/migration.ts';
import { FORMAT_2_STEPS } from './format-2/steps.ts';
import { FORMAT_4_STEPS } from './format-4/steps.ts';
import type { StoredData } from './stored-data.ts';

export const MIGRATION_STEPS: readonly DataStep<StoredData>[] = [
  ...FORMAT_2_STEPS.map((step) => ({ ...step, toFormat: 2 })),
  ...FORMAT_4_STEPS.map((step) => ({ ...step, toFormat: 4 })),
];
