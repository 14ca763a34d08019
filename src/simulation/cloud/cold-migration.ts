/** Cold migrations and resizes, which occupy both hosts until they are confirmed or reverted. */

import { exposeToKernel } from './kernel-faults.ts';
import { enterStatus, stepMs } from './migration-status.ts';
import { drawUuid } from './random.ts';
import { chooseHost, isClaimRefused, sizesOf } from './scheduler.ts';
import type { ActionFailure, Event, SimulatedMigration, SimulatedServer } from './state.ts';
import type { Handlers, World } from './world.ts';

/** Nova's conductor replaces the scheduler's reason with this one. */
const NO_HOST: ActionFailure = {
  event: 'conductor_migrate_server',
  host: 'control',
  details: 'No valid host was found. No valid host found for cold migrate',
};

export function beginColdMigration(world: World, server: SimulatedServer, wanted: string | null): void {
  server.task = 'resize_prep';
  server.updatedAt = world.now;
  world.plan(stepMs(world), 'cold begin', server.id, wanted ?? undefined);
}

/** The scheduler chooses another host for the new flavor, as `allow_resize_to_same_host` is off by default. */
export function beginResize(world: World, server: SimulatedServer, flavor: string): void {
  server.task = 'resize_prep';
  server.updatedAt = world.now;
  world.plan(stepMs(world), 'cold resize', server.id, flavor);
}

/** The server's cold migration or resize that waits for confirmation, if any. */
export function unconfirmed(world: World, { id }: SimulatedServer): SimulatedMigration | undefined {
  return world
    .migrationsOf(id)
    .findLast(({ kind, status }) => kind !== 'live-migration' && status === 'finished');
}

export function confirm(world: World, migration: SimulatedMigration): void {
  enterStatus(world, migration, 'confirming');
  world.plan(5 * stepMs(world), 'cold confirm', migration.uuid);
}

export function revert(world: World, server: SimulatedServer, migration: SimulatedMigration): void {
  server.task = 'resize_reverting';
  server.updatedAt = world.now;
  enterStatus(world, migration, 'reverting');
  world.plan(2 * stepMs(world), 'cold revert', migration.uuid);
}

export const coldHandlers = {
  'cold begin': (world, { of, with: wanted = null }) => begin(world, of, { wanted }),
  'cold resize': (world, { of, with: flavor }) => begin(world, of, { wanted: null, flavor }),
  'cold place': place,
  'cold refuse': (world, { of }) => {
    const { migration, server } = both(world, of);
    if (server === undefined) return;
    world.unbook(of);
    world.book(server.id, { host: migration.from, ...sizesOf(world.flavorOf(server)) });
    server.task = null;
    server.updatedAt = world.now;
    enterStatus(world, migration, 'error');
  },
  'cold leave': (world, { of }) => {
    const { migration, server } = both(world, of);
    if (server === undefined) return;
    server.task = 'resize_migrating';
    server.updatedAt = world.now;
    enterStatus(world, migration, 'migrating');
    world.plan(stepMs(world), 'cold arrive', of);
  },
  'cold arrive': (world, { of }) => {
    const { migration, server } = both(world, of);
    if (server === undefined) return;
    server.task = 'resize_migrated';
    server.updatedAt = world.now;
    if (migration.to !== null) {
      world.list(server, migration.to);
      const [from, to] = [world.nameOf(migration.from), world.nameOf(migration.to)];
      world.record({ what: 'moved', server: server.id, from, to });
    }
    enterStatus(world, migration, 'post-migrating');
    world.plan(stepMs(world), 'cold finish', of);
  },
  'cold finish': (world, { of }) => {
    const { migration, server } = both(world, of);
    if (server === undefined) return;
    if (migration.to !== null) world.run(server, { host: migration.to, running: !migration.stopped });
    exposeToKernel(world, server);
    server.flavor = migration.flavors?.to ?? server.flavor;
    settle(world, server, 'resized');
    enterStatus(world, migration, 'finished');
  },
  'cold confirm': (world, { of }) => {
    enterStatus(world, world.migration(of), 'confirmed');
    world.plan(2 * stepMs(world), 'cold confirmed', of);
  },
  'cold confirmed': (world, { of }) => {
    const { migration, server } = both(world, of);
    world.unbook(of);
    if (server !== undefined) settle(world, server, migration.stopped ? 'stopped' : 'active');
  },
  'cold revert': (world, { of }) => {
    const { migration, server } = both(world, of);
    enterStatus(world, migration, 'reverted');
    if (server !== undefined) world.list(server, migration.from);
    world.plan(2 * stepMs(world), 'cold reverted', of);
  },
  'cold reverted': (world, { of }) => {
    const { migration, server } = both(world, of);
    if (server === undefined) return;
    server.flavor = migration.flavors?.from ?? server.flavor;
    world.unbook(of);
    world.book(server.id, { host: migration.from, ...sizesOf(world.flavorOf(server)) });
    world.run(server, { host: migration.from, running: !migration.stopped });
    settle(world, server, migration.stopped ? 'stopped' : 'active');
  },
} satisfies Partial<Handlers>;

