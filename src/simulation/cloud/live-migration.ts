/**
 * Live migrations, with the same steps, allocations and status changes as in Nova. Each step is the handler of an
 * event, and schedules the next one with `world.plan`. A migration that succeeds takes these steps:
 *
 *     begin, claim (on the source), place (choose a destination), prepare, run (copy), arrive, finish
 *
 * `refuse` ends it before the copy, `fail` and `roll back` end it with the guest on the source, `lose` kills the guest
 * during the migration, and `crash` kills it after its arrival.
 */

import { cpuOfGuest, cpuOfHost, hasCpu } from './cpus.ts';
import { faultInMetadata, type MigrationFault } from './faults.ts';
import { ailmentAfterMigration } from './guest-life.ts';
import { isPortLeftDown, shouldFail } from './inject-failure.ts';
import { doesUpdateBarArrival, exposeToKernel } from './kernel-faults.ts';
import { enterStatus, stepMs } from './migration-status.ts';
import { answers } from './power.ts';
import { drawUuid } from './random.ts';
import { chooseHost, hasDevice, isClaimRefused, sizesOf } from './scheduler.ts';
import type { ActionFailure, Event, SimulatedMigration, SimulatedServer } from './state.ts';
import { USUAL_QEMU } from './state.ts';
import type { Handlers, World } from './world.ts';

const IN_PROGRESS: readonly SimulatedMigration['status'][] = [
  'accepted',
  'queued',
  'preparing',
  'running',
  'running (post-copy)',
];

/** Called when Nova has accepted the request; it may still fail. `wanted` is a service host. */
export function beginLiveMigration(world: World, server: SimulatedServer, wanted: string | null): void {
  server.task = 'migrating';
  server.updatedAt = world.now;
  if (server.host !== null) {
    const from = world.nameOf(server.host);
    world.record({ what: 'migration asked', server: server.id, from, kind: 'live-migration' });
  }
  world.plan(stepMs(world), 'live begin', server.id, wanted ?? undefined);
}

/** Aborts a migration that is queued, preparing or running. */
export function abortLiveMigration(world: World, migration: SimulatedMigration): void {
  migration.aborting = true;
  world.forget(migration.uuid);
  world.changed();
  const fault = shouldFail(world, 'abort', { hypervisor: world.nameOf(migration.from) })?.what;
  if (fault === 'abort comes too late' && migration.status === 'running')
    return world.plan(stepMs(world), 'live arrive', migration.uuid);
  const status = fault === 'abort ends as failed' ? 'failed' : 'cancelled';
  world.plan(stepMs(world), 'live roll back', migration.uuid, status);
}

/** Pauses the guest until everything is copied. */
export function forceCompletion(world: World, migration: SimulatedMigration): void {
  world.forget(migration.uuid);
  const kills = migration.fault === 'dies when forced';
  world.plan(stepMs(world), kills ? 'live lose' : 'live arrive', migration.uuid);
}

const MIB = 1024 * 1024;

/**
 * Ends all migrations of a deleted server. As in Nova, the allocation of a live migration on its source is left behind
 * and must be removed by hand.
 */
export function abandonMigrations(world: World, server: string): void {
  for (const migration of world.migrationsOf(server)) {
    world.forget(migration.uuid);
    if (migration.kind !== 'live-migration') world.unbook(migration.uuid);
    if (!IN_PROGRESS.includes(migration.status)) continue;
    enterStatus(world, migration, 'error');
    startNextQueued(world, migration.from);
  }
}

export const liveHandlers = {
  'live begin': begin,
  'live claim': claim,
  'live place': place,
  'live refuse': (world, { of: uuid }) => end(world, world.migration(uuid), 'error'),
  'live prepare': prepare,
  'live run': run,
  'live post-copy': (world, { of: uuid }) => enterStatus(world, world.migration(uuid), 'running (post-copy)'),
  'live arrive': arrive,
  'live finish': finish,
  'live release': (world, { of: uuid }) => world.unbook(uuid),
  'live lose': lose,
  'live roll back': rollBack,
  'live fail': (world, { of: uuid }) => {
    restoreAllocation(world, world.migration(uuid));
    world.plan(stepMs(world), 'live roll back', uuid, 'failed');
  },
} satisfies Partial<Handlers>;

