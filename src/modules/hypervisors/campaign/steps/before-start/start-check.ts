/** The interface of a check that a campaign makes before it starts the run of a hypervisor. */

import type { CampaignContext } from '../../../options/campaign-options.ts';
import type { CampaignNight } from '../campaign-night.ts';

/** A hypervisor that is about to be started. */
export interface StartCandidate {
  readonly name: string;
  /** Why it needs a reboot. */
  readonly why: string;
  /** The estimate for its drain. Absent if it is only disabled now, to wait for its servers or for their restart. */
  readonly drainSeconds?: number;
  readonly reinstallSeconds?: number | undefined;
  /** The hypervisor that has to boot the update first. */
  readonly awaitsBootOf?: string | undefined;
  /** Identifies this try in the keys of steps, such as `hv07, round 3`. Default: its name. */
  readonly label?: string;
}

export function isDrainedNow({ drainSeconds }: StartCandidate): boolean {
  return drainSeconds !== undefined;
}

/** A refusal that may concern other hypervisors too. */
export type StartRefusal =
  /** The campaign ends. `isUnhealthy`: because the cloud is not healthy. */
  | { readonly kind: 'stopped'; readonly why: string; readonly isUnhealthy?: true }
  /** There is not enough time left for this hypervisor. A quicker one may still fit. */
  | { readonly kind: 'too-late-in-window'; readonly why: string };

/** `waited`: time has passed, so the results of earlier checks may be out of date. */
export type CheckResult =
  | { readonly kind: 'passed'; readonly waited?: boolean }
  /** This hypervisor is left out, and the campaign continues. */
  | { readonly kind: 'skipped'; readonly why: string; readonly waited?: boolean }
  | StartRefusal;

interface CheckInput {
  readonly candidate: StartCandidate;
  readonly night: CampaignNight;
  /** The key for the first step of the check. */
  readonly key: string;
}

export interface StartCheck {
  /** The key of its first step. Never change it, because waiting runs find their journal by it. */
  key(label: string, candidate: StartCandidate): string;
  /** Default: it applies to every candidate. */
  applies?(ctx: CampaignContext, input: Omit<CheckInput, 'key'>): boolean;
  /** It is made once more at the end if any check has waited. */
  readonly repeatAfterWait?: true;
  run(ctx: CampaignContext, input: CheckInput): Promise<CheckResult>;
}
