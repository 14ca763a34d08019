/** The tenants' network with its hosts, and an observer on it of whom Nightshift knows nothing. */
import { z } from 'zod';
import type { HiddenFault } from '../../../contract/cloud/guest-signs.ts';
import { cloud, session } from '../../lab/support/cloud.ts';
import { note, waitUntil } from '../../lab/support/diary.ts';
import { runAsRoot } from '../support/hosts.ts';

export const HOSTS = ['kv1', 'kv2'] as const;
export type Host = (typeof HOSTS)[number];

/** It runs no guests, so its pings reach them only through a tunnel. */
const OBSERVER = 'net1';
export const OBSERVER_ADDRESS = '203.0.113.5';
const OBSERVER_MAC = '02:00:00:00:02:05';

export function otherHost(host: Host): Host {
  return host === 'kv1' ? 'kv2' : 'kv1';
}

export async function setFault(host: Host, fault: HiddenFault | 'none'): Promise<void> {
  await runAsRoot(host, `fault '${fault}'`);
  note(`the fault of ${host} is now: ${fault}`);
}

export async function answersPing(address: string): Promise<boolean> {
  const script = `ping -c 1 -w 10 -s 1400 ${address} >/dev/null && echo yes || echo no`;
  return (await runAsRoot(OBSERVER, script)) === 'yes';
}

/** Waits for the hosts, and returns the id of the network, which is created on first use. */
export async function provideNetwork(): Promise<string> {
  await waitUntil('the hosts are up', async () => {
    const hypervisors = await cloud.hypervisors();
    const agents = await listIds('agents');
    return hypervisors.filter(({ up }) => up).length === HOSTS.length && agents.length > HOSTS.length;
  });
  return (await listIds('networks', { name: 'tenants' }))[0] ?? (await createNetwork());
}

async function createNetwork(): Promise<string> {
  const network = await create('network', { name: 'tenants', shared: true });
  const subnet = await create('subnet', { network_id: network, ip_version: 4, cidr: '203.0.113.0/24' });
  await addRouter(subnet);
  const port = await create('port', {
    network_id: network,
    mac_address: OBSERVER_MAC,
    fixed_ips: [{ ip_address: OBSERVER_ADDRESS }],
    port_security_enabled: false,
    'binding:host_id': OBSERVER,
  });
  await runAsRoot(
    OBSERVER,
    `ip link add tap-observer up type veth peer name observer address ${OBSERVER_MAC}
    sysctl -qw net.ipv4.conf.tap-observer.arp_ignore=8 net.ipv4.conf.tap-observer.rp_filter=1
    ip address add ${OBSERVER_ADDRESS}/24 dev observer
    ip link set observer up
    ovs-vsctl add-port br-int tap-observer -- set interface tap-observer external_ids:iface-id=${port}`,
  );
  return network;
}

/** Nothing is behind it, but it makes OVN watch the tunnels to its gateways. */
async function addRouter(subnet: string): Promise<void> {
  const outside = await create('network', {
    'router:external': true,
    'provider:network_type': 'flat',
    'provider:physical_network': 'physnet1',
  });
  await create('subnet', { network_id: outside, ip_version: 4, cidr: '10.0.0.0/24', enable_dhcp: false });
  const router = await create('router', { external_gateway_info: { network_id: outside } });
  const path = `/routers/${router}/add_router_interface`;
  await session({ service: 'network', method: 'PUT', path, body: { subnet_id: subnet } }, z.unknown());
}

/** Opens the default security group of each project that has a server. */
export async function allowPings(): Promise<void> {
  for (const group of await listIds('security-groups')) {
    const rule = { security_group_id: group, direction: 'ingress', protocol: 'icmp' };
    if ((await listIds('security-group-rules', rule)).length === 0) await create('security-group-rule', rule);
  }
}

const WithId = z.object({ id: z.string() });

async function create(kind: string, fields: object): Promise<string> {
  const key = kind.replaceAll('-', '_');
  const call = { service: 'network', method: 'POST', path: `/${kind}s`, body: { [key]: fields } } as const;
  return (await session(call, z.object({ [key]: WithId })))[key]!.id;
}

async function listIds(kinds: string, query: Record<string, string> = {}): Promise<string[]> {
  const key = kinds.replaceAll('-', '_');
  const call = { service: 'network', method: 'GET', path: `/${kinds}`, query } as const;
  return (await session(call, z.object({ [key]: z.array(WithId) })))[key]!.map(({ id }) => id);
}
