/** What every step of one hypervisor's reboot receives: the run, its options and the name of the hypervisor. */

import type { AssignedSettings } from '../../drain/steps/parallel-settings.ts';
import type { AskedBy, HypervisorWork } from '../../names/hypervisor-work.ts';
import type { OwnServers } from '../../options/own-servers.ts';
import type { RebootSettings } from '../../options/reboot-options.ts';
import { reinstallationReason } from '../../tables/disable-reason.ts';

interface RebootRunSettings extends RebootSettings, OwnServers, AskedBy {
  /** If servers cannot be moved, the run disables the hypervisor and begins a wait for them. */
  readonly wait: boolean;
  /** The run stays open during that wait, and then reboots the hypervisor itself. */
  readonly waitsInRun?: boolean;
  /** A campaign has just checked the settings and the health of the cloud, and waits for this run to report on it. */
  readonly isCheckedByCampaign?: boolean;
  /** Set if the campaign's plan reinstalls the hypervisor. */
  readonly grant?: string | undefined;
  /** The ids of the servers whose live migration keeps failing. */
  readonly serversThatKeepFailing?: readonly string[];
  /** The migrations that the campaign has planned, if it drains other hypervisors at the same time. */
  readonly assigned?: AssignedSettings['assigned'];
}

export type RebootWork = HypervisorWork<RebootRunSettings>;

/** The options as the job `reboot-hypervisor` names them. */
export type RequestedReboot = HypervisorWork<
  Omit<RebootRunSettings, 'isCheckedByCampaign' | 'serversThatKeepFailing' | 'askedBy'> & {
    readonly gated?: boolean;
    readonly stubborn?: readonly string[];
  }
> &
  AskedBy;

export function toRebootWork({ ctx, name, askedBy }: RequestedReboot): RebootWork {
  const { gated: isCheckedByCampaign, stubborn: serversThatKeepFailing, ...options } = ctx.options;
  const reason = options.grant === undefined ? {} : { disableReason: reinstallationReason(ctx.runId) };
  return {
    name,
    ctx: { ...ctx, ...reason, options: { ...options, askedBy, isCheckedByCampaign, serversThatKeepFailing } },
  };
}
