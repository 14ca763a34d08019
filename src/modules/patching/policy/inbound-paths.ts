/** The paths on which packets from the Internet arrive at Neutron's ports, before security groups filter them. */
import type { NetworkPort, NetworkTopology, PortForwarding } from '../../openstack/fleet/network.ts';
import type { ExposureSettings } from './exposure.ts';
import { ipRangeOf, ipVersionOf, overlapsAny, PUBLIC_ADDRESSES, subtractRanges } from './ip-ranges.ts';

export interface InboundPath {
  readonly port: NetworkPort;
  /** The destination after NAT. */
  readonly address: string;
  readonly forwarding?: PortForwarding;
  /** Why Neutron cannot tell whether packets take this path. */
  readonly doubt?: string;
}

type IsPublic = (address: string) => boolean;

export function inboundPaths(topology: NetworkTopology, settings: ExposureSettings): InboundPath[] {
  const reachable = subtractRanges(
    [...PUBLIC_ADDRESSES, ...settings.publicAddresses.map(ipRangeOf)],
    settings.blockedAddresses.map(ipRangeOf),
  );
  const isPublic: IsPublic = (address) => overlapsAny(ipRangeOf(address), reachable);
  const paths = [...floatingPaths(topology, isPublic), ...routedPaths(topology, isPublic)];
  return [...paths, ...virtualIpPaths(topology, paths)];
}

function floatingPaths({ ports, routers, floatingIps }: NetworkTopology, isPublic: IsPublic): InboundPath[] {
  const byId = new Map(ports.map((port) => [port.id, port]));
  const disabled = new Set(routers.filter(({ enabled }) => !enabled).map(({ id }) => id));
  return floatingIps
    .filter(({ address, routerId }) => isPublic(address) && !disabled.has(routerId))
    .flatMap(({ targets }) => targets)
    .flatMap(({ portId, ...target }) => {
      const port = byId.get(portId);
      return port === undefined ? [] : [{ port, ...target }];
    });
}

/** To public addresses on the ports themselves. */
function routedPaths(topology: NetworkTopology, isPublic: IsPublic): InboundPath[] {
  const kinds = new Map(topology.networks.map(({ id, kind }) => [id, kind]));
  const { routedSubnets, withRouter } = routingOf(topology);
  return topology.ports.flatMap((port) => {
    const kind = kinds.get(port.networkId);
    if (kind === 'virtual' && !withRouter.has(port.networkId)) return [];
    const isRouted = (subnetId: string) => kind === 'external' || routedSubnets.has(subnetId);
    const possible = (address: string): InboundPath => ({
      port,
      address,
      doubt: `Neutron does not show whether ${address} is routed to the server`,
    });
    return [
      ...port.fixedIps
        .filter(({ address }) => isPublic(address))
        .map(({ subnetId, address }) => (isRouted(subnetId) ? { port, address } : possible(address))),
      ...port.allowedAddresses.filter(isPublic).map(possible),
    ];
  });
}

/** Subnets that a router connects to the outside without NAT, and networks with any working router. */
function routingOf({ ports, routers }: NetworkTopology) {
  const working = new Map(routers.filter(({ enabled }) => enabled).map((router) => [router.id, router]));
  const routedSubnets = new Set<string>();
  const withRouter = new Set<string>();
  for (const { deviceId, networkId, fixedIps } of ports) {
    const router = working.get(deviceId);
    if (router === undefined) continue;
    withRouter.add(networkId);
    // Neutron never translates IPv6.
    for (const { subnetId, address } of fixedIps)
      if (router.gateway && (!router.gateway.snat || ipVersionOf(address) === 6)) routedSubnets.add(subnetId);
  }
  return { routedSubnets, withRouter };
}

/** To the ports that may take over the address of another, as with keepalived. */
function virtualIpPaths({ ports }: NetworkTopology, paths: readonly InboundPath[]): InboundPath[] {
  const byNetwork = Map.groupBy(
    paths.map((path) => ({ path, range: ipRangeOf(path.address) })),
    ({ path }) => path.port.networkId,
  );
  const candidates = ports.filter(
    ({ filtered, allowedAddresses }) => !filtered || allowedAddresses.length > 0,
  );
  const alike = Map.groupBy(candidates, (port) =>
    [port.networkId, port.filtered, ...port.allowedAddresses].join(),
  );
  return [...alike.values()].flatMap((holders) => {
    const { networkId, filtered, allowedAddresses } = holders[0]!;
    const allowed = allowedAddresses.map(ipRangeOf);
    const shared = (byNetwork.get(networkId) ?? []).filter(
      ({ path, range }) => overlapsAny(range, allowed) || (!filtered && path.port.deviceId === ''),
    );
    // Security groups treat paths of one kind the same, and a large network has thousands.
    const kinds = new Map(
      shared.map(({ path }) => [JSON.stringify([ipVersionOf(path.address), path.forwarding]), path]),
    );
    return holders.flatMap((port) =>
      [...kinds.values()].map((path) => ({
        ...path,
        port,
        doubt: `the server may hold the virtual IP ${path.address}`,
      })),
    );
  });
}
