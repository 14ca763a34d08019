/** Random networks as Neutron lists them, with the site's settings. */
import { pickIndex, randomFrom } from '../../../../src/common/random.ts';

export type GeneratedNetwork = ReturnType<typeof generateNetwork>;
export type GeneratedPort = ReturnType<typeof portOn>;
export type GeneratedRule = ReturnType<typeof randomRule>;
type Dice = ReturnType<typeof diceFrom>;
type Segment = ReturnType<typeof randomSegment>;

export const SERVERS = ['s0', 's1', 's2', 's3', 's4', 's5', 's6', 's7'];
/** Rules and forwardings use no higher port, so that every case can be tried. */
export const HIGHEST_PORT = 6;

const GROUPS = ['g0', 'g1', 'g2', 'g3'];
const PREFIXES = {
  IPv4: [
    '0.0.0.0/0',
    '10.0.0.0/8',
    '10.0.0.0/7',
    '128.0.0.0/1',
    '192.0.2.9/24',
    '192.0.2.1/32',
    '172.16.0.0/12',
  ],
  IPv6: ['::/0', 'fd00::/8', '2001:db8:ffff::/48', 'fe80::/10'],
};

export function generateNetwork(seed: number) {
  const dice = diceFrom(seed);
  const { chance, oneOf, someOf } = dice;
  const networks = [0, 1, 2, 3].map((n) => randomSegment(dice, n));
  const routers = ['r0', 'r1'].map((id) => ({
    id,
    admin_state_up: chance(0.85),
    external_gateway_info: chance(0.8) ? { enable_snat: chance(0.6) } : null,
  }));
  const ports: GeneratedPort[] = [];
  const add = (device: string, segment = oneOf(networks)) => {
    ports.push(portOn(dice, segment, { device, number: ports.length + 1 }));
    return ports.at(-1)!;
  };
  for (const { id } of routers) for (const segment of someOf(networks.slice(1), 0.5)) add(id, segment);
  const interfaces = [...ports];
  const virtualIp = add('');
  for (const server of [...SERVERS, ...someOf(SERVERS, 0.2)]) {
    const port = add(server);
    const pairs = [virtualIp.fixed_ips[0]!.ip_address, '10.0.0.0/8', '0.0.0.0/0'];
    if (chance(0.12)) port.allowed_address_pairs.push({ ip_address: oneOf(pairs) });
    if (chance(0.1)) port.trunk_details.sub_ports.push({ port_id: add('trunk').id });
  }
  const floatingips = someOf(ports.slice(interfaces.length), 0.6).flatMap((port, n) => {
    const router = routers.find(
      ({ id, external_gateway_info: gateway }) =>
        gateway && interfaces.some((one) => one.device_id === id && one.network_id === port.network_id),
    );
    return router === undefined ? [] : [{ ...randomFloatingIp(dice, port, n), router_id: router.id }];
  });
  return {
    networks,
    routers,
    ports,
    floatingips,
    groups: GROUPS.map((id) => ({
      id,
      security_group_rules: someOf([1, 2, 3], 0.6).map(() => randomRule(dice)),
    })),
    addressGroup: { id: 'a0', addresses: someOf([...PREFIXES.IPv4, ...PREFIXES.IPv6], 0.2) },
    settings: {
      trustedSources: someOf(['192.0.2.0/24', '2001:db8:ffff::/48'], 0.3),
      publicAddresses: someOf(['172.20.0.0/16'], 0.3),
      blockedAddresses: someOf(['203.0.113.0/31'], 0.3),
    },
  };
}

function diceFrom(seed: number) {
  const random = randomFrom(seed);
  return {
    chance: (odds: number) => random() < odds,
    between: (least: number, most: number) => least + pickIndex(random, most - least + 1),
    oneOf: <T>(all: readonly T[]) => all[pickIndex(random, all.length)] as T,
    someOf: <T>(all: readonly T[], odds: number) => all.filter(() => random() < odds),
  };
}

function randomSegment({ chance, oneOf }: Dice, n: number) {
  return {
    id: `n${n}`,
    'router:external': n === 0,
    'provider:physical_network': n === 0 || chance(0.2) ? 'physnet1' : null,
    prefixes: [
      chance(n === 0 ? 0.7 : 0.25) ? `198.51.${100 + n}.` : `10.0.${n}.`,
      oneOf([`2001:db8:${n}::`, `fd00:${n}::`]),
    ],
  };
}

function portOn(
  { chance, someOf }: Dice,
  segment: Segment,
  { device, number }: { device: string; number: number },
) {
  const secured = chance(0.9);
  return {
    id: `p${number}`,
    network_id: segment.id,
    project_id: 'alpha',
    device_id: device,
    device_owner: '',
    admin_state_up: chance(0.93),
    fixed_ips: segment.prefixes
      .slice(0, chance(0.5) ? 2 : 1)
      .map((prefix) => ({ subnet_id: prefix, ip_address: `${prefix}${number}` })),
    port_security_enabled: secured,
    security_groups: secured ? someOf(GROUPS, 0.4) : [],
    allowed_address_pairs: [] as { ip_address: string }[],
    trunk_details: { sub_ports: [] as { port_id: string }[] },
  };
}

function randomFloatingIp({ chance, between, oneOf }: Dice, port: GeneratedPort, n: number) {
  const address = port.fixed_ips[0]!.ip_address;
  const forwards = chance(0.3);
  const [outside, inside, more] = [between(1, HIGHEST_PORT - 2), between(1, HIGHEST_PORT - 2), between(0, 2)];
  const forwarding = {
    id: 'forwarding',
    protocol: oneOf(['tcp', 'udp']),
    internal_port_id: port.id,
    internal_ip_address: address,
    external_port_range: `${outside}:${outside + more}`,
    internal_port_range: `${inside}:${inside + oneOf([0, more])}`,
  };
  return {
    id: `f${n}`,
    floating_ip_address: `${chance(0.8) ? '203.0.113' : '172.20.0'}.${n}`,
    port_id: forwards ? null : port.id,
    fixed_ip_address: forwards ? null : address,
    port_forwardings: forwards ? [forwarding] : [],
  };
}

function randomRule({ chance, between, oneOf }: Dice) {
  const ethertype = chance(0.7) ? 'IPv4' : 'IPv6';
  const hasPorts = chance(0.6);
  const first = between(1, HIGHEST_PORT);
  const remote = oneOf(['anybody', 'prefix', 'prefix', 'group', 'addresses']);
  return {
    direction: chance(0.85) ? 'ingress' : 'egress',
    ethertype,
    protocol: oneOf(hasPorts ? ['tcp', '6', 'udp', '17', 'sctp'] : [null, '0', 'tcp', 'icmp', '1']),
    port_range_min: hasPorts ? first : null,
    port_range_max: hasPorts ? between(first, HIGHEST_PORT) : null,
    remote_ip_prefix: remote === 'prefix' ? oneOf(PREFIXES[ethertype]) : null,
    remote_group_id: remote === 'group' ? oneOf(GROUPS) : null,
    remote_address_group_id: remote === 'addresses' ? 'a0' : null,
  };
}
