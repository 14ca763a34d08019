/** The network and the storage mounts on which a host's guests depend, and the check that a reboot has kept them. */
import type { Comparison, Difference } from './differences.ts';
import {
  ADDRESSES_PROBE,
  compareAddresses,
  compareDefaultRoutes,
  type DefaultRoute,
  type HostAddress,
  parseAddresses,
  parseDefaultRoutes,
} from './host-addresses.ts';

export type HostConnections = {
  /** Maps each link or bridge that is up to its master: the bond or bridge that it belongs to, or `NO_MASTER`. */
  readonly links: Readonly<Record<string, string>>;
  /** The MTU of these links, and of those with an address. */
  readonly mtus?: Readonly<Record<string, number>>;
  readonly addresses?: readonly HostAddress[];
  readonly defaultRoutes?: readonly DefaultRoute[];
  /** What tells each network card from the others, whatever it is called. */
  readonly cards?: Readonly<Record<string, Card>>;
  /** Whether the file system can be written, by mount point. */
  readonly mounts: Readonly<Record<string, boolean>>;
};

/** The ports of some cards share one PCI address, and a virtio card shows none. */
export type Card = {
  readonly pci?: string | undefined;
  readonly port?: string | undefined;
  readonly mac?: string | undefined;
};

/**
 * Shell script that lists the network and mounts, and changes nothing. `grep -sH .` prints files as `PATH:LINE`. If the
 * user may not ask Open vSwitch for its bridges, sysfs still shows the links that belong to `ovs-system`.
 */
export const CONNECTIONS_PROBE = `
grep -sH . /sys/class/net/*/carrier /sys/class/net/*/uevent /sys/class/net/*/master/uevent /sys/class/net/*/phys_port_name
for f in /sys/class/net/*/device/vendor /sys/class/net/*/device/physfn; do if [ -e "$f" ]; then echo "$f"; fi; done
if command -v ovs-vsctl >/dev/null 2>&1; then
  for bridge in $(ovs-vsctl --timeout=5 list-br 2>/dev/null); do
    for port in $(ovs-vsctl --timeout=5 list-ifaces "$bridge" 2>/dev/null); do echo "ovs:$bridge $port"; done
  done
fi
grep -sH . /sys/class/net/*/mtu /sys/class/net/*/dev_port /sys/class/net/*/address /sys/class/net/*/addr_assign_type
grep -sH . /sys/class/net/*/bonding_slave/perm_hwaddr
grep -sH PCI_SLOT_NAME /sys/class/net/*/device/uevent
(
  PATH=$PATH:/usr/sbin:/sbin
  ip -o link show type veth | sed 's/^/veth:/'
  ${ADDRESSES_PROBE}
) 2>/dev/null
grep -sH . /proc/mounts
if [ -r /etc/fstab ]; then awk '$1 !~ /^#/ && $4 !~ /noauto/ { print "fstab:" $2 }' /etc/fstab; fi`;

const NO_MASTER = '';

/** Nova, Neutron, libvirt and Docker create these on demand, so an empty host need not have them. */
const ON_DEMAND = /^(tap|vhu|qbr|qg-|brq|tbr-|patch-|phy-|br-[0-9a-f]{12}$|br-.*\.\d+$)/;
/** Veth pairs and devices with addresses that belong to guests, containers or keepalived. */
const OF_OTHERS =
  /^(qv[bo]|int-|veth[0-9a-f]{7,8}$|cilium_|flannel|vxlan\.calico|tunl0$|kube-|nodelocaldns$|ovn-k8s-|bgp-nic$|vrrp\.)/;
/** The ports of these bridges belong to guests and tunnels. */
const INNER_BRIDGES = new Set(['br-int', 'br-tun']);
/** Where guests' disks usually are. A unit may mount these without an entry in /etc/fstab. */
const GUEST_STORAGE = /^\/var\/lib\/(nova|nova\/instances|libvirt|libvirt\/images)$/;

/** Parses the probe's output, which may contain other lines. */
export function parseConnections(text: string): HostConnections {
  const facts = readLinkFacts(text);
  const links = parseLinks(text, facts);
  // A bridge without a link of the host, such as docker0, serves only guests or containers.
  const isOfHost = (name: string) =>
    facts.carriers.get(name) === '1' &&
    (name in links || (facts.types.get(name) !== 'bridge' && !isOfOthers(name)));
  const addresses = parseAddresses(text).filter(({ link }) => isOfHost(link));
  const mtus = [...facts.mtus].filter(
    ([name]) => name in links || addresses.some(({ link, isStatic }) => isStatic && link === name),
  );
  return {
    links,
    mtus: Object.fromEntries(mtus.map(([name, mtu]) => [name, Number(mtu)])),
    addresses,
    defaultRoutes: parseDefaultRoutes(text),
    cards: listCards(facts),
    mounts: parseMounts(text),
  };
}

function isOfOthers(link: string): boolean {
  return ON_DEMAND.test(link) || OF_OTHERS.test(link);
}

/** The first and the second group of each line that matches. */
function matchPairs(text: string, pattern: string): [string, string][] {
  return [...text.matchAll(new RegExp(`^${pattern}$`, 'gm'))].map(([, key = '', value = '']) => [key, value]);
}

