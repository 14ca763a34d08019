/** The stale records in Nova and Placement that do not prevent a reboot. */
import { defineTable } from '../../../core/engine/table-name.ts';
import type { KnownRows } from '../../openstack/fleet/stale-records.ts';

/** The keys of the stale records that the latest check found, by hypervisor. */
export const STALE_RECORDS = defineTable<KnownRows>('books');
