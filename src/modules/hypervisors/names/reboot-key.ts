/** The key of the step that reboots a hypervisor or a controller. Journals contain it, so never change it. */

export function rebootKey(machine: string): string {
  return `reboot ${machine}`;
}
