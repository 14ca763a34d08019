/** The names of this module's breakers. They are stored, so never rename them. */

/** The breaker that stops every reboot campaign. */
export const ALL_REBOOTS = 'reboot-hypervisors';
