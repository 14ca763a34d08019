/** The jobs of a night of reboots: the campaign, the job that it calls for each hypervisor, and the one that follows waits. */
import checkWaits from '../../jobs/check-waits.ts';
import rebootHypervisor from '../../jobs/reboot-hypervisor.ts';
import rebootHypervisors from '../../jobs/reboot-hypervisors.ts';

export const REBOOT_JOBS = {
  'reboot-hypervisors': rebootHypervisors,
  'reboot-hypervisor': rebootHypervisor,
  'check-waits': checkWaits,
} as const;
