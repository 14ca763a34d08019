/** Nova's server actions: migrate, resize, confirm, stop, start, rescue, lock and reset state. */

import { isMapping } from '../../../common/is-mapping.ts';
import { beginColdMigration, beginResize, confirm, revert, unconfirmed } from '../cold-migration.ts';
import { beginLiveMigration } from '../live-migration.ts';
import { SIMULATOR_PASSWORD } from '../password.ts';
import { encryptionOf } from '../scheduler.ts';
import { deleteServer, pauseServer, setRescue, startServer, stopServer, unpauseServer } from '../servers.ts';
import type { SimulatedMigration, SimulatedServer } from '../state.ts';
import type { World } from '../world.ts';
import type { JsonFields, Route, ServiceResponse } from './http.ts';
import { type NovaRequest, needAdmin, needCells, needUnlocked, refused, type SignedIn } from './nova-call.ts';
import { recordAction } from './nova-instance-actions.ts';
import { needServer, reachServer } from './nova-servers.ts';

export function actionRoutes(world: World, as: SignedIn): Route[] {
  return [['POST', /^\/servers\/([^/]+)\/action$/, as((call, id) => act(world, call, id))]];
}

interface ActionRequest {
  readonly world: World;
  readonly call: NovaRequest;
  readonly server: SimulatedServer;
  readonly details: JsonFields;
}

const ACTIONS: Readonly<Record<string, (request: ActionRequest) => ServiceResponse>> = {
  'os-migrateLive': liveMigrate,
  migrate: coldMigrate,
  resize,
  confirmResize: ({ world, call, server }) => {
    needUnlocked(call, server);
    const migration = needResized(world, server, 'confirmResize');
    confirm(world, migration);
    return { status: 204 };
  },
  revertResize: ({ world, call, server }) => {
    needUnlocked(call, server);
    revert(world, server, needResized(world, server, 'revertResize'));
    return { status: 202 };
  },
  'os-stop': ({ world, call, server }) => {
    needUnlocked(call, server);
    needState(server, 'stop', ['active', 'error']);
    stopServer(world, server);
    return { status: 202 };
  },
  'os-start': ({ world, call, server }) => {
    needUnlocked(call, server);
    needState(server, 'start', ['stopped']);
    startServer(world, server);
    return { status: 202 };
  },
  forceDelete: ({ world, call, server }) => {
    needUnlocked(call, server);
    deleteServer(world, server, { isForced: true });
    return { status: 202 };
  },
  'os-resetState': resetState,
  rescue: ({ world, call, server }) => {
    needUnlocked(call, server);
    needState(server, 'rescue', ['active', 'stopped', 'error']);
    setRescue(world, server, { rescued: true });
    return { status: 200, body: { adminPass: SIMULATOR_PASSWORD } };
  },
  unrescue: ({ world, call, server }) => {
    needUnlocked(call, server);
    needState(server, 'unrescue', ['rescued']);
    setRescue(world, server, { rescued: false });
    return { status: 202 };
  },
  pause: ({ world, call, server }) => {
    needUnlocked(call, server);
    needState(server, 'pause', ['active']);
    pauseServer(world, server);
    return { status: 202 };
  },
  unpause: ({ world, call, server }) => {
    needUnlocked(call, server);
    needState(server, 'unpause', ['paused']);
    unpauseServer(world, server);
    return { status: 202 };
  },
  lock: ({ world, call, server }) => {
    server.lockedByAdmin = !isOwner(call, server) || (server.locked && server.lockedByAdmin === true);
    return setLock(world, server, { locked: true });
  },
  unlock: ({ world, call, server }) => {
    if (server.lockedByAdmin) needAdmin(call, 'os-lock-server:unlock:unlock_override');
    server.lockedByAdmin = false;
    return setLock(world, server, { locked: false });
  },
};

/** Actions that Nova has but the simulator does not support. */
const UNSUPPORTED = new Set(['evacuate', 'reboot', 'rebuild', 'suspend', 'shelve']);

async function act(world: World, call: NovaRequest, id: string): Promise<ServiceResponse> {
  const [[name, details] = ['', null]] = Object.entries(call.body);
  if (name === '') throw refused(400, 'Malformed request body');
  const action = ACTIONS[name];
  if (UNSUPPORTED.has(name)) throw refused(501, `The simulated cloud does not do ${name}.`);
  if (action === undefined) throw refused(400, `There is no such action: ${name}`);
  if (world.server(id) === undefined) throw refused(404, `Instance ${id} has no mapping to a cell.`);
  const server =
    name === 'os-migrateLive' || name === 'migrate'
      ? await reachServer(world, call, id)
      : needServer(world, call, id);
  await needCells(world, [world.cellOf(server) ?? '']);
  const reply = action({ world, call, server, details: isMapping(details) ? details : {} });
  const noted = RECORDED[name];
  if (noted !== undefined) recordAction(world, call, server, noted);
  return reply;
}

