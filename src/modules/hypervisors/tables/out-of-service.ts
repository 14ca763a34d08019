/** The hypervisors that Nightshift has disabled, so that whoever enables one can tell whether its boot has been checked. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** By hypervisor. A row is replaced when Nightshift next disables its host, and deleted when Nightshift enables it. */
export const OUT_OF_SERVICE = defineTable<OutOfService>('out-of-service');

export type OutOfService = {
  /** When it was last in service, or passed its checks. */
  readonly soundAt: EpochMs;
  /** The kernel that it was running then, if that is known. */
  readonly kernel?: string | undefined;
  /** Set once the work on it is over, and it waits only for the end of a claim, or for its checks. */
  readonly handedOver?: HandOver | undefined;
};

type HandOver = {
  readonly run: string;
  readonly at: EpochMs;
  readonly reason: string;
  /** The state in which it has last failed its checks. */
  readonly failedIn?: string | undefined;
};
