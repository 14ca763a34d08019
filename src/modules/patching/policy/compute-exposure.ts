/**
 * The exposure of servers, computed from the cloud's network. A server is `internal` only if no packet from the
 * Internet can reach it, apart from ICMP, and `exposed` only if Neutron shows the whole path.
 */
import { interner } from '../../../common/intern.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import { AT_REST } from '../../openstack/fleet/cloud.ts';
import type {
  IngressRule,
  NetworkTopology,
  PortForwarding,
  PortRange,
} from '../../openstack/fleet/network.ts';
import { ALL_PORTS, type Exposure, type ExposureSettings } from './exposure.ts';
import { type InboundPath, inboundPaths } from './inbound-paths.ts';
import { ipRangeOf, ipVersionOf, overlapsAny, PUBLIC_ADDRESSES, subtractRanges } from './ip-ranges.ts';

export type ExposureLookup = (server: Pick<Server, 'id' | 'projectId' | 'status' | 'addresses'>) => Exposure;

/** Traffic from the Internet that a port accepts. */
interface Opening extends Pick<IngressRule, 'protocol' | 'ports'> {
  readonly restricted: boolean;
  readonly doubt?: string;
}
type OpeningsByGroup = ReadonlyMap<string, readonly (Opening & Pick<IngressRule, 'ipVersion'>)[]>;

const UNFILTERED: Opening = { protocol: 'any', ports: ALL_PORTS, restricted: false };
const HIDDEN_GROUP = 'Neutron does not show all security groups and address groups of the server';
const INTERNAL: Exposure = { state: 'internal' };
const NO_PORTS: Exposure = { state: 'unknown', why: 'Neutron shows no ports for the server' };
const STOPPED: Exposure = { state: 'unknown', why: 'the server is not running, but has open ports' };
const BALANCED: Exposure = {
  state: 'unknown',
  why: 'the server may be behind a public load balancer in its project',
};

export function computeExposure(topology: NetworkTopology, settings: ExposureSettings): ExposureLookup {
  const paths = inboundPaths(topology, settings);
  const groups = openingsByGroup(topology, settings);
  const share = interner<Exposure>();
  const byDevice = new Map(topology.ports.map(({ deviceId }) => [deviceId, INTERNAL]));
  for (const [id, own] of Map.groupBy(paths, ({ port }) => port.deviceId))
    byDevice.set(id, share(summarize(own.flatMap((path) => openingsOn(path, groups)))));
  const balanced = paths.filter(({ port }) => port.isLoadBalancer).map(({ port }) => port.projectId);
  return lookupIn(byDevice, new Set(balanced));
}

/** A function of its own, so that the result does not keep the topology in memory. */
function lookupIn(byDevice: ReadonlyMap<string, Exposure>, balanced: ReadonlySet<string>): ExposureLookup {
  return ({ id, projectId, status, addresses }) => {
    const exposure = byDevice.get(id);
    if (exposure === undefined) return addresses === undefined && status !== 'UNKNOWN' ? INTERNAL : NO_PORTS;
    if (exposure.state === 'exposed' && AT_REST.has(status)) return STOPPED;
    return exposure.state === 'internal' && balanced.has(projectId) ? BALANCED : exposure;
  };
}

function openingsByGroup(topology: NetworkTopology, { trustedSources }: ExposureSettings): OpeningsByGroup {
  const internet = subtractRanges(PUBLIC_ADDRESSES, trustedSources.map(ipRangeOf));
  const members = prefixesByGroup(topology);
  const openingsOf = ({ source, ...rule }: IngressRule) => {
    const prefixes = 'prefix' in source ? [source.prefix] : members.get(source.group);
    if (prefixes === undefined) return [{ ...rule, restricted: true, doubt: HIDDEN_GROUP }];
    const outside = [...prefixes].filter(
      (prefix) => ipVersionOf(prefix) === rule.ipVersion && overlapsAny(ipRangeOf(prefix), internet),
    );
    return outside.length === 0 ? [] : [{ ...rule, restricted: !outside.some((one) => one.endsWith('/0')) }];
  };
  return new Map(topology.securityGroups.map(({ id, ingress }) => [id, ingress.flatMap(openingsOf)]));
}

/** A remote group includes the allowed address pairs of its members: one with 0.0.0.0/0 admits everybody. */
function prefixesByGroup({
  ports,
  securityGroups,
  addressGroups,
}: NetworkTopology): Map<string, Set<string>> {
  const prefixes = new Map(addressGroups.map(({ id, addresses }) => [id, new Set(addresses)]));
  for (const { id } of securityGroups) prefixes.set(id, new Set());
  for (const port of ports)
    for (const prefix of port.allowedAddresses) {
      const [first, last] = ipRangeOf(prefix);
      // A single address belongs to the member itself.
      if (first < last) for (const id of port.securityGroups) prefixes.get(id)?.add(prefix);
    }
  return prefixes;
}

function openingsOn({ port, address, forwarding, doubt }: InboundPath, groups: OpeningsByGroup): Opening[] {
  if (!port.enabled) return [];
  const ofGroup = (id: string): readonly Opening[] =>
    groups.get(id)?.filter(({ ipVersion }) => ipVersion === ipVersionOf(address)) ?? [
      { ...UNFILTERED, doubt: HIDDEN_GROUP },
    ];
  return (port.filtered ? port.securityGroups.flatMap(ofGroup) : [UNFILTERED])
    .flatMap((opening) => (forwarding ? forwarded(opening, forwarding) : [opening]))
    .filter(({ protocol }) => protocol !== 'icmp')
    .map((opening) => (doubt === undefined ? opening : { ...opening, doubt }));
}

/** The part of an opening that the forwarding leads to, with the ports as seen from outside. */
function forwarded(opening: Opening, { protocol, external, internal }: PortForwarding): Opening[] {
  const [from, to] = [Math.max(opening.ports[0], internal[0]), Math.min(opening.ports[1], internal[1])];
  if (from > to || (opening.protocol !== 'any' && opening.protocol !== protocol)) return [];
  const shift = external[0] - internal[0];
  return [
    { ...opening, protocol, ports: internal[0] === internal[1] ? external : [from + shift, to + shift] },
  ];
}

function summarize(openings: readonly Opening[]): Exposure {
  const certain = openings.filter(({ doubt }) => doubt === undefined);
  if (certain.length === 0) {
    const why = openings[0]?.doubt;
    return why === undefined ? INTERNAL : { state: 'unknown', why };
  }
  const portsOf = (wanted: 'tcp' | 'udp') =>
    merge(
      certain.filter(({ protocol }) => protocol === wanted || protocol === 'any').map(({ ports }) => ports),
    );
  const restricted = certain.every((opening) => opening.restricted);
  return { state: 'exposed', tcp: portsOf('tcp'), udp: portsOf('udp'), restricted };
}

function merge(ranges: readonly PortRange[]): PortRange[] {
  const merged: [number, number][] = [];
  for (const [from, to] of ranges.toSorted((a, b) => a[0] - b[0])) {
    const last = merged.at(-1);
    if (last !== undefined && from <= last[1] + 1) last[1] = Math.max(last[1], to);
    else merged.push([from, to]);
  }
  return merged;
}
