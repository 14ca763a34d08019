/** The IP addresses and default routes of a host, and which of them a reboot has to bring back. */
import ipaddr from 'ipaddr.js';
import type { Difference } from './differences.ts';
import { linesAfter } from './host-boot.ts';

export type HostAddress = {
  readonly link: string;
  /** With the length of its prefix, as in `192.0.2.9/24`. */
  readonly address: string;
  /** False for a lease, and for a virtual address, which may be on another host after the reboot. */
  readonly isStatic: boolean;
};

export type DefaultRoute = {
  readonly family: 'IPv4' | 'IPv6';
  /** Absent if the route has none, or if DHCP or a routing daemon chooses it. */
  readonly gateway?: string | undefined;
};

/** Shell script that lists the addresses and default routes, and changes nothing. It expects `ip` on the path. */
export const ADDRESSES_PROBE = `
ip -o link show type dummy | sed 's/^/dummy:/'
ip -o address show scope global | sed 's/^/address:/'
for v in 4 6; do ip -o -$v route show default | sed "s/^/route$v:/"; done
sed -n '/^[^#!]*virtual_ipaddress/,/}/s/^/keepalived:/p' /etc/keepalived/keepalived.conf`;

/** How keepalived marks its routes, and its addresses on newer kernels. */
const OF_KEEPALIVED = / proto (keepalived|18|0x12)\b/;

/**
 * Parses the probe's output, which may contain other lines. The kernel does not say which addresses are virtual. But a
 * host configures its own when it boots, and keepalived or Pacemaker adds the virtual ones later, either without a
 * subnet or in a subnet that the link already has.
 */
export function parseAddresses(text: string): HostAddress[] {
  const loopbacks = new Set(['lo', ...linesAfter('dummy:', text).map((line) => line.split(': ')[1])]);
  const configuredAsVirtual = new Set(
    linesAfter('keepalived:', text).flatMap((line) => line.split(/[\s/{}]+/)),
  );
  const listed = linesAfter('address:', text).flatMap(parseAddressLine);
  // The kernel lists the newest IPv6 address of a link first.
  const oldestFirst = [
    ...listed.filter(({ isV6 }) => !isV6),
    ...listed.filter(({ isV6 }) => isV6).toReversed(),
  ];
  const networks = new Set<string>();
  return oldestFirst.map(({ link, ip, prefix, isV6, details }) => {
    const hasSubnet = prefix < (isV6 ? 128 : 32);
    const network = `${link} ${networkOf(ip, hasSubnet ? prefix : 0)}`;
    const isLease = / dynamic /.test(details);
    const isVirtual = configuredAsVirtual.has(ip) || OF_KEEPALIVED.test(details);
    // A routed host has its own address on a loopback device, without a subnet.
    const isStatic = !isLease && !isVirtual && !networks.has(network) && (hasSubnet || loopbacks.has(link));
    // IPv6 configures temporary addresses by itself, in the subnet of a static one.
    if (!isVirtual && !(isLease && isV6)) networks.add(network);
    return { link, address: `${ip}/${prefix}`, isStatic };
  });
}

function parseAddressLine(line: string) {
  const match = /^\d+: (\S+) +inet(6?) ([\da-f.:]+)(?: peer [\da-f.:]+)?\/(\d{1,3})( .*)$/.exec(line);
  if (match === null) return [];
  const [, link = '', six, ip = '', prefix, details = ''] = match;
  // Another machine has this address, so the host cannot use it.
  if (details.includes(' dadfailed ')) return [];
  if (!ipaddr.isValidCIDR(`${ip}/${prefix}`)) return [];
  return [{ link, ip, prefix: Number(prefix), isV6: six === '6', details }];
}

function networkOf(ip: string, prefix: number): string {
  const family = ip.includes(':') ? ipaddr.IPv6 : ipaddr.IPv4;
  return `${family.networkAddressFromCIDR(`${ip}/${prefix}`).toString()}/${prefix}`;
}

/** A route from a router's advertisement is a lease, and keepalived's routes move with its addresses. */
export function parseDefaultRoutes(text: string): DefaultRoute[] {
  return (['4', '6'] as const).flatMap((version) =>
    linesAfter(`route${version}:default `, text)
      .filter((line) => !/ proto ra\b| expires /.test(line) && !OF_KEEPALIVED.test(line))
      .flatMap((line): DefaultRoute[] => {
        const family = `IPv${version}` as const;
        const isLearned = /\bproto (?!static\b|boot\b)/.test(line);
        const gateways = isLearned ? [] : [...line.matchAll(/\bvia (?:inet6 )?(\S+)/g)];
        return gateways.length === 0 ? [{ family }] : gateways.map(([, gateway]) => ({ family, gateway }));
      }),
  );
}

/** One result for each static address that the host had. */
export function compareAddresses(
  before: readonly HostAddress[],
  after: readonly HostAddress[],
): (Difference | undefined)[] {
  return before
    .filter(({ isStatic }) => isStatic)
    .map(({ link, address }) =>
      after.some((now) => now.link === link && now.address === address)
        ? undefined
        : { id: `address:${address}`, text: `the address ${address} of ${link} is missing` },
    );
}

/** One result for each default route that the host had. A learned route may replace any other. */
export function compareDefaultRoutes(
  before: readonly DefaultRoute[],
  after: readonly DefaultRoute[],
): (Difference | undefined)[] {
  return before.map(({ family, gateway }) => {
    const routes = after.filter((route) => route.family === family);
    if (routes.some((now) => gateway === undefined || (now.gateway ?? gateway) === gateway)) return undefined;
    const via = gateway === undefined ? '' : ` via ${gateway}`;
    return { id: `route:${gateway ?? family}`, text: `the default ${family} route${via} is missing` };
  });
}
