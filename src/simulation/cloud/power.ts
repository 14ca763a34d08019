/** Power state of the hypervisors: heartbeats of compute services, reboots, and Nova's state after them. */

import { networkAgents, startNetworkAgent, stopNetworkAgent } from './api/network-agents.ts';
import { reportCpu } from './cpus.ts';
import type { RebootFault } from './faults.ts';
import { nextKernelOf, updateGrub } from './hosts/boot-loader.ts';
import { updatedQemuOf } from './hosts/packages.ts';
import { shouldFail } from './inject-failure.ts';
import { driversOf, exposeToKernel } from './kernel-faults.ts';
import { drawUuid } from './random.ts';
import type { Event, SimulatedHypervisor, SimulatedMigration } from './state.ts';
import type { Handlers, World } from './world.ts';

/** Nova's power state of a server that is shut down. */
const POWER_SHUTDOWN = 4;
const POWER_RUNNING = 1;
/** The `monitoring_interval` of Masakari's host monitor, which may miss a shorter absence. */
const HOST_MONITOR_MS = 60_000;
const REMEMBERED_BOOTS = 10;
/** Nova's number for the QEMU of the next release of a system. */
const NEXT_QEMU = 10_000_002;

/** Time of the latest heartbeat. The first one comes one interval after the service has started. */
export function heardAt(world: World, { agent }: SimulatedHypervisor): number {
  if (agent.since === null) return agent.heardAt;
  const { heartbeatMs } = world.state.pace;
  const beats = Math.floor((world.now - agent.since) / heartbeatMs);
  return beats === 0 ? agent.heardAt : agent.since + beats * heartbeatMs;
}

/** The state according to Nova, which lags behind. */
export function isUp(world: World, hypervisor: SimulatedHypervisor): boolean {
  return !hypervisor.forcedDown && world.now - heardAt(world, hypervisor) <= world.state.pace.downAfterMs;
}

/** Whether the compute service responds to Nova's calls. */
export function answers({ agent }: SimulatedHypervisor): boolean {
  return agent.since !== null;
}

/** Has the effect of a crash or `systemctl stop`; guests keep running. */
export function stopAgent(world: World, hypervisor: SimulatedHypervisor): void {
  hypervisor.agent = { since: null, heardAt: heardAt(world, hypervisor) };
  world.changed();
}

export function startAgent(world: World, hypervisor: SimulatedHypervisor): void {
  if (hypervisor.agent.since !== null || hypervisor.power === 'off') return;
  hypervisor.agent = { since: world.now, heardAt: hypervisor.agent.heardAt };
  reportCpu(world, hypervisor);
  world.record({ what: 'service up', hypervisor: hypervisor.name, id: hypervisor.serviceId });
  world.plan(world.state.pace.lookMs, 'host look', hypervisor.host);
}

/** Returns false if the machine refuses. Has no effect while the machine is already going down. */
export function reboot(world: World, hypervisor: SimulatedHypervisor): boolean {
  if (hypervisor.power !== 'on') return true;
  const { name } = hypervisor;
  hypervisor.rebootFault = shouldFail(world, 'reboot', { hypervisor: name })?.what;
  const fault = faultOf(world, hypervisor);
  world.record({ what: fault === 'denied' ? 'reboot refused' : 'reboot asked', hypervisor: name });
  if (fault === 'denied') return false;
  if (fault === 'ignored') return true;
  beginShutdown(world, hypervisor);
  return true;
}

/** The machine shuts down in an orderly way, and then boots again. */
export function beginShutdown(world: World, hypervisor: SimulatedHypervisor): void {
  hypervisor.power = 'going down';
  world.plan(world.state.pace.stopMs, 'host stop', hypervisor.host);
}

function faultOf(world: World, { name, rebootFault }: SimulatedHypervisor): RebootFault | undefined {
  return world.state.faults.reboots[name] ?? rebootFault;
}

export const hostHandlers = {
  'host stop': stop,
  'host boot': boot,
  'host agent': (world, { of }) => startAll(world, world.hypervisor(of)),
  'host look': look,
  'host notice': noticeDeadGuests,
} satisfies Partial<Handlers>;

function stop(world: World, { of: host }: Event): void {
  const hypervisor = world.hypervisor(host);
  if (hypervisor.power === 'going down') hypervisor.boot = { ...hypervisor.boot, shutDownAt: world.now };
  cutPower(world, hypervisor);
  if (faultOf(world, hypervisor) !== 'never back') scheduleBoot(world, hypervisor);
}

/** Starts a machine that is off, as a person or a watchdog would. */
export function powerOn(world: World, hypervisor: SimulatedHypervisor): void {
  const { host, power } = hypervisor;
  const isBooting = world.state.events.some(({ what, of }) => what === 'host boot' && of === host);
  if (power !== 'off' || isBooting) return;
  hypervisor.rebootFault = undefined;
  scheduleBoot(world, hypervisor);
}

/** A machine that lacks its network driver cannot be told from one that stays off. */
function scheduleBoot(world: World, hypervisor: SimulatedHypervisor): void {
  const needed = hypervisor.setup?.drivers ?? [];
  const drivers = driversOf(world, hypervisor, nextKernelOf(hypervisor));
  if (needed.every((name) => drivers.includes(name)))
    world.plan(world.state.pace.awayMs, 'host boot', hypervisor.host);
}

/** As `poweroff`: libvirt-guests shuts the guests down, and the compute service still reports that before it ends. */
export function powerOff(world: World, hypervisor: SimulatedHypervisor): void {
  for (const { domain } of world.aboard(hypervisor.host)) if (domain !== null) domain.running = false;
  noticeDeadGuests(world, { of: hypervisor.host });
  cutPower(world, hypervisor);
}

