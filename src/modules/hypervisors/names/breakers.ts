/** The names of this module's breakers. They are stored, so never rename them. */

/** The breaker that stops every reboot campaign. */
export const ALL_REBOOTS = 'reboot-hypervisors';

const TARGET_PREFIX = 'migrations to ';

/** The breaker that keeps further servers off one hypervisor. */
export function targetBreaker(hypervisor: string): string {
  return TARGET_PREFIX + hypervisor;
}

/** Undefined for any other breaker. */
export function targetOfBreaker(name: string): string | undefined {
  return name.startsWith(TARGET_PREFIX) ? name.slice(TARGET_PREFIX.length) : undefined;
}

/** Undefined for a breaker that stops anything but a kernel. */
export function kernelOfBreaker(name: string): string | undefined {
  return /^kernel (\S+)$/.exec(name)?.[1];
}
