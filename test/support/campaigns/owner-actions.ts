/** What an owner does to her own server, with the record that Nova keeps of it. */
import { deleteServer, startServer, stopServer } from '../../../src/simulation/cloud/servers.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';

/** The actions on a running server. */
export const OWNER_ACTIONS = ['stop', 'reboot', 'delete', 'rebuild'] as const;
export type OwnerAction = (typeof OWNER_ACTIONS)[number] | 'start' | 'pause';

/** Nova refuses unless the server is idle and in a state for it. A rebuild fails, and leaves the server in ERROR. */
export function actAsOwner(world: World, id: string, action: OwnerAction): boolean {
  const server = world.server(id);
  const isInState = action === 'delete' || server?.vmState === (action === 'start' ? 'stopped' : 'active');
  if (server?.task !== null || !isInState) return false;
  const at = world.now;
  world.state.actions?.push({
    server: id,
    action,
    request: `req-${id}-${at}`,
    user: 'owner',
    project: server.projectId,
    at,
  });
  if (action === 'stop') stopServer(world, server);
  if (action === 'start') startServer(world, server);
  if (action === 'pause') Object.assign(server, { vmState: 'paused', power: 3, updatedAt: at });
  if (action === 'delete') deleteServer(world, server);
  if (action === 'reboot') {
    startServer(world, server);
    Object.assign(server, { task: 'rebooting_hard', power: 4 });
  }
  if (action === 'rebuild') {
    Object.assign(server, { vmState: 'error', power: 4, updatedAt: at });
    server.domain!.running = false;
  }
  return true;
}