/** What sysfs and `ip` say about the links, each by the name of the link. */
function readLinkFacts(text: string) {
  // `file` is a pattern for the rest of a line about a link. The result maps each link to the group in that pattern.
  const readByLink = (file: string) => new Map(matchPairs(text, `/sys/class/net/([^/\\n]+)/${file}`));
  return {
    types: readByLink('uevent:DEVTYPE=(.*)'),
    masters: readByLink('master/uevent:INTERFACE=(.*)'),
    carriers: readByLink('carrier:(\\d)'),
    mtus: readByLink('mtu:(\\d+)'),
    // `ip` shows a number instead of the name of a peer that is in a container.
    permanentVeths: new Map(
      matchPairs(text, 'veth:\\d+: ([^@\\s]+)@(?!if\\d+:)(\\S+): .*').filter(
        (ends) => !ends.some(isOfOthers),
      ),
    ),
    physicalCards: readByLink('device/vendor'),
    slots: readByLink('device/uevent:PCI_SLOT_NAME=(.*)'),
    ports: readByLink('dev_port:(\\d+)'),
    macs: readByLink('address:(.*)'),
    // Any other type means that somebody has set the address, as a bond does.
    withOwnMac: readByLink('addr_assign_type:0'),
    permanentMacs: readByLink('bonding_slave/perm_hwaddr:(.*)'),
    // Virtual functions and their representors belong to guests.
    virtualFunctions: new Map([...readByLink('device/physfn'), ...readByLink('phys_port_name:.*[vs]f\\d+')]),
  };
}

type LinkFacts = ReturnType<typeof readLinkFacts>;

function listCards({
  physicalCards,
  virtualFunctions,
  slots,
  ports,
  macs,
  withOwnMac,
  permanentMacs,
}: LinkFacts): Record<string, Card> {
  const names = [...physicalCards.keys()].filter((name) => !virtualFunctions.has(name));
  return Object.fromEntries(
    names.map((name) => {
      const mac = permanentMacs.get(name) ?? (withOwnMac.has(name) ? macs.get(name) : undefined);
      return [name, { pci: slots.get(name), port: ports.get(name), mac }];
    }),
  );
}

function parseLinks(text: string, facts: LinkFacts): HostConnections['links'] {
  const { types, carriers, physicalCards } = facts;
  const links = listUplinks(facts);
  // Only the bridges of these links count, because any other bridge has a carrier only while it has guests.
  for (const bridge of new Set(links.values()))
    if (types.get(bridge) === 'bridge' && carriers.get(bridge) === '1') links.set(bridge, NO_MASTER);
  for (const [bridge, port] of matchPairs(text, 'ovs:(\\S+) (\\S+)')) {
    const isDown = (physicalCards.has(port) || types.get(port) === 'bond') && !links.has(port);
    if (!INNER_BRIDGES.has(bridge) && !ON_DEMAND.test(bridge) && !isDown) links.set(port, bridge);
  }
  return Object.fromEntries([...links].filter(([name]) => !ON_DEMAND.test(name)));
}

/** Maps the cards, bonds, permanent VLANs and permanent veth links that are up to their masters. */
function listUplinks({
  types,
  masters,
  carriers,
  physicalCards,
  virtualFunctions,
  permanentVeths,
}: LinkFacts): Map<string, string> {
  const links = new Map<string, string>();
  for (const [name, carrier] of carriers) {
    const master = masters.get(name) ?? NO_MASTER;
    const isUplink = (physicalCards.has(name) && !virtualFunctions.has(name)) || types.get(name) === 'bond';
    const isPermanent = (types.get(name) === 'vlan' || permanentVeths.has(name)) && !ON_DEMAND.test(master);
    if (carrier === '1' && (isUplink || isPermanent))
      links.set(name, ON_DEMAND.test(master) ? NO_MASTER : master);
  }
  return links;
}

/** Nova mounts the shares of volumes only while a guest uses them, so only mounts that are meant to last count. */
function parseMounts(text: string): HostConnections['mounts'] {
  const inFstab = new Map(matchPairs(text, 'fstab:(\\S+?)/?'));
  const lasting = matchPairs(text, '/proc/mounts:\\S+ (\\S+) \\S+ (r[ow])\\b.*').filter(
    ([path]) => inFstab.has(path) || GUEST_STORAGE.test(path),
  );
  return Object.fromEntries(lasting.map(([path, mode]) => [path, mode === 'rw']));
}

/** One comparison for each kind that the host had. Only a loss is a difference. */
export function compareConnections(before: HostConnections, after: HostConnections): Comparison[] {
  const links = Object.entries(before.links).map(([name, master]): Difference | undefined => {
    const id = `link:${name}`;
    const inMaster = master === NO_MASTER ? '' : ` of ${master}`;
    if (!(name in after.links)) return { id, text: `the network link ${name}${inMaster} is down or missing` };
    const hasLeft = master !== NO_MASTER && after.links[name] !== master;
    return hasLeft ? { id, text: `the network link ${name} no longer belongs to ${master}` } : undefined;
  });
  const mounts = Object.entries(before.mounts).map(([path, wasWritable]): Difference | undefined => {
    const id = `mount:${path}`;
    if (!(path in after.mounts)) return { id, text: `${path} is no longer mounted` };
    return wasWritable && !after.mounts[path] ? { id, text: `${path} is mounted read-only` } : undefined;
  });
  const mtus = Object.entries(before.mtus ?? {}).map(([name, was]): Difference | undefined => {
    const mtu = after.mtus?.[name] ?? was;
    return mtu < was
      ? { id: `mtu:${name}`, text: `the MTU of ${name} is ${mtu} instead of ${was}` }
      : undefined;
  });
  return [
    ...summarise('network links', links),
    ...summarise('MTUs', mtus),
    ...summarise('addresses', compareAddresses(before.addresses ?? [], after.addresses ?? [])),
    ...summarise(
      'default routes',
      compareDefaultRoutes(before.defaultRoutes ?? [], after.defaultRoutes ?? []),
    ),
    ...summarise('mounts', mounts),
  ];
}

function summarise(name: string, results: readonly (Difference | undefined)[]): Comparison[] {
  const differences = results.filter((result) => result !== undefined);
  return results.length === 0 ? [] : [{ name, unchanged: `${results.length} as before`, differences }];
}
