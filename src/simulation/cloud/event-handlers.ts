/** Handlers of all scheduled events in the simulated cloud, by name. */
import { coldHandlers } from './cold-migration.ts';
import { cordonHandlers } from './cordon.ts';
import { crashHandlers } from './crashes.ts';
import { lifeHandlers } from './lifetimes.ts';
import { liveHandlers } from './live-migration.ts';
import { masakariHandlers } from './masakari.ts';
import { hostHandlers } from './power.ts';
import { serverHandlers } from './servers.ts';
import type { Handlers } from './world.ts';

export const HANDLERS: Handlers = {
  ...liveHandlers,
  ...coldHandlers,
  ...serverHandlers,
  ...lifeHandlers,
  ...cordonHandlers,
  ...hostHandlers,
  ...crashHandlers,
  ...masakariHandlers,
};
