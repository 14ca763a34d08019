/** Whether a server's guest is really running, so that Nova can be asked for its diagnostics. */
import type { Server } from './cloud.ts';

export type GuestStatus = Pick<Server, 'hypervisor' | 'status' | 'task' | 'isGuestPaused'>;

export function isGuestRunning<Seen extends GuestStatus>(server: Seen | undefined): server is Seen {
  return server?.status === 'ACTIVE' && server.task === undefined && !server.isGuestPaused;
}