interface ColdRequest {
  readonly wanted: string | null;
  /** The new flavor of a resize. */
  readonly flavor?: string | undefined;
}

function begin(world: World, id: string, request: ColdRequest): void {
  const server = world.server(id);
  if (server === undefined || server.host === null) return;
  const migration = recordColdMigration(world, server, server.host, request);
  world.record({
    what: 'migration began',
    server: id,
    from: world.nameOf(server.host),
    kind: migration.kind,
  });
  if (isClaimRefused(world, server)) {
    migration.failures.push(NO_HOST);
    return world.plan(stepMs(world), 'cold refuse', migration.uuid);
  }
  world.unbook(id);
  world.book(migration.uuid, { host: server.host, ...sizesOf(world.flavorOf(server)) });
  world.plan(stepMs(world), 'cold place', migration.uuid);
}

/** Adds the record of a migration that starts now, and changes nothing else. */
export function recordColdMigration(
  world: World,
  server: SimulatedServer,
  from: string,
  { wanted, flavor }: ColdRequest,
): SimulatedMigration {
  const migration: SimulatedMigration = {
    number: world.nextNumber(),
    uuid: drawUuid(world.state),
    server: server.id,
    kind: flavor === undefined ? 'migration' : 'resize',
    ...(flavor !== undefined && { flavors: { from: server.flavor, to: flavor } }),
    status: 'pre-migrating',
    from,
    to: null,
    sourceNodeKnown: true,
    wanted,
    stopped: server.vmState === 'stopped',
    createdAt: world.now,
    updatedAt: world.now,
    copy: null,
    aborting: false,
    failures: [],
  };
  world.begin(migration);
  return migration;
}

function place(world: World, { of }: Event): void {
  const { migration, server } = both(world, of);
  if (server === undefined) return;
  const resized = { ...server, flavor: migration.flavors?.to ?? server.flavor };
  const to = chooseHost(world, resized, { wanted: migration.wanted });
  if (to === undefined) {
    migration.failures.push(NO_HOST);
    world.plan(stepMs(world), 'cold refuse', of);
    return;
  }
  world.book(server.id, { host: to, ...sizesOf(world.flavorOf(resized)) });
  migration.to = to;
  world.plan(stepMs(world), 'cold leave', of);
}

function both(
  world: World,
  uuid: string,
): { migration: SimulatedMigration; server: SimulatedServer | undefined } {
  const migration = world.migration(uuid);
  return { migration, server: world.server(migration.server) };
}

function settle(world: World, server: SimulatedServer, vmState: SimulatedServer['vmState']): void {
  server.vmState = vmState;
  server.task = null;
  server.power = server.domain?.running === true ? 1 : 4;
  server.updatedAt = world.now;
}
