/** Decides whether an update may be installed while the last servers of a hypervisor are still running. */
import type { HostPackages } from '../package-managers/host-packages.ts';
import type { Transaction } from '../package-managers/package-manager.ts';
import { isDriver, roleOn } from '../package-managers/package-roles.ts';
import type { UpdatePlan } from '../reboot-need/plan-updates.ts';
import { isDeployedService } from './deployed-services.ts';

interface InstallRules {
  readonly install?: 'needed' | 'all';
  readonly update?: string;
  readonly before?: readonly unknown[];
}

/** Nobody knows what a site's own commands would do to running servers. Of `install: all`, the needed part may come first. */
export function mayInstallFirst({ install, update, before = [] }: InstallRules): boolean {
  return install !== undefined && update === undefined && before.length === 0;
}

/** Whether the needed packages can be installed alone, and without a service on which servers depend. */
export function leavesServicesAlone(transaction: Transaction): boolean {
  return transaction.kind === 'resolved' && !transaction.packages.some(isDeployedService);
}

/**
 * The kernel, its drivers, QEMU, libvirt and the microcode do not disturb a running server. Any other package may, and so
 * may the command of a mitigation.
 */
export function needsEmptyHost(
  host: HostPackages,
  { selected, remedies }: Pick<UpdatePlan, 'selected' | 'remedies'>,
  { devices }: { readonly devices?: string },
): boolean {
  // The site's command lists the devices once the host is empty. A tool such as nvidia-smi is updated with its driver,
  // and then fails until the reboot.
  const breaksDeviceList = (name: string) => devices !== undefined && isDriver(name);
  return (
    Object.values(remedies).includes('mitigate') ||
    selected.some(({ name }) => roleOn(host, name) === undefined || breaksDeviceList(name))
  );
}
