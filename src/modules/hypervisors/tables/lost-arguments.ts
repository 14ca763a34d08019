/** The kernel arguments that machines have lost in a reboot. Operators see them until they are back or accepted. */
import type { EpochMs } from '../../../common/time/instant.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** By hypervisor or controller. A later reboot cannot show the loss again, because it begins without the argument. */
export const LOST_ARGUMENTS = defineTable<{
  readonly lost: readonly string[];
  readonly since: EpochMs;
}>('lost-kernel-arguments');
