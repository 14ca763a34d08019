/** Power state of the hypervisors: heartbeats of compute services, reboots, and Nova's state after them. */

import { networkAgents, startNetworkAgent, stopNetworkAgent } from './api/network-agents.ts';
import type { RebootFault } from './faults.ts';
import { nextKernelOf } from './hosts/boot-loader.ts';
import { shouldFail } from './inject-failure.ts';
import { drawUuid } from './random.ts';
import type { Event, SimulatedHypervisor, SimulatedMigration } from './state.ts';
import type { Handlers, World } from './world.ts';

/** Nova's power state of a server that is shut down. */
const POWER_SHUTDOWN = 4;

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
  hypervisor.power = 'going down';
  world.plan(world.state.pace.stopMs, 'host stop', hypervisor.host);
  return true;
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
  stopAgent(world, hypervisor);
  for (const agent of networkAgents(hypervisor)) stopNetworkAgent(world, agent);
  hypervisor.power = 'off';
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
  if (faultOf(world, hypervisor) !== 'never back') {
    world.plan(world.state.pace.awayMs, 'host boot', host);
  }
}

function boot(world: World, { of: host }: Event): void {
  const hypervisor = world.hypervisor(host);
  const fault = faultOf(world, hypervisor);
  const kernel = fault === 'old kernel' ? hypervisor.boot.kernel : nextKernelOf(hypervisor);
  hypervisor.power = 'on';

  hypervisor.boot = {
    id: drawUuid(world.state),
    at: world.now,
    kernel,
    ...(fault !== undefined && { fault }),
  };
  hypervisor.boots += 1;
  if (fault === 'second service') hypervisor.serviceId = drawUuid(world.state);
  world.record({ what: 'booted', hypervisor: hypervisor.name, kernel });
  world.plan(world.state.pace.agentMs, 'host agent', host);
}

function startAll(world: World, hypervisor: SimulatedHypervisor): void {
  const fault = faultOf(world, hypervisor);
  if (fault !== 'no service') startAgent(world, hypervisor);
  const agents = networkAgents(hypervisor);
  for (const agent of fault === 'no network agent' ? agents.slice(1) : agents)
    startNetworkAgent(world, agent);
}

/** After its start, the compute service looks at its migrations and guests. */
function look(world: World, event: Event): void {
  for (const migration of liveMigrations(world)) {
    if (migration.from === event.of && migration.status === 'running')
      world.plan(0, 'live fail', migration.uuid);
  }
  noticeDeadGuests(world, event);
}

/** The compute service notices guests that do not run. Of their servers, only active ones become stopped. */
function noticeDeadGuests(world: World, { of: host }: Event): void {
  for (const server of world.aboard(host)) {
    const { domain, vmState, task } = server;
    const isKnownToBeDown = server.power === POWER_SHUTDOWN && vmState !== 'active';
    if (domain?.running || isKnownToBeDown || task !== null) continue;
    if (vmState === 'active') {
      server.vmState = 'stopped';
      const request = `req-stop-${server.id}-${world.now}`;
      world.state.actions?.push({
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