/** Names of instance actions in Nova's records; migrations are recorded separately. */
const RECORDED: Readonly<Record<string, string>> = {
  'os-stop': 'stop',
  'os-start': 'start',
  confirmResize: 'confirmResize',
  revertResize: 'revertResize',
  rescue: 'rescue',
  unrescue: 'unrescue',
  pause: 'pause',
  unpause: 'unpause',
  lock: 'lock',
  unlock: 'unlock',
};

function liveMigrate({ world, call, server, details }: ActionRequest): ServiceResponse {
  needAdmin(call, 'os-migrate-server:migrate_live');
  const { host } = details;
  if (details['block_migration'] === undefined) {
    throw refused(
      400,
      "Invalid input for field/attribute os-migrateLive. 'block_migration' is a required property",
    );
  }
  if (host === '') throw refused(400, "Invalid input for field/attribute host. Value: . '' is too short");
  const encryption = encryptionOf(world.flavorOf(server), server);
  if (encryption !== undefined)
    throw refused(
      400,
      `Operation 'live-migration' not supported for ${encryption}-enabled instance (${server.id}).`,
    );
  needState(server, 'os-migrateLive', ['active', 'paused']);
  needHost(world, host);
  server.moveAskedBy = call.token.user.id;
  beginLiveMigration(world, server, typeof host === 'string' ? host : null);
  return { status: 202 };
}

function coldMigrate({ world, call, server, details }: ActionRequest): ServiceResponse {
  needAdmin(call, 'os-migrate-server:migrate');
  const { host } = details;
  needState(server, 'migrate', ['active', 'stopped']);
  needHost(world, host);
  if (host === server.host) throw refused(400, 'Cannot migrate to the host where the server exists.');
  server.moveAskedBy = call.token.user.id;
  beginColdMigration(world, server, typeof host === 'string' ? host : null);
  return { status: 202 };
}

function resize({ world, call, server, details }: ActionRequest): ServiceResponse {
  const flavor = String(details['flavorRef']);
  needUnlocked(call, server);
  needState(server, 'resize', ['active', 'stopped']);
  if (world.findFlavor(flavor) === undefined) throw refused(400, `Flavor ${flavor} could not be found.`);
  if (flavor === server.flavor) throw refused(400, 'When resizing, instances must change flavor!');
  server.moveAskedBy = call.token.user.id;
  beginResize(world, server, flavor);
  return { status: 202 };
}

function isOwner({ token }: NovaRequest, { projectId }: SimulatedServer): boolean {
  return token.project.id === projectId;
}

/** Changes only the record, not the guest. */
function resetState({ world, call, server, details }: ActionRequest): ServiceResponse {
  needAdmin(call, 'os-admin-actions:reset_state');
  const { state } = details;
  if (state !== 'active' && state !== 'error') {
    throw refused(
      400,
      `Invalid input for field/attribute state. Value: ${String(state)}. '${String(state)}' is not one of ['active', 'error']`,
    );
  }
  server.vmState = state;
  server.task = null;
  server.updatedAt = world.now;
  world.changed();
  return { status: 202 };
}

function needHost(world: World, host: unknown): void {
  if (typeof host === 'string' && world.state.hypervisors[host] === undefined) {
    throw refused(400, `Compute host ${host} could not be found.`);
  }
}

function needResized(world: World, server: SimulatedServer, action: string): SimulatedMigration {
  needState(server, action, ['resized']);
  const migration = unconfirmed(world, server);
  if (migration === undefined) throw refused(400, 'Instance has not been resized.');
  return migration;
}

/** Throws a conflict if the server is in another state, or if a task is in progress. */
function needState(
  { id, vmState, task }: SimulatedServer,
  action: string,
  states: readonly SimulatedServer['vmState'][],
): void {
  const cannot = `Cannot '${action}' instance ${id} while it is in`;
  if (!states.includes(vmState)) throw refused(409, `${cannot} vm_state ${vmState}`);
  if (task !== null) throw refused(409, `${cannot} task_state ${task}`);
}

function setLock(world: World, server: SimulatedServer, { locked }: { locked: boolean }): ServiceResponse {
  server.locked = locked;
  server.updatedAt = world.now;
  world.changed();
  return { status: 202 };
}
