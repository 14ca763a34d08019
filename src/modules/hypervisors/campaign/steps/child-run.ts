/** Describes the run that a campaign starts for one hypervisor. */

import { REBOOT_JOB } from '../../names/jobs.ts';
import type { CampaignContext } from '../../options/campaign-options.ts';
import { rebootSettings } from '../../options/reboot-options.ts';
import { grantOf } from '../../options/reinstall-option.ts';
import type { AssignedDrain } from '../../planner/parallel/parallel-state.ts';
import {
  type CampaignProgress,
  listPendingReboots,
  listStillLackingFixes,
  nextRunKey,
} from '../campaign-progress.ts';

interface RunKind {
  /** The run leaves the hypervisor disabled until its servers that cannot be migrated are gone or may be restarted. */
  readonly wait?: boolean;
  /** The moves of a drain that runs beside others. */
  readonly drain?: AssignedDrain | undefined;
}

/** The arguments of `ctx.call` or `ctx.fork` for a hypervisor's own run. */
export function describeChildRun(
  campaign: CampaignContext,
  progress: CampaignProgress,
  hypervisor: string,
  kind: RunKind = {},
): readonly [key: string, job: string, options: ReturnType<typeof chooseOptions>, label: string] {
  const key = nextRunKey(progress, hypervisor);
  const options = chooseOptions(campaign, progress, hypervisor, kind);
  const label = `Start the child run for ${hypervisor}`;
  return [key, REBOOT_JOB, options, label];
}

function chooseOptions(
  { options }: CampaignContext,
  progress: CampaignProgress,
  hypervisor: string,
  { wait = false, drain }: RunKind,
) {
  const sharedSettings = Object.fromEntries(Object.entries(options).filter(([key]) => key in rebootSettings));
  // The campaign checks neither the cloud's health nor the servers for a run that begins a wait.
  const isCheckedByCampaign = !wait;
  const pending = wait ? [] : listPendingReboots(progress).filter((name) => name !== hypervisor);
  const { self: ownServers } = options;
  const { stubborn: serversThatKeepFailing } = progress.plan;
  const need = progress.plan.needs?.[hypervisor];
  const chosenVersions = need?.need === 'yes' && !wait ? need.chosenVersions : undefined;
  const isErased =
    !wait && progress.plan.order.some((one) => one.name === hypervisor && one.reinstallSeconds);
  const grant = isErased && options.reinstall && grantOf(options.reinstall);
  // The keys are the released options of the job, some of which have other names than this code uses.
  return {
    hypervisor,
    wait,
    gated: isCheckedByCampaign,
    ...sharedSettings,
    avoid: [...new Set([...options.avoid, ...pending, ...listStillLackingFixes(progress)])],
    // A replay compares these options with the journal, so unused ones must be absent and not undefined.
    ...(ownServers && { self: ownServers }),
    ...(drain && { assigned: toAssignment(drain) }),
    ...(serversThatKeepFailing && { stubborn: serversThatKeepFailing }),
    ...(chosenVersions && { chosenVersions }),
    ...(grant && { grant }),
  };
}

function toAssignment({ moves, stops, atOnce, links: networkLinks }: AssignedDrain) {
  return { moves, stops, atOnce, links: networkLinks };
}
