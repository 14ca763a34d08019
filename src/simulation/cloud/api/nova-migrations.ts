/** Nova's migrations API: lists, progress, abort and force-complete. */

import { abortLiveMigration, forceCompletion } from '../live-migration.ts';
import type { MigrationStatus, SimulatedMigration, SimulatedServer } from '../state.ts';
import type { World } from '../world.ts';
import type { Route, ServiceResponse } from './http.ts';
import { askCells, crashed, type NovaRequest, needAdmin, page, refused, type SignedIn } from './nova-call.ts';
import { recordAbort } from './nova-instance-actions.ts';
import { migrationRow, progressRow } from './nova-rows.ts';
import { reachServer } from './nova-servers.ts';

const IN_PROGRESS: readonly MigrationStatus[] = ['queued', 'preparing', 'running', 'post-migrating'];

export function migrationRoutes(world: World, signedIn: SignedIn): Route[] {
  return [
    ['GET', /^\/os-migrations$/, signedIn((call) => listMigrations(world, call))],
    ['GET', /^\/servers\/([^/]+)\/migrations$/, signedIn((call, id) => listInProgress(world, call, id))],
    [
      'GET',
      /^\/servers\/([^/]+)\/migrations\/(\d+)$/,
      signedIn((call, ...ids) => showInProgress(world, call, ids)),
    ],
    [
      'DELETE',
      /^\/servers\/([^/]+)\/migrations\/(\d+)$/,
      signedIn((call, ...ids) => abort(world, call, ids)),
    ],
    [
      'POST',
      /^\/servers\/([^/]+)\/migrations\/(\d+)\/action$/,
      signedIn((call, ...ids) => force(world, call, ids)),
    ],
  ];
}

/** Newest first, without migrations of deleted servers. */
async function listMigrations(world: World, call: NovaRequest): Promise<ServiceResponse> {
  needAdmin(call, 'os-migrations:index');
  const { query } = call;
  const { down, refused: isRefused } = await askCells(world);
  if (isRefused) throw crashed('TypeError');
  const filters = new Map(query);
  // A filter that the request does not set matches everything.
  const matches = (key: string, value: string | null) => (filters.get(key) ?? value) === value;
  const instance = query.get('instance_uuid');
  const all = instance === null ? world.state.migrations : world.migrationsOf(instance);
  const rows = all.filter(
    (migration) =>
      matches('status', migration.status) &&
      matches('migration_type', migration.kind) &&
      (matches('host', migration.from) || matches('host', migration.to)) &&
      matches('source_compute', migration.from) &&
      world.server(migration.server) !== undefined &&
      !down.has(world.hypervisor(migration.from).cell),
  );
  return page(
    call,
    {
      key: 'migrations',
      rows: rows.toSorted((a, b) => b.createdAt - a.createdAt || b.number - a.number),
      markerOf: ({ uuid }) => uuid,
      unknownMarker: (marker) => `Marker ${marker} could not be found.`,
    },
    { most: world.state.rowsPerPage, show: (migration) => migrationRow(world, migration) },
  );
}

async function listInProgress(world: World, call: NovaRequest, id: string): Promise<ServiceResponse> {
  needAdmin(call, 'servers:migrations:index');
  await reachServer(world, call, id);
  const rows = liveMigrationsOf(world, id).filter(isInProgress);
  return { status: 200, body: { migrations: rows.map((migration) => progressRow(world, migration)) } };
}

async function showInProgress(
  world: World,
  call: NovaRequest,
  [id = '', number = '']: string[],
): Promise<ServiceResponse> {
  needAdmin(call, 'servers:migrations:show');
  await reachServer(world, call, id);
  const migration = find(world, id, number);
  if (migration === undefined)
    throw refused(404, `In-progress live migration ${number} is not found for server ${id}.`);
  if (!isInProgress(migration))
    throw refused(404, `Live migration ${number} for server ${id} is not in progress.`);
  return { status: 200, body: { migration: progressRow(world, migration) } };
}

async function abort(
  world: World,
  call: NovaRequest,
  [id = '', number = '']: string[],
): Promise<ServiceResponse> {
  needAdmin(call, 'servers:migrations:delete');
  const server = await reachServer(world, call, id);
  needMigrating(server, 'abort live migration');
  const migration = requireMigration(world, id, number);
  needStatus(migration, 'abort live migration', ['queued', 'preparing', 'running']);
  if (migration.aborting) return { status: 202 };
  recordAbort(world, call, migration);
  abortLiveMigration(world, migration);
  return { status: 202 };
}

async function force(
  world: World,
  call: NovaRequest,
  [id = '', number = '']: string[],
): Promise<ServiceResponse> {
  needAdmin(call, 'servers:migrations:force_complete');
  const server = await reachServer(world, call, id);
  needMigrating(server, 'force_complete');
  const migration = requireMigration(world, id, number);
  needStatus(migration, 'force complete', ['running']);
  forceCompletion(world, migration);
  return { status: 202 };
}

function needMigrating({ id, task }: SimulatedServer, action: string): void {
  if (task !== 'migrating') throw refused(409, `Instance ${id} is in an invalid state for '${action}'`);
}

function requireMigration(world: World, id: string, number: string): SimulatedMigration {
  const migration = find(world, id, number);
  if (migration !== undefined) return migration;
  throw refused(404, `Migration ${number} not found for instance ${id}`);
}

function needStatus(
  { number, server, status }: SimulatedMigration,
  action: string,
  may: readonly MigrationStatus[],
): void {
  if (may.includes(status)) return;
  const state = `Migration ${number} state of instance ${server} is ${status}.`;
  throw refused(400, `${state} Cannot ${action} while the migration is in this state.`);
}

function liveMigrationsOf(world: World, id: string): SimulatedMigration[] {
  return world.migrationsOf(id).filter(({ kind }) => kind === 'live-migration');
}

function find(world: World, id: string, number: string): SimulatedMigration | undefined {
  return liveMigrationsOf(world, id).find((migration) => migration.number === Number(number));
}

function isInProgress({ status }: SimulatedMigration): boolean {
  return IN_PROGRESS.includes(status);
}
