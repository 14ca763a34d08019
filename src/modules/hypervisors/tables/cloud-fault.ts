/** A fault of Nova or of its message bus, during which Nova cannot show that a hypervisor has died. */

import type { EpochMs } from '../../../common/time/instant.ts';
import { defineTable } from '../../../core/engine/table-name.ts';

/** It has one row while the fault lasts. */
export const CLOUD_FAULT = defineTable<CloudFault>('cloud-fault');
export const PRESENT_FAULT = 'present';

export type CloudSymptom =
  | { readonly kind: 'nova'; readonly why: string }
  /** These hypervisors are down in Nova, and those that were asked answer over SSH. */
  | { readonly kind: 'bus'; readonly hypervisors: readonly string[] };

export type CloudFault = CloudSymptom & {
  readonly since: EpochMs;
  /** Operators have had the alarm. */
  readonly isTold: boolean;
};
