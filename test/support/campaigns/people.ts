/** The owners of a simulated site, who agree to what they are asked. */

import { OWNER_NEWS, OWNER_NOTICES } from '../../../src/modules/hypervisors/tables/owner-notices.ts';
import { confirm } from '../../../src/simulation/cloud/cold-migration.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';
import type { Environment } from '../../../src/simulation/rehearse/environment.ts';

interface Site {
  readonly engine: Environment['engine'];
  readonly world: World;
}

/** Every owner does as asked: they agree to a restart in the server's metadata, or confirm its resize. */
export async function agreeAsOwners({ engine, world }: Site): Promise<void> {
  for (const id of (await engine.control.rows(OWNER_NOTICES)).keys()) {
    const server = world.server(id);
    if (server !== undefined) server.metadata['nightshift:drain'] = 'stop';
  }
  for (const { entry, isUnsent } of (await engine.control.rows(OWNER_NEWS)).values())
    if (entry.kind === 'request' && entry.cause === 'unconfirmed-resize' && !isUnsent)
      confirmResize(world, entry.server.id);
}

function confirmResize(world: World, server: string): void {
  const resize = world.migrationsOf(server).find(({ status }) => status === 'finished');
  if (resize !== undefined && world.server(server) !== undefined) confirm(world, resize);
}
