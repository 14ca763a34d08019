/** Neutron's resources other than agents, as its API returns them. */
import type { NeutronLists, NeutronRow, SimulatedServer } from '../state.ts';

type Guest = Pick<SimulatedServer, 'id' | 'number' | 'projectId' | 'addresses'> &
  Partial<Pick<SimulatedServer, 'host' | 'vnicType' | 'lacksNetwork'>>;

/** One in eight of the first 2,000 servers is a web server with a floating IP. */
export function floatingIpOf({ number, addresses }: Guest): string | undefined {
  return addresses?.length && number % 8 === 0 && number <= 2000 ? `203.0.113.${number / 8}` : undefined;
}

/** One network behind one router. SSH is open within the cloud, and HTTPS on web servers to everybody. */
export function defaultNetwork<Server extends Guest>(
  servers: readonly Server[],
  isActive: (server: Server) => boolean = () => true,
): NeutronLists {
  return {
    networks: [
      { id: 'public', 'router:external': true, 'provider:physical_network': 'physnet1' },
      { id: 'internal', 'router:external': false, 'provider:physical_network': null },
    ],
    routers: [
      {
        id: 'router',
        admin_state_up: true,
        external_gateway_info: { network_id: 'public', enable_snat: true },
      },
    ],
    ports: [
      { ...portRow('router', ['172.16.255.254']), device_owner: 'network:router_interface' },
      ...servers
        .filter(({ lacksNetwork }) => !lacksNetwork)
        .map((server) => ({
          ...portRow(server.id, server.addresses ?? []),
          project_id: server.projectId,
          'binding:host_id': server.host ?? '',
          'binding:vnic_type': server.vnicType ?? 'normal',
          status: isActive(server) ? 'ACTIVE' : 'DOWN',
          security_groups: floatingIpOf(server) === undefined ? ['ssh'] : ['ssh', 'web'],
        })),
    ],
    floatingips: servers.filter(floatingIpOf).map((server) => ({
      id: `floating-${server.id}`,
      project_id: server.projectId,
      floating_ip_address: floatingIpOf(server),
      router_id: 'router',
      port_id: `port-${server.id}`,
      fixed_ip_address: server.addresses?.[0],
    })),
    'security-groups': [groupRow('ssh', 22, '172.16.0.0/16'), groupRow('web', 443, '0.0.0.0/0')],
    'address-groups': [],
  };
}

function portRow(device: string, addresses: readonly string[]): NeutronRow {
  return {
    id: `port-${device}`,
    network_id: 'internal',
    project_id: '',
    device_id: device,
    device_owner: 'compute:nova',
    admin_state_up: true,
    fixed_ips: addresses.map((address) => ({ subnet_id: 'internal', ip_address: address })),
    security_groups: [],
  };
}

function groupRow(id: string, port: number, prefix: string): NeutronRow {
  const rule = {
    direction: 'ingress',
    ethertype: 'IPv4',
    protocol: 'tcp',
    port_range_min: port,
    port_range_max: port,
    remote_ip_prefix: prefix,
    remote_group_id: null,
  };
  return { id, security_group_rules: [rule] };
}
