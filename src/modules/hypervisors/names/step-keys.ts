/** The keys of the steps that are looked up from outside their own file. Journals contain them, so never change one. */

/** The step that reboots a hypervisor or a controller. */
export function rebootKey(machine: string): string {
  return `reboot ${machine}`;
}

/** The step that waits for a rebooted machine and runs its checks. */
export function checksKey(machine: string): string {
  return `prove ${machine}`;
}

/** The step that checks that a hypervisor has stayed up, before it returns to service without a reboot. */
export function sameBootKey(hypervisor: string): string {
  return `boot of ${hypervisor} before it is given back`;
}

/** The step that enables a hypervisor in Nova. */
export function enableKey(hypervisor: string): string {
  return `uncordon ${hypervisor}`;
}

/** The step that starts a server which a drain has stopped. */
export function startKey({ id, hypervisor }: { readonly id: string; readonly hypervisor: string }): string {
  return `start ${id} on ${hypervisor}`;
}

/** The step that records the result for a hypervisor. A resume at any of its steps repeats this one too. */
export function outcomeKey(hypervisor: string): string {
  return `remember ${hypervisor}`;
}

/** The step that records the devices and services of an empty machine. */
export function stateKey(machine: string): string {
  return `state of ${machine}`;
}

/** The step that records the faulty units of a hypervisor that is updated beside its guests. */
export function unitsKey(hypervisor: string): string {
  return `units of ${hypervisor} before its update`;
}

/** Once this step has ended, `go-back` has pinned what it can. */
export const WAY_BACK_STEP = 'plan the way back';

/** The step that runs the command of the option `reinstall`. */
export function reinstallKey(hypervisor: string): string {
  return `reinstall ${hypervisor}`;
}

/** The step that waits for the system which that command has installed. */
export function newSystemKey(hypervisor: string): string {
  return `new system of ${hypervisor}`;
}

/** Begins the keys of the steps that look at a hypervisor whose reinstallation has failed, one for each resume. */
export function afterReinstallKey(hypervisor: string): string {
  return `state of ${hypervisor} after its command`;
}
