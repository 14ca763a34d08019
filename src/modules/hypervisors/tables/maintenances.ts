/** Maintenance on demand: its stored state, the changes that people request, and what is due when. */
import { z } from 'zod';
import { type RecordOf, Timestamp } from '../../../common/record-type.ts';
import { defineTable } from '../../../core/engine/table-name.ts';
import { NEEDS_ATTENTION } from '../names/needs-attention.ts';

/** Maintenances under way, by hypervisor. Only their runs write it. */
export const MAINTENANCES = defineTable<Maintenance>('maintenances');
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
export type Maintenance = RecordOf<typeof MaintenanceSchema>;

export type MaintenanceChange = {
  readonly id: string;
  readonly run: string;
  readonly by: string;
  /** The new end; null ends it now. */
  readonly until: string | null;
  /** Devices, units and clock may differ from before the maintenance. */
  readonly acceptChanges: boolean;
};
