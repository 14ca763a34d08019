/** What every step of one hypervisor's reboot receives: the run, its options and the name of the hypervisor. */

import type { AssignedSettings } from '../../drain/steps/migration-target.ts';
import type { HypervisorWork } from '../../names/hypervisor-work.ts';
import type { OwnServers } from '../../options/own-servers.ts';
import type { RebootSettings } from '../../options/reboot-options.ts';

interface RebootRunSettings extends RebootSettings, OwnServers {
  /** The run waits for servers that cannot be moved, with the hypervisor out of service. */
  readonly wait: boolean;
  /** The campaign has just run the health check. */
  readonly gated?: boolean;
  /** The migrations that the campaign has planned, if it drains other hypervisors at the same time. */
  readonly assigned?: AssignedSettings['assigned'];
}

export type RebootWork = HypervisorWork<RebootRunSettings>;
