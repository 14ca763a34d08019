/** What the promises depend on. The manual names the same conditions. */
import type { EventName } from '../events/index.ts';

export const DAEMON_OFF: readonly EventName[] = ['daemon off', 'daemon off during the work'];
export const FROZEN: readonly EventName[] = ['freeze', 'freeze during the work'];
export const DISARMED: readonly EventName[] = ['disarm', 'all jobs disarmed', 'dry runs only'];
export const CANNOT_SEE: readonly EventName[] = [
  ...DAEMON_OFF,
  'credential expires',
  'Nova away',
  'SSH away',
  'message bus away',
  'management network away',
];
export const CANNOT_MAIL: readonly EventName[] = [
  ...DAEMON_OFF,
  'relay down',
  'relay down during the work',
  'relay refuses',
  'mailbox of the sender full',
];
export const CANNOT_REPORT: readonly EventName[] = [...CANNOT_SEE, ...CANNOT_MAIL];
/** Operators hear of harm at any site, but of deadlines only while the campaign is armed. So do owners of anything. */
export const CANNOT_WARN: readonly EventName[] = [...CANNOT_MAIL, ...DISARMED];
export const CANNOT_TELL_OWNERS: readonly EventName[] = [...CANNOT_REPORT, ...DISARMED];
