/** What the promises depend on. The manual names the same conditions. */
import type { EventName } from '../events/index.ts';

const DAEMON_OFF: readonly EventName[] = ['daemon off', 'daemon off during the work'];
export const FROZEN: readonly EventName[] = ['freeze', 'freeze during the work'];
export const CANNOT_SEE: readonly EventName[] = [
  ...DAEMON_OFF,
  'credential expires',
  'Nova away',
  'SSH away',
  'message bus away',
  'management network away',
];
export const CANNOT_MAIL: readonly EventName[] = [...DAEMON_OFF, 'relay down', 'relay refuses'];
export const CANNOT_REPORT: readonly EventName[] = [...CANNOT_SEE, ...CANNOT_MAIL];
