/** Masakari's monitors and engine: it stops and starts a dead guest, and evacuates the servers of a dead hypervisor. */
import { cordon } from './cordon.ts';
import { exposeToKernel } from './kernel-faults.ts';
import { isUp } from './power.ts';
import { drawUuid } from './random.ts';
import { chooseHost, sizesOf } from './scheduler.ts';
import type { Event, MasakariNotification, SimulatedServer } from './state.ts';
import type { Handlers, World } from './world.ts';

/** Masakari's `wait_period_after_service_update`. */
const BEFORE_EVACUATION_MS = 180_000;
/** How long each of the stop and the start of a repair takes. */
const REPAIR_STEP_MS = 3000;
/** Masakari calls Nova as a user of its own. */
const USER = 'masakari';

/**
 * Adds Masakari to the cloud, with all hypervisors in one segment. Call it before anybody signs in, because a token
 * contains the catalog. With `marked`, it restarts only the servers whose metadata has `HA_Enabled`.
 */
export function installMasakari(world: World, repairs: 'marked' | 'all'): void {
  world.state.masakari = { repairs, onMaintenance: [], notifications: [] };
  world.changed();
}

/** The instance monitor reports every dead guest, even one that the engine will not repair. */
export function reportDeadGuest(world: World, { id, metadata }: SimulatedServer, host: string): void {
  const payload = { instance_uuid: id, event: 'LIFECYCLE', vir_domain_event: 'STOPPED_FAILED' };
  const notification = notify(world, { type: 'VM', host, payload });
  if (notification === undefined) return;
  const isMarked = metadata['HA_Enabled']?.toLowerCase() === 'true';
  if (isMarked || world.state.masakari?.repairs === 'all')
    world.plan(REPAIR_STEP_MS, 'masakari stop', notification.uuid, id);
  else notification.status = 'finished';
}

/** Masakari accepts no notification about a host in maintenance. */
function notify(
  world: World,
  about: Pick<MasakariNotification, 'type' | 'host' | 'payload'>,
): MasakariNotification | undefined {
  const { masakari } = world.state;
  if (masakari === undefined || masakari.onMaintenance.includes(about.host)) return undefined;
  const notification: MasakariNotification = {
    ...about,
    uuid: drawUuid(world.state),
    at: world.now,
    status: 'running',
  };
  masakari.notifications.push(notification);
  return notification;
}

export const masakariHandlers = {
  'masakari stop': (world, { of, with: id = '' }) => {
    const server = world.server(id);
    if (server?.vmState !== 'active' || server.task !== null) return finish(world, of, 'failed');
    act(world, server, 'stop', { vmState: 'stopped', power: 4 });
    world.plan(REPAIR_STEP_MS, 'masakari start', of, id);
  },
  'masakari start': (world, { of, with: id = '' }) => {
    const server = world.server(id);
    const host = server?.host == null ? undefined : world.hypervisor(server.host);
    if (server?.vmState !== 'stopped' || host?.power !== 'on') return finish(world, of, 'failed');
    act(world, server, 'start', { vmState: 'active', power: 1 });
    world.run(server, { host: host.host, running: true });
    world.record({ what: 'guest repaired', server: id, hypervisor: host.name });
    exposeToKernel(world, server);
    finish(world, of, 'finished');
  },
  'masakari look': lookAtHost,
  'masakari evacuate': (world, { of, with: host = '' }) => {
    const left = world.listedOn(host).filter((server) => !evacuate(world, server));
    finish(world, of, left.length === 0 ? 'finished' : 'failed');
  },
} satisfies Partial<Handlers>;

function lookAtHost(world: World, { of: host }: Event): void {
  const hypervisor = world.state.hypervisors[host];
  if (hypervisor?.power !== 'off') return;
  const payload = { event: 'STOPPED', host_status: 'NORMAL', cluster_status: 'OFFLINE' };
  const notification = notify(world, { type: 'COMPUTE_HOST', host, payload });
  if (notification === undefined) return;
  world.state.masakari?.onMaintenance.push(host);
  cordon(world, hypervisor, 'Masakari detected host failed.');
  world.plan(BEFORE_EVACUATION_MS, 'masakari evacuate', notification.uuid, host);
}

/**
 * Rebuilds the server on another hypervisor. Returns false if Nova refuses, because the server's compute
 * service is up or no hypervisor has room.
 */
function evacuate(world: World, server: SimulatedServer): boolean {
  const from = server.host === null ? undefined : world.hypervisor(server.host);
  if (from === undefined || isUp(world, from)) return false;
  const host = chooseHost(world, server, { wanted: null });
  if (host === undefined) return false;
  const running = server.vmState !== 'stopped';
  act(world, server, 'evacuate', running ? { vmState: 'active', power: 1 } : server);
  world.begin({
    number: world.nextNumber(),
    uuid: drawUuid(world.state),
    server: server.id,
    kind: 'evacuation',
    status: 'done',
    from: from.host,
    to: host,
    sourceNodeKnown: true,
    wanted: null,
    stopped: !running,
    createdAt: world.now,
    updatedAt: world.now,
    copy: null,
    aborting: false,
    failures: [],
  });
  world.list(server, host);
  world.run(server, { host, running });
  world.book(server.id, { host, ...sizesOf(world.flavorOf(server)) });
  world.record({ what: 'evacuated', server: server.id, from: from.name, to: world.nameOf(host) });
  exposeToKernel(world, server);
  return true;
}

function act(
  world: World,
  server: SimulatedServer,
  action: string,
  { vmState, power }: Pick<SimulatedServer, 'vmState' | 'power'>,
): void {
  const request = `req-${drawUuid(world.state)}`;
  world.state.actions.push({
    server: server.id,
    action,
    request,
    user: USER,
    project: 'service',
    at: world.now,
  });
  Object.assign(server, { vmState, power, task: null, updatedAt: world.now });
}

function finish({ state }: World, uuid: string, status: MasakariNotification['status']): void {
  const notification = state.masakari?.notifications.findLast((each) => each.uuid === uuid);
  if (notification !== undefined) notification.status = status;
}