function begin(world: World, { of: serverId, with: wanted }: Event): void {
  const server = world.server(serverId);
  if (server === undefined || server.host === null) return;
  if (world.state.faults.conductor === 'hangs')
    return world.plan(stepMs(world), 'live begin', serverId, wanted);
  const fault = faultOf(world, server, server.host);
  if (fault === 'vanish') return;
  const migration: SimulatedMigration = {
    number: world.nextNumber(),
    uuid: drawUuid(world.state),
    server: serverId,
    kind: 'live-migration',
    status: 'accepted',
    from: server.host,
    to: null,
    sourceNodeKnown: false,
    wanted: wanted ?? null,
    stopped: false,
    createdAt: world.now,
    updatedAt: world.now,
    copy: null,
    ...(fault !== undefined && { fault }),
    aborting: false,
    failures: [],
  };
  world.begin(migration);
  const from = world.nameOf(server.host);
  world.record({ what: 'migration began', server: serverId, from, kind: 'live-migration' });
  world.plan(stepMs(world), 'live claim', migration.uuid);
}

/** Transfers the allocation on the source to the migration, so that the server can have one on the destination. */
function claim(world: World, { of: uuid }: Event): void {
  const migration = world.migration(uuid);
  const server = world.server(migration.server);
  if (server === undefined) return;
  if (isClaimRefused(world, server)) {
    const details = 'No valid host was found. Unable to replace instance claim on source';
    migration.failures.push({ ...NO_HOST, details });
    return world.plan(stepMs(world), 'live refuse', uuid);
  }
  world.unbook(server.id);
  world.book(uuid, { host: migration.from, ...sizesOf(world.flavorOf(server)) });
  world.plan(stepMs(world), 'live place', uuid);
}

function place(world: World, { of: uuid }: Event): void {
  const migration = world.migration(uuid);
  const server = world.server(migration.server);
  if (server === undefined) return;
  if (migration.fault === 'Neutron down') {
    const details = 'Migration error: Unable to establish connection to http://control:9696/v2.0/ports';
    migration.failures.push({ ...NO_HOST, details });
    return world.plan(stepMs(world), 'live refuse', uuid);
  }
  const to = destinationFor(world, server, migration);
  if (to === undefined) {
    migration.failures.push(NO_HOST);
    world.plan(stepMs(world), 'live refuse', uuid);
    return;
  }
  world.book(server.id, { host: to, ...sizesOf(world.flavorOf(server)) });
  // Nova calls the destination first; if its service is down, the call times out.
  if (answers(world.hypervisor(to))) world.plan(stepMs(world), 'live prepare', uuid, to);
  else {
    migration.failures.push(NO_HOST);
    world.plan(world.state.pace.rpcMs, 'live refuse', uuid);
  }
}

const NO_HOST: ActionFailure = {
  event: 'conductor_live_migrate_instance',
  host: 'control',
  details: 'No valid host was found. There are not enough hosts available.',
};

/** Nova checks source and destination with each other, and by default tries every other destination if the check fails. */
function destinationFor(
  world: World,
  server: SimulatedServer,
  migration: SimulatedMigration,
): string | undefined {
  const { fault, from, wanted } = migration;
  if (hasDevice(world.flavorOf(server)) || fault === 'no valid host') return undefined;
  if (fault === 'unsupported') {
    recordFailedPreCheck(
      migration,
      from,
      'Operation live migration with vtpm not supported for configured virt driver',
    );
    return undefined;
  }
  const except = new Set<string>();
  for (;;) {
    const to = chooseHost(world, server, { wanted, except });
    if (to === undefined) return undefined;
    const refusal =
      fault === 'refuse' ? 'lab:migrate=refuse' : whyDestinationRefuses(world, server, { from, to });
    if (refusal === undefined) return to;
    recordFailedPreCheck(migration, to, refusal);
    if (fault === 'refuse') return undefined;
    except.add(to);
  }
}

const INCOMPATIBLE_CPU = 'Unacceptable CPU info: CPU doesn’t have compatibility.';

/**
 * The error of the destination's check, if its CPU is older or a fault rule applies. Unless a site configures a CPU
 * model, Nova has libvirt compare the CPUs of the two hosts, whatever the guest uses.
 */
function whyDestinationRefuses(
  world: World,
  server: SimulatedServer,
  { from, to }: { from: string; to: string },
): string | undefined {
  const [source, destination] = [world.hypervisor(from), world.hypervisor(to)];
  if ((source.qemu ?? USUAL_QEMU) > (destination.qemu ?? USUAL_QEMU))
    return 'The instance requires a newer hypervisor version than has been provided.';
  if (!world.state.skipsCpuCheck && !hasCpu(destination, cpuOfHost(source))) return INCOMPATIBLE_CPU;
  switch (shouldFail(world, 'arrival', { hypervisor: destination.name, server })?.what) {
    case 'CPU differs':
      return INCOMPATIBLE_CPU;
    case 'does not fit':
      return 'Insufficient compute resources: Requested instance NUMA topology cannot fit the given host NUMA topology.';
    case 'one-way door':
      if (source.boots === 0 || destination.boots > 0) return undefined;
      return 'unsupported machine type: the destination’s QEMU is older';
    case undefined:
      return undefined;
  }
}

