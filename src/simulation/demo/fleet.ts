/** Creates the simulated cloud of the demo. */

import { DAY_MS } from '../../common/time/duration.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import type { FleetFile } from '../../modules/openstack/fleet/fleet-file.ts';
import { agentsOf } from '../cloud/api/network-agents.ts';
import { HANDLERS } from '../cloud/event-handlers.ts';
import { worldOf } from '../cloud/from-fleet.ts';
import { NEW_KERNEL, OLD_KERNEL, seedWorld } from '../cloud/seed.ts';
import type { SimulatedHypervisor, SimulatedServer, SimulatorState } from '../cloud/state.ts';
import { PACE, type SimulatedTimings } from '../cloud/timings.ts';

export interface FleetOptions {
  readonly seed: number;
  readonly hypervisors: number;
  readonly servers: number;
  readonly at: EpochMs;
}

/** The demo leaves this hypervisor for its visitor to patch. */
export const PRACTICE_HOST = 'hv01';

/** Physical machines on a busy network. The APIs answer at once, so that the daemon's own checks need no time. */
const MACHINES = { stopMs: 5000, awayMs: 285_000, agentMs: 10_000, mbPerSecond: 600, tokenMs: 30 * DAY_MS };

/**
 * A cloud with a bit of everything: empty hypervisors, some to drain, one whose servers cannot move, and one that
 * somebody else has disabled. That one and the other GPU hypervisors already run the new kernel.
 * The same options always give the same cloud.
 */
export function seedFleet(options: FleetOptions): SimulatorState {
  const { state } = seedWorld({ ...options, pace: MACHINES }, HANDLERS);
  const hosts = Object.values(state.hypervisors);
  const withGpus = hosts.filter(({ stock, disabled }) => stock.gpus > 0 && !disabled);
  const [, ...otherGpuHosts] = withGpus.toSorted((a, b) => gpuServersOn(state, b) - gpuServersOn(state, a));
  for (const host of hosts) {
    const isPatched = host.disabled || otherGpuHosts.includes(host);
    if (isPatched) host.boot = { ...host.boot, kernel: NEW_KERNEL };
    host.kernels = isPatched ? [OLD_KERNEL, NEW_KERNEL] : [OLD_KERNEL];
    host.packages = { mirror: { kernel: OLD_KERNEL } };
  }
  // Three hypervisors also run Ceph, so that their reboots show how Nightshift handles it.
  for (const host of hosts.slice(0, 3)) host.setup = { services: ['ceph-osd'] };
  return state;
}

/** A copy of the visitor's cloud, whose migrations are as fast as the file says. */
export function copyFleet(fleet: FleetFile, { seed, at }: Pick<FleetOptions, 'seed' | 'at'>): SimulatorState {
  const { mbPerSecond: _, ...pace } = MACHINES;
  const { state } = worldOf(fleet, { seed, at, pace }, HANDLERS);
  // A fleet file has no network agents, and a Neutron without any looks like a missing permission.
  for (const host of Object.values(state.hypervisors))
    if (host.power === 'on')
      host.networkAgents = agentsOf(host.number, { at, reportMs: state.pace.reportMs });
  return state;
}

const SERVICES = [
  'nginx',
  'apache2',
  'chrony',
  'cron',
  'docker',
  'haproxy',
  'postfix',
  'rsyslog',
  'ssh',
  'chronyd',
  'httpd',
  'mariadb',
  'mysql',
  'postgresql',
  'memcached',
  'redis-server',
];

/** Adds machines with common services, for jobs that work on an inventory. */
export function withHosts(
  state: SimulatorState,
  hosts: readonly { readonly name: string }[],
): SimulatorState {
  const taken = new Set(Object.values(state.hypervisors).map(({ name }) => name));
  const added = hosts.filter(({ name }) => !taken.has(name));
  const blank = seedWorld({ seed: 0, hypervisors: added.length, servers: 0, at: state.at }, HANDLERS);
  const otherMachines = Object.values(blank.state.hypervisors).map((machine, index): SimulatedHypervisor => {
    const { name } = added[index]!;
    const units = Object.fromEntries(SERVICES.map((service) => [service, 'active'] as const));
    return { ...machine, name, host: name, networkAgents: [], units };
  });
  return { ...state, otherMachines };
}

/** Puts the new kernel on the mirror of every hypervisor. */
export function publishKernel({ hypervisors }: SimulatorState): void {
  for (const host of Object.values(hypervisors))
    host.packages = { ...host.packages, mirror: { kernel: NEW_KERNEL } };
}

/** The timings of machines that are `times` faster than those of the seeded cloud. */
export function fasterMachines(times: number): SimulatedTimings {
  const pace = { ...PACE, ...MACHINES };
  const shortened = (
    ['heartbeatMs', 'reportMs', 'stepMs', 'stopMs', 'awayMs', 'agentMs', 'lookMs'] as const
  ).map((key) => [key, Math.ceil(pace[key] / times)]);
  return { ...pace, ...Object.fromEntries(shortened), mbPerSecond: pace.mbPerSecond * times };
}

function gpuServersOn(state: SimulatorState, { host }: SimulatedHypervisor): number {
  return running(state, host).filter(({ flavor }) => flavor === 'g1.gpu').length;
}

function running({ servers }: SimulatorState, host: string): SimulatedServer[] {
  return Object.values(servers).filter((server) => server.host === host && server.domain?.running === true);
}