/** Ends everything that runs on the machine. */
export function cutPower(world: World, hypervisor: SimulatedHypervisor): void {
  const { host } = hypervisor;
  hypervisor.power = 'off';
  stopAgent(world, hypervisor);
  for (const agent of networkAgents(hypervisor)) stopNetworkAgent(world, agent);
  const running = world.aboard(host).filter(({ domain }) => domain?.running === true);
  const { name } = hypervisor;
  world.record({ what: 'went down', hypervisor: name, guests: running.map(({ id }) => id) });
  for (const { id, domain } of running) {
    if (domain !== null) domain.running = false;
    world.record({ what: 'guest died', server: id, hypervisor: name });
  }
  for (const migration of liveMigrations(world)) {
    if (migration.from === host || migration.to === host) world.forget(migration.uuid);
    if (migration.to === host && migration.from !== host) world.plan(1000, 'live fail', migration.uuid);
  }
  if (world.state.masakari !== undefined) world.plan(HOST_MONITOR_MS, 'masakari look', host);
}

/** Erases the disks of a machine that is off, with all that is on them, and installs the next release of its system. */
export function installSystem(world: World, hypervisor: SimulatedHypervisor): void {
  const servers = world.aboard(hypervisor.host).map(({ id }) => id);
  world.record({ what: 'erased', hypervisor: hypervisor.name, servers });
  hypervisor.installations = (hypervisor.installations ?? 0) + 1;
  hypervisor.qemu = NEXT_QEMU;
  hypervisor.qemuLogs = {};
  takeBackUpdates(hypervisor);
  world.changed();
}

/** An image is older than its mirror, so the new system lacks the newest version of whatever that offers. */
function takeBackUpdates(hypervisor: SimulatedHypervisor): void {
  const { mirror = {}, updated = {} } = hypervisor.packages ?? {};
  const older = hypervisor.kernels.filter((kernel) => kernel !== mirror.kernel);
  if (older.length > 0) hypervisor.kernels = older;
  const kept = Object.entries(updated).filter(([name, { version }]) => mirror[name] !== version);
  hypervisor.packages = { ...hypervisor.packages, updated: Object.fromEntries(kept) };
  updateGrub(hypervisor);
}

function boot(world: World, { of: host }: Event): void {
  const hypervisor = world.hypervisor(host);
  if (hypervisor.installsAtBoot) installSystem(world, hypervisor);
  const fault = faultOf(world, hypervisor);
  const kernel = fault === 'old kernel' ? hypervisor.boot.kernel : nextKernelOf(hypervisor);
  hypervisor.power = 'on';

  hypervisor.earlierBoots = [...(hypervisor.earlierBoots ?? []), hypervisor.boot].slice(-REMEMBERED_BOOTS);
  hypervisor.boot = {
    id: drawUuid(world.state),
    at: world.now,
    kernel,
    ...(fault !== undefined && { fault }),
  };
  hypervisor.boots += 1;
  if (fault === 'second service') hypervisor.serviceId = drawUuid(world.state);
  world.record({ what: 'booted', hypervisor: hypervisor.name, kernel, qemu: updatedQemuOf(hypervisor) });
  world.plan(world.state.pace.agentMs, 'host agent', host);
}

function startAll(world: World, hypervisor: SimulatedHypervisor): void {
  if (hypervisor.power === 'off') return;
  const fault = faultOf(world, hypervisor);
  if (fault !== 'no service') startAgent(world, hypervisor);
  if (fault !== 'no service' && world.state.resumesGuests) resumeGuests(world, hypervisor);
  const agents = networkAgents(hypervisor);
  for (const agent of fault === 'no network agent' ? agents.slice(1) : agents)
    startNetworkAgent(world, agent);
}

/** Nova changes nothing in its records of these servers. */
function resumeGuests(world: World, { host, name }: SimulatedHypervisor): void {
  for (const server of world.aboard(host)) {
    if (server.power !== POWER_RUNNING || server.domain?.running) continue;
    world.run(server, { host, running: true });
    world.record({ what: 'guest resumed', server: server.id, hypervisor: name });
    exposeToKernel(world, server);
  }
}

/** After its start, the compute service looks at its migrations and guests. */
function look(world: World, event: Event): void {
  for (const migration of liveMigrations(world)) {
    if (migration.from === event.of && migration.status === 'running')
      world.plan(0, 'live fail', migration.uuid);
  }
  if (!world.state.skipsPowerSync) noticeDeadGuests(world, event);
}

/**
 * The compute service notices guests that do not run. Of their servers, active and paused ones become stopped. It writes through
 * Nova's conductor, so Nova learns nothing while it is down or cut off from the message bus.
 */
function noticeDeadGuests(world: World, { of: host }: Pick<Event, 'of'>): void {
  if (!answers(world.hypervisor(host))) return;
  for (const server of world.aboard(host)) {
    const { domain, vmState, task } = server;
    const isStoppedByNova = vmState === 'active' || vmState === 'paused';
    const isKnownToBeDown = server.power === POWER_SHUTDOWN && !isStoppedByNova;
    if (domain?.running || isKnownToBeDown || task !== null) continue;
    if (isStoppedByNova) {
      server.vmState = 'stopped';
      const request = `req-stop-${server.id}-${world.now}`;
      world.state.actions.push({
        server: server.id,
        action: 'stop',
        request,
        user: null,
        project: null,
        at: world.now,
      });
    }
    server.power = POWER_SHUTDOWN;
    server.updatedAt = world.now;
  }
}

function liveMigrations({ state }: World): SimulatedMigration[] {
  return state.migrations.filter(
    ({ kind, status }) =>
      kind === 'live-migration' && ['accepted', 'queued', 'preparing', 'running'].includes(status),
  );
}
