/** Neutron agents of the hypervisors, and how Neutron sees their state. */
import type { SimulatedHypervisor, SimulatedNetworkAgent } from '../state.ts';
import type { World } from '../world.ts';

const OVN = [
  ['OVN Controller agent', 'ovn-controller'],
  ['OVN Metadata agent', 'neutron-ovn-metadata-agent'],
] as const;
const OVS = [
  ['Open vSwitch agent', 'neutron-openvswitch-agent'],
  ['L3 agent', 'neutron-l3-agent'],
  ['DHCP agent', 'neutron-dhcp-agent'],
] as const;
/** Every nth hypervisor still uses Open vSwitch agents instead of OVN. */
const OVS_EVERY = 4;

/** Agents of the hypervisor with this number (from 1), each with its own reporting times. */
export function agentsOf(
  number: number,
  { at, reportMs }: { at: number; reportMs: number },
): SimulatedNetworkAgent[] {
  const kinds = number % OVS_EVERY === 0 ? OVS : OVN;
  return kinds.map(([kind, binary], place) => {
    const since = at - 3 * reportMs - Math.round((((number * 7 + place * 3) % 10) / 10) * reportMs);
    return { kind, binary, since, heardAt: since };
  });
}

/** Gives all hypervisors the switch and the main agent of one of Neutron's backends. */
export function installNetwork({ state, now }: World, backend: 'OVN' | 'ML2/OVS'): void {
  const hasOvn = backend === 'OVN';
  const [[kind, binary]] = hasOvn ? OVN : OVS;
  for (const host of Object.values(state.hypervisors)) {
    host.setup = { ...host.setup, hasBfd: hasOvn, hasMl2Ovs: !hasOvn };
    host.networkAgents = [{ kind, binary, since: now, heardAt: now }];
  }
}

export function networkAgents({
  networkAgents: agents = [],
}: SimulatedHypervisor): readonly SimulatedNetworkAgent[] {
  return agents;
}

/** Time of the latest report. An agent reports when it starts, and then regularly. */
export function reportedAt({ now, state }: World, { since, heardAt }: SimulatedNetworkAgent): number {
  if (since === null) return heardAt;
  const { reportMs } = state.pace;
  return since + Math.floor((now - since) / reportMs) * reportMs;
}

/** The state according to Neutron, which lags behind. */
export function isAlive(world: World, agent: SimulatedNetworkAgent): boolean {
  return world.now - reportedAt(world, agent) < world.state.pace.silentMs;
}

/** Has the effect of a crash or `systemctl stop`. */
export function stopNetworkAgent(world: World, agent: SimulatedNetworkAgent): void {
  agent.heardAt = reportedAt(world, agent);
  agent.since = null;
  world.changed();
}

export function startNetworkAgent(world: World, agent: SimulatedNetworkAgent): void {
  if (agent.since !== null) return;
  agent.since = world.now;
  world.changed();
}
