/** Life cycle of servers apart from migrations: create, stop, start, rescue and delete. */

import { isTestServerName } from '../../modules/openstack/fleet/test-servers.ts';
import { exposeToKernel, findFaultFor } from './kernel-faults.ts';
import { abandonMigrations } from './live-migration.ts';
import { answers } from './power.ts';
import { drawUuid } from './random.ts';
import { chooseHost, sizesOf } from './scheduler.ts';
import type { Event, SimulatedServer } from './state.ts';
import type { Handlers, World } from './world.ts';

export type SimulatedServerSpec = Pick<
  SimulatedServer,
  'name' | 'projectId' | 'userId' | 'flavor' | 'metadata' | 'zone' | 'group' | 'dirtyRatio' | 'localDisk'
>;

/** Creates a server that is not scheduled yet. */
export function newServer(
  world: World,
  spec: SimulatedServerSpec,
  id = drawUuid(world.state),
): SimulatedServer {
  const server: SimulatedServer = {
    ...spec,
    id,
    number: world.nextNumber(),
    createdAt: world.now,
    updatedAt: world.now,
    launchedAt: null,
    host: null,
    vmState: 'building',
    task: 'scheduling',
    power: 0,
    locked: false,
    domain: null,
  };
  world.add(server);
  return server;
}

/** Starts the server on the host. */
export function settleOn(world: World, server: SimulatedServer, host: string): void {
  world.list(server, host);
  world.run(server, { host, running: true });
  server.vmState = 'active';
  server.task = null;
  server.updatedAt = world.now;
  server.power = 1;
  server.launchedAt = world.now;
  world.book(server.id, { host, ...sizesOf(world.flavorOf(server)) });
  exposeToKernel(world, server);
}

export function createServer(
  world: World,
  spec: SimulatedServerSpec,
  wanted: string | null,
): SimulatedServer {
  // The story of a seed stays the same with and without test servers.
  const dice = isTestServerName(spec.name) ? { chance: world.nextNumber() } : world.state;
  const server = newServer(world, spec, drawUuid(dice));
  world.plan(4 * world.state.pace.stepMs, 'server built', server.id, wanted ?? undefined);
  return server;
}

export function stopServer(world: World, server: SimulatedServer): void {
  server.task = 'powering-off';
  server.updatedAt = world.now;
  world.plan(2 * world.state.pace.stepMs, 'server stopped', server.id);
}

export function startServer(world: World, server: SimulatedServer): void {
  server.task = 'powering-on';
  server.updatedAt = world.now;
  world.plan(2 * world.state.pace.stepMs, 'server started', server.id);
}

export function pauseServer(world: World, server: SimulatedServer): void {
  server.task = 'pausing';
  server.updatedAt = world.now;
  world.plan(world.state.pace.stepMs, 'server paused', server.id);
}

export function unpauseServer(world: World, server: SimulatedServer): void {
  server.task = 'unpausing';
  server.updatedAt = world.now;
  world.plan(world.state.pace.stepMs, 'server started', server.id);
}

/** Restarts the server with a rescue image, or with its own again. */
export function setRescue(world: World, server: SimulatedServer, { rescued }: { rescued: boolean }): void {
  server.task = rescued ? 'rescuing' : 'unrescuing';
  server.updatedAt = world.now;
  world.plan(2 * world.state.pace.stepMs, rescued ? 'server rescued' : 'server unrescued', server.id);
}

/** With the metadata `lab:delete=soft`, deletes like a Nova with `reclaim_instance_interval`. */
export function deleteServer(world: World, server: SimulatedServer, { isForced = false } = {}): void {
  const isSoft = !isForced && server.metadata['lab:delete'] === 'soft';
  server.task = isSoft ? 'soft-deleting' : 'deleting';
  server.updatedAt = world.now;
  world.plan(2 * world.state.pace.stepMs, isSoft ? 'server soft-deleted' : 'server deleted', server.id);
}

export const serverHandlers = {
  'server built': (world, { of, with: wanted }) => {
    const server = world.server(of);
    const host = server && chooseHost(world, server, { wanted: wanted ?? null });
    if (server === undefined) return;
    if (host !== undefined && findFaultFor(world, world.hypervisor(host), server)?.what === 'builds fail')
      server.hasFailedOnHost = true;
    else if (host !== undefined) {
      settleOn(world, server, host);
      return world.record({ what: 'server came', server: of, hypervisor: world.nameOf(host) });
    }
    server.vmState = 'error';
    server.task = null;
    server.updatedAt = world.now;
  },
  'server stopped': (world, event) =>
    onceItsHostAnswers(world, event, (server) => setRunning(world, server, false)),
  'server started': (world, event) =>
    onceItsHostAnswers(world, event, (server) => finishStart(world, server)),
  'server paused': (world, event) =>
    onceItsHostAnswers(world, event, (server) => {
      server.vmState = 'paused';
      server.power = 3;
      server.task = null;
      server.updatedAt = world.now;
    }),
  'server rescued': (world, event) =>
    onceItsHostAnswers(world, event, (server) => {
      setRunning(world, server, true);
      server.vmState = 'rescued';
    }),
  'server unrescued': (world, event) =>
    onceItsHostAnswers(world, event, (server) => setRunning(world, server, true)),
  'server soft-deleted': (world, event) =>
    onceItsHostAnswers(world, event, (server) => {
      setRunning(world, server, false);
      server.vmState = 'soft-delete';
      server.updatedAt = world.now;
    }),
  'server deleted': (world, { of }) => purgeServer(world, of),
} satisfies Partial<Handlers>;

/** Deletes the server with its migrations and events. */
export function purgeServer(world: World, id: string): void {
  abandonMigrations(world, id);
  world.forget(id);
  const host = world.server(id)?.host;
  world.remove({ id });
  if (host != null) world.record({ what: 'server went', server: id, hypervisor: world.nameOf(host) });
}

/** Requests to a compute service stay in a queue while it is down. */
function onceItsHostAnswers(world: World, { what, of }: Event, act: (server: SimulatedServer) => void): void {
  const server = world.server(of);
  if (server?.host == null) return;
  if (answers(world.hypervisor(server.host))) act(server);
  else world.plan(1000, what, of);
}

export function powerStateOf({ domain }: Pick<SimulatedServer, 'domain'>): SimulatedServer['power'] {
  if (domain === null) return 0;
  return domain.running ? 1 : 4;
}

/** If the start fails, Nova only takes back its task, and records the error with the action. */
function finishStart(world: World, server: SimulatedServer): void {
  const details = server.task === 'powering-on' ? world.state.faults.starts?.[server.id] : undefined;
  if (details === undefined) return setRunning(world, server, true);
  const start = world.state.actions.findLast(
    (action) => action.server === server.id && action.action === 'start',
  );
  if (start !== undefined) start.failure = { event: 'compute_start_instance', details };
  server.task = null;
  server.updatedAt = world.now;
}

function setRunning(world: World, server: SimulatedServer, running: boolean): void {
  if (server.host !== null) {
    const what = running ? 'guest started' : 'guest stopped';
    world.record({ what, server: server.id, hypervisor: world.nameOf(server.host) });
  }
  // A start defines the domain anew. A stop succeeds without one.
  if (server.domain !== null) world.run(server, { host: server.domain.host, running });
  else if (running && server.host !== null) world.run(server, { host: server.host, running });
  server.vmState = running ? 'active' : 'stopped';
  server.power = powerStateOf(server);
  exposeToKernel(world, server);
  server.task = null;
  server.updatedAt = world.now;
}
