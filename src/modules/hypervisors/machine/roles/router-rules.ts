/** Which routers and networks would lose their last agent with a host, and where routers can go instead. */
import { formatCount } from '../../../../common/format.ts';
import { agentsOn, type Router, type RoutingAgent } from '../../../openstack/fleet/host-services.ts';

/** The agents that keep working while these hosts are down. */
export function remainingAgents(agents: readonly RoutingAgent[], down: readonly string[]): RoutingAgent[] {
  const lost = new Set(down.flatMap((name) => agentsOn(agents, name)));
  return agents.filter((agent) => agent.isWorking && !lost.has(agent));
}

/** The routers that an OVN gateway may be carrying, and that no remaining gateway can take over. */
export function routersCutOff(
  gateway: RoutingAgent,
  remaining: readonly RoutingAgent[],
  routers: readonly Router[],
): Router[] {
  return routers.filter((router) => {
    if (!mayCarry(gateway, router)) return false;
    const others = remaining.filter((agent) => mayCarry(agent, router));
    return others.length === 0 || networksCutOff(gateway, others).length > 0;
  });
}

/** The physical networks of an OVN gateway to which none of the other gateways is connected. */
export function networksCutOff(gateway: RoutingAgent, others: readonly RoutingAgent[]): string[] {
  const served = others.flatMap(({ physicalNetworks }) => physicalNetworks);
  return gateway.physicalNetworks.filter((network) => !served.includes(network));
}

/**
 * Whether the remaining gateways can take over any router from a gateway, so that the routers need not be listed: each of
 * its zones has other gateways to all of its networks.
 */
export function isFullyCovered(gateway: RoutingAgent, remaining: readonly RoutingAgent[]): boolean {
  // One imaginary router has no zone, and there is another for each zone of the gateway.
  const sampleRouters = [[], ...gateway.zones.map((zone) => [zone])].map((zones) => ({
    id: '',
    name: '',
    zones,
  }));
  return routersCutOff(gateway, remaining, sampleRouters).length === 0;
}

function mayCarry({ kind, zones }: RoutingAgent, router: Router): boolean {
  return (
    kind === 'gateway' && (router.zones.length === 0 || router.zones.some((zone) => zones.includes(zone)))
  );
}

/** The agents that can take over the routers of an L3 agent. */
export function substitutesFor(agent: RoutingAgent, remaining: readonly RoutingAgent[]): RoutingAgent[] {
  return remaining.filter(({ kind, zones }) => kind === agent.kind && zones[0] === agent.zones[0]);
}

/**
 * Why an L3 agent cannot carry all of its routers yet; undefined if it can. An agent reports that it is alive before it
 * has set up any router, and Neutron shows a router as `standby` on it all the while.
 */
export function whyNotSetUp({ host, routersSetUp }: RoutingAgent, routers: number): string | undefined {
  if ((routersSetUp ?? 0) >= routers) return undefined;
  if (routersSetUp === undefined)
    return `the L3 agent on ${host} does not report how many routers it has set up`;
  return `the L3 agent on ${host} has set up only ${routersSetUp} of its ${formatCount(routers, 'router')}`;
}
