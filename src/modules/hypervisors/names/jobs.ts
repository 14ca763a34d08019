/** The names of this module's jobs. Runs and configurations refer to them, so never rename them. */

export const CAMPAIGN_JOB = 'reboot-hypervisors';

export const REBOOT_JOB = 'reboot-hypervisor';

export const DRAIN_JOB = 'drain-hypervisor';

export const RETURN_JOB = 'return-orphan';

export const RETURN_RESERVED_JOB = 'return-reserved';

export const RESET_JOB = 'reset-hypervisor';

export const WATCH_JOB = 'watch-deadline';

export const WAITS_JOB = 'check-waits';

export const CHECK_JOB = 'check-moved-servers';

/** Belongs to the module `rolling-updates`. Its option `clusters` names the site's controllers. */
export const ROLL_SERVICES_JOB = 'roll-services';

/** Belongs to the module `defragment`. */
export const DEFRAGMENT_JOB = 'defragment-hypervisors';

/** These write events for what they do to hosts and servers, so histories leave their notes out. */
export const JOBS_WITH_EVENTS: ReadonlySet<string> = new Set([
  CAMPAIGN_JOB,
  REBOOT_JOB,
  DRAIN_JOB,
  RETURN_JOB,
  RETURN_RESERVED_JOB,
  WATCH_JOB,
  WAITS_JOB,
  CHECK_JOB,
]);
