/** A delay is something other than the machine itself that keeps every run from patching it in time. */
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { JobStop } from '../../../../core/engine/job-activity.ts';

export type PatchDelay = { readonly job: string } & (
  | JobStop
  /** `key` is the name of the hypervisor as the operator has typed it. With `hasRoom`, the servers of others need its room. */
  | {
      readonly kind: 'claim';
      readonly key: string;
      readonly by: string;
      readonly until: EpochMs;
      readonly hasRoom?: true;
    }
  | { readonly kind: 'outage'; readonly outages: readonly string[]; readonly until: EpochMs }
  | { readonly kind: 'maintenance'; readonly hypervisor: string; readonly until: EpochMs }
  /** The schedule and the window allow no run before the deadline. */
  | { readonly kind: 'no-run'; readonly next: EpochMs | undefined }
);
