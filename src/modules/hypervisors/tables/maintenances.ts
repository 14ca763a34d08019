/** The maintenances that operators have begun with `nightshift drain`, and the changes that they request. */

import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { type EpochMs, formatInstants } from '../../../common/time/instant.ts';
import { defineConvertedTable, defineTable } from '../../../core/engine/table-name.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';

/** Maintenances under way, by hypervisor. Only their runs write it. */
export const MAINTENANCES = defineConvertedTable<Maintenance>('maintenances', { instants: { until: true } });
/** The latest change that a person has requested, by hypervisor. */
export const MAINTENANCE_CHANGES = defineTable<MaintenanceChange>('maintenance-changes');

export const MaintenanceSchema = z.object({
  hypervisor: z.string(),
  run: z.string(),
  by: z.string(),
  reason: z.string(),
  state: z.enum(['draining', 'running commands', 'empty', 'checking', NEEDS_ATTENTION]),
  until: Timestamp.nullable().describe(
    'When the maintenance of the hypervisor ends. Null if it lasts until its commands finish or an operator ends it',
  ),
  problem: z.string().nullable().describe('Why the maintenance needs attention from an operator'),
  staying: z
    .array(z.string())
    .optional()
    .describe('Servers that are not running and were left on the hypervisor during its maintenance'),
});
/** A maintenance as the API shows it. */
export type MaintenanceRecord = RecordOf<typeof MaintenanceSchema>;

export type Maintenance = Omit<MaintenanceRecord, 'until'> & { readonly until: EpochMs | null };

export function toMaintenanceRecord(maintenance: Maintenance): MaintenanceRecord {
  return formatInstants(maintenance, { until: true });
}

/** The run of the maintenance copies this row into its journal, and parses `until` when it reads it from there. */
export type MaintenanceChange = {
  readonly id: string;
  readonly run: string;
  readonly by: string;
  /** The new end; null ends it now. */
  readonly until: string | null;
  /** Devices, units and clock may differ from before the maintenance. */
  readonly acceptChanges: boolean;
};
