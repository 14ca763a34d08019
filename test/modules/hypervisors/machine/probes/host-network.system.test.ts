/** The network of a host across a reboot, with the real `ip` and sysfs. Each boot is a new network namespace. */
import { execFileSync, spawnSync } from 'node:child_process';
import { describe, expect, it } from 'vitest';
import { CONNECTIONS_PROBE } from '../../../../../src/modules/hypervisors/machine/probes/host-connections.ts';
import {
  checkState,
  type HostState,
  parseState,
} from '../../../../../src/modules/hypervisors/machine/probes/host-state.ts';

const NAMESPACES = ['--net', '--mount', 'sh', '-ec'];
const canMakeNetworks = spawnSync('unshare', [...NAMESPACES, 'ip link add type veth']).status === 0;

/** As Kayobe sets it up. Not every kernel has VLANs, so the tunnel network is a macvlan device. */
const HOST = `
mount -t sysfs none /sys
mount -t tmpfs none /run
ip link add breno1 mtu 9000 type bridge
ip link add p-breno1-phy mtu 9000 master breno1 type veth peer name p-breno1-ovs mtu 9000
ip link add breno1.30 link breno1 type macvlan
for link in lo breno1 p-breno1-phy p-breno1-ovs breno1.30; do ip link set $link up; done
ip address add 198.51.100.9/24 dev breno1
ip address add 192.0.2.9/24 dev breno1.30
ip address add 2001:db8:30::9/64 dev breno1.30 nodad
ip address add 203.0.113.9/32 dev lo
ip address add 2001:db8:ff::9/128 dev lo
ip route add default via 198.51.100.1
ip route add default via 2001:db8:30::1 proto static`;

const KEEPALIVED_CONF = `vrrp_instance public {
  virtual_ipaddress {
    203.0.113.200/28 dev breno1
  }
}`;

/** The state of the host after it has booted, and after `changes`. */
function boot(changes = ''): HostState {
  const probe = CONNECTIONS_PROBE.replace('/etc/keepalived/', '/run/');
  const script = `${HOST}\n${changes}\nset +e\n${probe}\necho state=told`;
  const stdout = execFileSync('unshare', [...NAMESPACES, script], { encoding: 'utf8' });
  return parseState({ exit: 0, stdout, stderr: '' }) as HostState;
}

function differences(before: HostState, after: HostState): string[] {
  return checkState(before, after).flatMap(({ acceptable = [] }) => acceptable);
}

describe.skipIf(!canMakeNetworks)('the network after a reboot', () => {
  it.each([
    ['ip link set breno1.30 mtu 8999', ['mtu:breno1.30']],
    ['ip link set p-breno1-ovs mtu 1500', ['mtu:p-breno1-ovs']],
    ['ip -4 address flush dev breno1.30', ['address:192.0.2.9/24']],
    [
      'ip link set breno1.30 down',
      ['address:192.0.2.9/24', 'address:2001:db8:30::9/64', 'route:2001:db8:30::1'],
    ],
    ['ip -4 address flush dev breno1.30; ip address add 192.0.2.9/24 dev breno1', ['address:192.0.2.9/24']],
    ['ip address del 203.0.113.9/32 dev lo', ['address:203.0.113.9/32']],
    ['ip address del 2001:db8:ff::9/128 dev lo', ['address:2001:db8:ff::9/128']],
    ['ip route del default', ['route:198.51.100.1']],
    ['ip route replace default via 192.0.2.1', ['route:198.51.100.1']],
    ['ip -6 route del default', ['route:2001:db8:30::1']],
    ['ip link del p-breno1-phy', expect.arrayContaining(['link:p-breno1-phy', 'link:p-breno1-ovs'])],
    ['ip link set p-breno1-phy nomaster', expect.arrayContaining(['link:p-breno1-phy'])],
  ])('fails the checks after `%s`', (change, expected) => {
    expect(differences(boot(), boot(change))).toEqual(expected);
  });

  it('says what is missing, and where', () => {
    const after = boot(
      'ip link set breno1.30 mtu 1500; ip -4 address flush dev breno1.30; ip route del default',
    );

    expect(checkState(boot(), after).map(({ name, saw }) => `${name}: ${saw}`)).toEqual([
      'network links: 3 as before',
      'MTUs: the MTU of breno1.30 is 1500 instead of 9000',
      'addresses: the address 192.0.2.9/24 of breno1.30 is missing',
      'default routes: the default IPv4 route via 198.51.100.1 is missing',
    ]);
  });

  it.each([
    ["Kolla's virtual address", 'ip address add 198.51.100.254/32 dev breno1'],
    ['a virtual address on a link without another', 'ip address add 203.0.113.77/32 dev p-breno1-ovs'],
    ['a virtual address in the subnet of the link', 'ip address add 198.51.100.254/24 dev breno1'],
    ['a virtual address on the loopback device', 'ip address add 203.0.113.254/32 dev lo'],
    ['a virtual IPv6 address', 'ip address add 2001:db8:30:0:1::fe/64 dev breno1.30 nodad'],
    ['a virtual IPv6 address on the loopback device', 'ip address add 2001:db8:ff::fe/128 dev lo'],
    [
      "a subnet and a route that are keepalived's",
      `echo '${KEEPALIVED_CONF}' >/run/keepalived.conf
      ip address add 203.0.113.200/28 dev breno1
      ip route add default via 203.0.113.193 metric 5 proto 18`,
    ],
    ['a lease', 'ip address add 203.0.113.130/28 dev breno1 valid_lft 600 preferred_lft 600'],
    ['an advertised route', 'ip route add default via fe80::1 dev breno1 proto ra metric 5'],
    [
      'a container',
      `ip netns add container
      ip link add podman0 up type bridge
      ip link add veth0 up master podman0 type veth peer name eth0 netns container
      ip -n container link set eth0 up
      ip address add 203.0.113.17/28 dev podman0`,
    ],
    [
      'a guest',
      `ip link add qbr3f2a up type bridge
      ip link add qvb3f2a up master qbr3f2a type veth peer name qvo3f2a
      ip link set qvo3f2a up
      ip tuntap add tap3f2a mode tap
      ip link set tap3f2a up master qbr3f2a`,
    ],
  ])('passes the checks of a host that has lost or gained %s', (_, passing) => {
    expect(differences(boot(passing), boot())).toEqual([]);
    expect(differences(boot(), boot(passing))).toEqual([]);
  });

  it('misses the address of a second subnet on a link', () => {
    const before = boot(
      'ip address add 203.0.113.130/28 dev breno1; ip address add 2001:db8:31::9/64 dev breno1.30',
    );

    expect(differences(before, boot())).toEqual(['address:203.0.113.130/28', 'address:2001:db8:31::9/64']);
  });

  it('accepts a higher MTU', () => {
    expect(differences(boot('ip link set breno1.30 mtu 1500'), boot())).toEqual([]);
  });

  it('expects a learned default route back, with any gateway', () => {
    const learned = (gateway: string) => boot(`ip route replace default via ${gateway} proto bgp`);

    expect(differences(learned('192.0.2.1'), learned('192.0.2.2'))).toEqual([]);
    expect(differences(learned('192.0.2.1'), boot('ip route del default'))).toEqual(['route:IPv4']);
  });

  it('misses one of two gateways', () => {
    const before = boot('ip route replace default nexthop via 198.51.100.1 nexthop via 192.0.2.1');

    expect(differences(before, boot())).toEqual(['route:192.0.2.1']);
  });
});