function recordFailedPreCheck({ failures, from }: SimulatedMigration, to: string, why: string): void {
  const details = `Migration pre-check error: ${why}`;
  failures.push(
    { event: 'compute_check_can_live_migrate_source', host: from, details },
    { event: 'compute_check_can_live_migrate_destination', host: to, details },
  );
}

/** A compute service migrates a limited number of guests at a time; others are queued. */
function prepare(world: World, { of: uuid, with: to }: Event): void {
  const migration = world.migration(uuid);
  // The events of `startNextQueued` name no destination, because the migration already has one.
  const isWakeUp = to === undefined;
  // Two migrations that end together wake the same queued migration. The second call passes its turn on.
  if (isWakeUp && migration.status !== 'queued') return startNextQueued(world, migration.from);
  if (!answers(world.hypervisor(migration.from))) {
    world.plan(1000, 'live prepare', uuid, to);
    return;
  }
  migration.to = to ?? migration.to;
  migration.sourceNodeKnown = true;
  const active = world.state.migrations.filter(
    (other) =>
      other.from === migration.from &&
      other !== migration &&
      other.kind === 'live-migration' &&
      ['preparing', 'running', 'running (post-copy)'].includes(other.status),
  );
  const isBusy = active.length >= (world.state.pace.concurrentMigrations ?? 1);
  enterStatus(world, migration, isBusy ? 'queued' : 'preparing');
  if (!isBusy) world.plan(stepMs(world), 'live run', uuid);
}

function run(world: World, { of: uuid }: Event): void {
  const migration = world.migration(uuid);
  const server = world.server(migration.server);
  if (server === undefined) return;
  const { fault } = migration;
  if (fault === 'prefail' || fault === 'Cinder down') {
    const host = migration.to ?? '';
    const details =
      fault === 'prefail'
        ? 'Migration error: lab:migrate=prefail'
        : 'Connection to cinder host failed: Unable to establish connection';
    migration.failures.push({ event: 'compute_pre_live_migration', host, details });
    enterStatus(world, migration, 'error');
    restoreAllocation(world, migration);
    world.plan(stepMs(world), 'live roll back', uuid, 'failed');
    return;
  }
  enterStatus(world, migration, 'running');
  const [source, destination] = [world.hypervisor(migration.from), world.hypervisor(migration.to ?? '')];
  if (!hasCpu(destination, cpuOfGuest(world, server)) || doesUpdateBarArrival(world, source, destination))
    return world.plan(stepMs(world), 'live fail', uuid);
  if (shouldFail(world, 'connection', { hypervisor: destination.name, server }))
    return world.plan(stepMs(world), 'live fail', uuid);
  const { ramMb, diskGb } = world.flavorOf(server);
  const { dirtyRatio = 0, localDisk, diskUsedMb = diskGb * 1024 } = server;
  const memoryMb = ramMb / (1 - dirtyRatio);
  const diskMb = localDisk ? diskUsedMb : 0;
  const usualMs = ((memoryMb + diskMb) / world.state.pace.mbPerSecond) * 1000;
  // Nova raises the pause every 75 seconds per GiB, and counts at least 2 GiB.
  const waitMs = fault === 'busy' ? 3 * 75_000 * Math.max(2, (ramMb + diskMb) / 1024) : 0;
  const computedMs = fault === 'saw-tooth' ? 2 * usualMs : usualMs + waitMs;
  // A fault that is a number is the duration of the migration in seconds.
  const totalMs = typeof fault === 'number' ? fault * 1000 : computedMs;
  const diskMs = (totalMs * diskMb) / (memoryMb + diskMb);
  const canComplete = fault !== 'stuck' && fault !== 'never converges' && fault !== 'dies when forced';
  migration.copy = {
    since: world.now + diskMs,
    ms: canComplete ? totalMs - diskMs : null,
    bytes: memoryMb * MIB,
    ...(diskMb > 0 && { disk: { since: world.now, bytes: diskMb * MIB } }),
  };
  if (fault === 'post-copy') world.plan(totalMs / 2, 'live post-copy', uuid);
  if (fault === 'fail' || fault === 'left in ERROR') world.plan(totalMs / 2, 'live fail', uuid);
  else if (fault === 'completed, not moved') world.plan(totalMs, 'live finish', uuid);
  else if (canComplete) world.plan(totalMs, 'live arrive', uuid);
}

/** An older QEMU aborts when it hands over disks that it has never activated. */
const QEMU_10 = 10_000_000;

