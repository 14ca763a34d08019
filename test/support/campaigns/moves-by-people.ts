/** How people move a server without Nightshift, with the record that Nova keeps of it. */
import { beginResize, confirm, unconfirmed } from '../../../src/simulation/cloud/cold-migration.ts';
import { beginLiveMigration } from '../../../src/simulation/cloud/live-migration.ts';
import type { SimulatedServer } from '../../../src/simulation/cloud/state.ts';
import type { World } from '../../../src/simulation/cloud/world.ts';

/** Nova's scheduler chooses the target. */
export function migrateAsOperator(world: World, server: SimulatedServer): void {
  server.moveAskedBy = 'operator';
  beginLiveMigration(world, server, null);
}

/** The server keeps its size. Its owner confirms the resize as soon as she can. */
export function resizeAsOwner(world: World, server: SimulatedServer): void {
  server.moveAskedBy = 'owner';
  beginResize(world, server, server.flavor);
  let isConfirmed = false;
  world.watch(() => {
    const migration = isConfirmed ? undefined : unconfirmed(world, server);
    if (migration === undefined) return;
    isConfirmed = true;
    confirm(world, migration);
  });
}
