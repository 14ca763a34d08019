/** The batches in which each machine waits for its reboot. See `names/stand-ins.ts`. */

import { defineConvertedTable } from '../../../core/engine/table-name.ts';

/** By hypervisor or controller. The last answer cannot keep them, because it is replaced when the host is unreachable. */
export const BATCHES = defineConvertedTable<Batches>('batches', { isReadOften: true });

type Batches = {
  /** A machine stays in its batches until this boot ends, or their reason does. */
  readonly bootId: string;
  /** Such as `firmware of 2027-01-12`. */
  readonly batches: readonly string[];
};
