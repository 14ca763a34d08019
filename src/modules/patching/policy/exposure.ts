/** The exposure of a server to the Internet: its type, its settings, and its wording. */
import { z } from 'zod';
import { formatList } from '../../../common/format.ts';
import type { PortRange } from '../../openstack/fleet/network.ts';

export type Exposure =
  | {
      readonly state: 'exposed';
      /** Open ports as seen from outside, in order. Both are empty if only other protocols are open. */
      readonly tcp: readonly PortRange[];
      readonly udp: readonly PortRange[];
      /** Every rule that admits traffic names its sources. */
      readonly restricted: boolean;
    }
  | { readonly state: 'internal' }
  | { readonly state: 'unknown'; readonly why: string };

export const ALL_PORTS: PortRange = [1, 65_535];
const MAX_LISTED_PORTS = 5;

const AnyPrefix = z.union([z.cidrv4(), z.cidrv6()]);
const Prefixes = z
  .array(
    z.string().refine((text) => AnyPrefix.safeParse(text).success, {
      error: 'is not a valid CIDR range such as 192.0.2.0/24 or 2001:db8::/32',
    }),
  )
  .default([]);

/** What Neutron cannot know about the network around the cloud. */
export const ExposureSchema = z.strictObject({
  trustedSources: Prefixes.describe(
    'Public IP ranges (CIDR) that do not count as the Internet, such as your campus network',
  ),
  publicAddresses: Prefixes.describe(
    'Private IP ranges (CIDR) that can be reached from the Internet through NAT outside the cloud',
  ),
  blockedAddresses: Prefixes.describe(
    'Public IP ranges (CIDR) that a firewall outside the cloud blocks completely',
  ),
});
export type ExposureSettings = z.output<typeof ExposureSchema>;

/** `reachable from the Internet on port 443`; undefined unless the server is known to be exposed. */
export function formatExposure(exposure: Exposure | undefined): string | undefined {
  if (exposure?.state !== 'exposed') return undefined;
  const [tcp, udp] = [formatPorts(exposure.tcp, 'TCP '), formatPorts(exposure.udp, 'UDP ')];
  const isSame = exposure.tcp.join() === exposure.udp.join();
  const isPlain = isSame || (udp === '' && !isAll(exposure.tcp));
  const ports = isPlain ? formatPorts(exposure.tcp, '') : [tcp, udp].filter(Boolean).join(' and');
  return `reachable from ${exposure.restricted ? 'parts of ' : ''}the Internet${ports}`;
}

function formatPorts(ranges: readonly PortRange[], protocol: string): string {
  if (ranges.length === 0) return '';
  if (isAll(ranges)) return ` on all ${protocol}ports`;
  const names = ranges.map(([from, to]) => (from === to ? `${from}` : `${from}-${to}`));
  const isOne = ranges.length === 1 && ranges.every(([from, to]) => from === to);
  return ` on ${protocol}${isOne ? 'port' : 'ports'} ${formatList(names, MAX_LISTED_PORTS)}`;
}

function isAll(ranges: readonly PortRange[]): boolean {
  return ranges.some(([from, to]) => from <= ALL_PORTS[0] && to >= ALL_PORTS[1]);
}
