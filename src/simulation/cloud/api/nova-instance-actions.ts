/** Nova's instance actions: records of actions and migrations with their errors. */

import { drawUuid } from '../random.ts';
import type { InstanceAction, SimulatedMigration, SimulatedServer } from '../state.ts';
import type { World } from '../world.ts';
import type { Route, ServiceResponse } from './http.ts';
import { type NovaRequest, novaTime, refused, type SignedIn } from './nova-call.ts';
import { reachServer } from './nova-servers.ts';

export function instanceActionRoutes(world: World, as: SignedIn): Route[] {
  return [
    ['GET', /^\/servers\/([^/]+)\/os-instance-actions$/, as((call, id) => listActions(world, call, id))],
    [
      'GET',
      /^\/servers\/([^/]+)\/os-instance-actions\/([^/]+)$/,
      as((call, ...ids) => showAction(world, call, ids)),
    ],
  ];
}

/** Records an action on a server. Migrations have their own records. */
export function recordAction(
  world: World,
  { token }: NovaRequest,
  { id }: SimulatedServer,
  action: string,
): void {
  const { state } = world;
  const [user, project] = [token.user.id, token.project.id];
  const request = `req-${drawUuid(state)}`;
  state.actions.push({ server: id, action, request, user, project, at: world.now });
}

/** Records the request to abort a live migration. */
export function recordAbort(
  world: World,
  { token }: NovaRequest,
  { server, uuid }: SimulatedMigration,
): void {
  const by = { user: token.user.id, project: token.project.id };
  world.state.actions.push({
    server,
    action: 'live_migration_cancel',
    request: `req-cancel-${uuid}`,
    ...by,
    at: world.now,
  });
}

/** Newest first. Administrators also get those of a deleted server. */
async function listActions(world: World, call: NovaRequest, id: string): Promise<ServiceResponse> {
  const isDeleted = world.state.deleted?.some((server) => server.id === id);
  if (!isDeleted || call.token.user.role !== 'admin') await reachServer(world, call, id);
  const rows = [
    ...migrationsOf(world, id).map((migration) => ({
      at: migration.createdAt,
      row: actionRow(call, migration),
    })),
    ...actionsOf(world, id).map((action) => ({ at: action.at, row: plainRow(action) })),
  ];
  const newestFirst = rows.toSorted((a, b) => b.at - a.at).map(({ row }) => row);
  return { status: 200, body: { instanceActions: newestFirst } };
}

async function showAction(
  world: World,
  call: NovaRequest,
  [id = '', request = '']: string[],
): Promise<ServiceResponse> {
  await reachServer(world, call, id);
  const plain = actionsOf(world, id).find((each) => each.request === request);
  if (plain !== undefined) {
    const { event, details } = plain.failure ?? {};
    const events =
      event === undefined ? [] : [{ event, result: 'Error', ...(call.minor >= 84 && { details }) }];
    return { status: 200, body: { instanceAction: { ...plainRow(plain), events } } };
  }
  const migration = migrationsOf(world, id).find((each) => requestOf(each) === request);
  if (migration === undefined)
    throw refused(404, `Action for request_id ${request} on instance ${id} not found`);
  const events = migration.failures.map((failure) => ({
    event: failure.event,
    start_time: novaTime(migration.createdAt),
    finish_time: novaTime(migration.updatedAt),
    result: 'Error',
    traceback: `  File "/usr/lib/python3/dist-packages/nova/${failure.event}"\n    raise result\n`,
    host: failure.host,
    hostId: '',
    ...(call.minor >= 84 ? { details: failure.details } : {}),
  }));
  return { status: 200, body: { instanceAction: { ...actionRow(call, migration), events } } };
}

function actionRow({ token }: NovaRequest, migration: SimulatedMigration): object {
  return {
    action: migration.kind === 'migration' ? 'migrate' : migration.kind,
    instance_uuid: migration.server,
    request_id: requestOf(migration),
    user_id: migration.user ?? token.user.id,
    project_id: token.project.id,
    start_time: novaTime(migration.createdAt),
    message: migration.failures.length === 0 ? null : 'Error',
    updated_at: novaTime(migration.updatedAt),
  };
}

function plainRow({ action, server, request, user, project, at, failure }: InstanceAction): object {
  return {
    action,
    instance_uuid: server,
    request_id: request,
    user_id: user,
    project_id: project,
    start_time: novaTime(at),
    message: failure === undefined ? null : 'Error',
    updated_at: novaTime(at),
  };
}

/** Nova has a record of every pause. A server that was set up as paused counts as paused by its owner, long ago. */
function actionsOf(world: World, id: string): InstanceAction[] {
  const recorded = world.state.actions.filter(({ server }) => server === id).toReversed();
  const server = world.server(id);
  const first = recorded.findLast(({ action }) => action === 'pause' || action === 'unpause');
  if (server?.vmState !== 'paused' || first?.action === 'pause') return recorded;
  const { userId: user, projectId: project } = server;
  return [...recorded, { server: id, action: 'pause', request: `req-pause-${id}`, user, project, at: 0 }];
}

function requestOf({ uuid }: SimulatedMigration): string {
  return `req-${uuid}`;
}

/** An evacuation has a record among the other actions. */
function migrationsOf(world: World, id: string): SimulatedMigration[] {
  return world
    .migrationsOf(id)
    .filter(({ kind }) => kind !== 'evacuation')
    .toReversed();
}
