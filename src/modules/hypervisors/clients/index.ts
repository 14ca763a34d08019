/** What the hypervisors module adds to the `ctx` of runs. */

import type { Clients } from '../../../core/context.ts';
import type { ClientContext, RunIdentity } from '../../../core/installation/module-clients.ts';
import type { Bmc } from '../machine/bmc/bmc.ts';
import { bmcsOf } from '../machine/bmc/clients/open-bmc.ts';
import type { RoleSettings } from '../machine/roles/host-roles.ts';
import type { RequiredFixes } from '../options/required-fixes.ts';
import { readOwnBootId } from './own-boot.ts';

declare module '../../../core/context.ts' {
  interface Clients {
    /** The BMC of a hypervisor, if it has one. Absent if `bmc` is not configured. */
    readonly bmc?: (hypervisor: string) => Bmc | undefined;
    /** The section `fixes` of the configuration, if there is one. */
    readonly fixes?: RequiredFixes;
    /** The key `patchWithin` of the configuration, if it is set. */
    readonly patchWithin?: string;
    /** The setting `engine.concurrency`, which limits parallel drains. */
    readonly concurrency?: number;
    /** The section `hostRoles` of the configuration, if there is one. */
    readonly hostRoles?: RoleSettings;
    /** The boot ID of the machine that this process runs on, by which a hypervisor is found to be that machine. */
    readonly ownBootId?: string | undefined;
    /** The address of the web console, for links in reports. Absent without `http.publicUrl`. */
    readonly consoleUrl?: string;
  }
}

type HypervisorClients = Pick<
  Clients,
  'bmc' | 'fixes' | 'patchWithin' | 'concurrency' | 'hostRoles' | 'ownBootId' | 'consoleUrl'
>;

export default function openClients({ config, secrets }: ClientContext) {
  const { publicUrl } = config.http;
  const ownBootId = readOwnBootId();
  return ({ acting }: RunIdentity): HypervisorClients => ({
    ...bmcsOf(config, secrets, acting),
    ...(config.fixes && { fixes: config.fixes }),
    patchWithin: config.patchWithin,
    ownBootId,
    concurrency: config.engine.concurrency,
    ...(config.hostRoles && { hostRoles: config.hostRoles }),
    ...(publicUrl && { consoleUrl: publicUrl }),
  });
}
