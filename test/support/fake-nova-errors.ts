/** The refusals of `FakeCloud`. The real client turns them into errors, and so decides which are worth a retry. */
import { type OpenStackError, openStackStatusError } from '../../src/modules/openstack/api/error.ts';
import type { Server } from '../../src/modules/openstack/fleet/cloud.ts';

const VM_STATES: Readonly<Record<string, string>> = { SHUTOFF: 'stopped', VERIFY_RESIZE: 'resized' };

export function novaError(status: number, message: string): OpenStackError {
  const text = JSON.stringify({ fault: { code: status, message } });
  return openStackStatusError('Nova', { status, text, headers: { 'x-openstack-request-id': 'req-fake' } });
}

/** Throws what Nova answers to an action unless the server is idle and has one of the `statuses`. */
export function requireIdle(server: Server, action: string, statuses?: readonly string[]): void {
  const conflict = (state: string) =>
    novaError(409, `Cannot '${action}' instance ${server.id} while it is in ${state}`);
  if (server.task !== undefined) throw conflict(`task_state ${server.task}`);
  if (statuses?.includes(server.status) === false)
    throw conflict(`vm_state ${VM_STATES[server.status] ?? server.status.toLowerCase()}`);
}
