/** Describes the run that a campaign starts for one hypervisor. */

import { REBOOT_JOB } from '../../names/jobs.ts';
import type { Campaign } from '../../options/campaign-options.ts';
import { rebootSettings } from '../../options/reboot-options.ts';
import {
  type CampaignProgress,
  listPendingReboots,
  listStillLackingFixes,
  nextRunKey,
} from '../campaign-progress.ts';
import type { AssignedDrain } from '../parallel/parallel-state.ts';

/** Arguments for starting a hypervisor's own run: its key, job, options and label. */
export function describeChildRun(
  { options }: Campaign,
  night: CampaignProgress,
  hypervisor: string,
  { wait = false, drain }: { wait?: boolean; drain?: AssignedDrain | undefined } = {},
) {
  const settings = Object.fromEntries(Object.entries(options).filter(([key]) => key in rebootSettings));
  // A wait ends days later, so its run finds out for itself which hypervisors still need a reboot.
  const pending = wait ? [] : listPendingReboots(night).filter((name) => name !== hypervisor);
  const avoid = [...new Set([...options.avoid, ...pending, ...listStillLackingFixes(night)])];
  const assigned = drain && {
    moves: drain.moves,
    stops: drain.stops,
    atOnce: drain.atOnce,
    links: drain.links,
  };
  const { stubborn } = night.plan;
  // `gated` tells the child run that the campaign has just checked the health of the cloud.
  const commonOptions = { hypervisor, wait, gated: !wait, ...settings, avoid };
  return [
    nextRunKey(night, hypervisor),
    REBOOT_JOB,
    {
      ...commonOptions,
      // A replay compares these options with the journal, so unused ones must be absent and not undefined.
      ...(options.self && { self: options.self }),
      ...(assigned && { assigned }),
      ...(stubborn && { stubborn }),
    },
    `Start the child run for ${hypervisor}`,
  ] as const;
}