/** As in Nova, the server is shown on the destination while the migration is still running. */
function arrive(world: World, { of: uuid }: Event): void {
  const migration = world.migration(uuid);
  const server = world.server(migration.server);
  if (server === undefined || migration.to === null) return;
  if (server.domain?.hasInactiveDisks && (world.hypervisor(migration.from).qemu ?? USUAL_QEMU) < QEMU_10)
    return lose(world, { of: uuid });
  world.list(server, migration.to);
  const ailment = ailmentAfterMigration(world, server);
  const cpu = cpuOfGuest(world, server);
  world.run(server, {
    host: migration.to,
    running: true,
    isMigrated: true,
    cpu,
    ailment,
    ...(isPortLeftDown(world, migration) && { hasStalePortStatus: true }),
    ...(server.vmState === 'paused' && { hasInactiveDisks: true }),
  });
  server.task = null;
  server.updatedAt = world.now;
  const [from, to] = [world.nameOf(migration.from), world.nameOf(migration.to)];
  world.record({ what: 'moved', server: server.id, from, to });
  world.plan(2 * stepMs(world), 'live finish', uuid);
  exposeToKernel(world, server);
  // Faults of guests are injected only on hypervisors that have been rebooted.
  if (world.hypervisor(migration.to).boots === 0) return;
  const harm = shouldFail(world, 'guest', { hypervisor: to, server });
  if (harm?.what === 'guest dies') world.plan((harm.seconds ?? 3) * 1000, 'live crash', server.id);
  if (harm?.what === 'guest stays paused') server.power = 3;
}

/** Nova releases the source just after it has completed a migration. After a late abort, a poll shall fall in between. */
const LATE_RELEASE_MS = 10_000;

function finish(world: World, { of: uuid }: Event): void {
  const migration = world.migration(uuid);
  const { fault, from } = migration;
  const server = world.server(migration.server);
  if (fault === 'allocation left')
    world.record({ what: 'allocation left', consumer: uuid, hypervisor: world.nameOf(from) });
  else if (migration.aborting) world.plan(LATE_RELEASE_MS, 'live release', uuid);
  else world.unbook(uuid);
  if (fault === 'completed, not moved' && server !== undefined) server.task = null;
  enterStatus(world, migration, fault === 'failed, but moved' ? 'failed' : 'completed');
  recordEnd(world, migration);
  startNextQueued(world, from);
}

/** The guest has died and runs on neither host. */
function lose(world: World, { of: uuid }: Pick<Event, 'of'>): void {
  const migration = world.migration(uuid);
  const server = world.server(migration.server);
  if (server?.domain == null) return;
  server.domain.running = false;
  server.vmState = 'error';
  server.updatedAt = world.now;
  world.record({ what: 'guest died', server: server.id, hypervisor: world.nameOf(migration.from) });
  end(world, migration, 'error');
}

function recordEnd(world: World, { server, from, status, kind }: SimulatedMigration): void {
  world.record({ what: 'migration ended', server, from: world.nameOf(from), kind, status });
}

function rollBack(world: World, { of: uuid, with: status }: Event): void {
  end(world, world.migration(uuid), status === 'cancelled' ? 'cancelled' : 'failed');
}

function end(world: World, migration: SimulatedMigration, status: 'error' | 'failed' | 'cancelled'): void {
  restoreAllocation(world, migration);
  enterStatus(world, migration, status);
  const server = world.server(migration.server);
  if (server !== undefined) {
    server.task = null;
    if (migration.fault === 'left in ERROR' || migration.fault === 'Neutron down') server.vmState = 'error';
    server.updatedAt = world.now;
  }
  recordEnd(world, migration);
  startNextQueued(world, migration.from);
}

/** Returns the allocation on the source to the server. */
function restoreAllocation(world: World, { uuid, server, from }: SimulatedMigration): void {
  const sizes = sizesFor(world, server);
  world.unbook(uuid);
  if (sizes !== undefined) world.book(server, { host: from, ...sizes });
}

function startNextQueued(world: World, from: string): void {
  const next = world.state.migrations.find(
    (migration) => migration.from === from && migration.status === 'queued' && !migration.aborting,
  );
  if (next !== undefined) world.plan(stepMs(world), 'live prepare', next.uuid);
}

function sizesFor(world: World, id: string) {
  const server = world.server(id);
  return server && sizesOf(world.flavorOf(server));
}

/** Called once per migration. */
function faultOf(world: World, server: SimulatedServer, host: string): MigrationFault | undefined {
  const { id, metadata } = server;
  const requestedFault = world.state.faults.migrations[id] ?? faultInMetadata(metadata);
  if (requestedFault !== undefined) return requestedFault;
  const rule = shouldFail(world, 'migration', { hypervisor: world.nameOf(host), server });
  return rule?.what === 'slow' ? (rule.seconds ?? 0) : rule?.what;
}
