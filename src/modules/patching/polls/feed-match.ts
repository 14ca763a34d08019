/** Matches the machines that a patch feed reports to the servers of the cloud. */

import { formatCount } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import type { AmbiguousHost, Histories } from '../findings/finding-history.ts';
import { addressesIn, canonicalAddress } from '../notices/addresses.ts';
import type { Poll, ReportedHost } from './patch-feed.ts';

/** A host that matches several servers belongs to none of them until an operator has assigned it. */
export type Match =
  | { readonly is: 'server'; readonly id: string }
  | { readonly is: 'ambiguous'; readonly candidates: readonly string[]; readonly why: string }
  | { readonly is: 'nobody' };

/** The hosts of a poll by server. */
export interface MatchedHosts {
  /** By server id: the hosts that match it, and why another one might belong to it. */
  readonly hosts: ReadonlyMap<string, readonly ReportedHost[]>;
  readonly doubts: ReadonlyMap<string, string>;
  /** Number of hosts with exactly one server. */
  readonly matched: number;
  readonly ambiguous: readonly AmbiguousHost[];
  /** Hosts that match no server. */
  readonly nobody: readonly ReportedHost[];
}

type MatchableServer = Pick<Server, 'id' | 'name' | 'projectId' | 'addresses' | 'createdAt'>;

/** Server ids by address or name. */
type Index = ReadonlyMap<string, readonly string[]>;

const NOBODY: Match = { is: 'nobody' };
const PLAIN_LABEL = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/;
/** The default domains of Nova and Neutron. */
const CLOUD_DOMAIN = /\.(?:novalocal|openstacklocal)\.?$/;
/** Every machine has these. */
const LOCAL_ADDRESS = /^(?:127\.|169\.254\.|fe80:|::1$|0\.0\.0\.0$)/;
const UUID = /^[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;

/**
 * Returns a function that finds the server of a host, by the first of these that matches any server: the id, the
 * policy's assignment (`hosts`: server ids by the feed's name of the host), an address in the name, a reported
 * address, the name, the name without its domain. If the feed names the project, only servers of that project match.
 * A server created after the report never matches: feeds keep machines that are gone, and others get their names and
 * addresses. A name does not count if the host's address contradicts it. Ignores case. Each host costs a few lookups, however many servers there are.
 *
 * `earlier`: the servers that were listed under each host name. A guest keeps its host name when its server gets
 * another name or address, so such a host stays with its server, and is ambiguous if it now matches another one.
 */
export function createHostMatcher(
  servers: readonly MatchableServer[],
  hosts: Readonly<Record<string, string>>,
  earlier: Index = new Map(),
): (host: ReportedHost) => Match {
  const known = new Map(servers.map((server) => [server.id, server]));
  const byAddress = indexOf(servers, ({ addresses = [] }) =>
    addresses.flatMap((each) => canonicalAddress(each) ?? []),
  );
  const byName = indexOf(servers, ({ name }) => namesOf(name));
  const assigned = new Map(Object.entries(hosts).map(([host, id]) => [host.toLowerCase(), id]));

  return (host) => {
    const name = host.hostname?.toLowerCase() ?? '';
    const named = host.serverId ?? idIn(name, known) ?? assigned.get(name);
    if (named !== undefined) return known.has(named) ? { is: 'server', id: named } : NOBODY;

    const reportedAt = Date.parse(host.lastReport ?? '');
    const couldBe = (ids: readonly string[]): readonly string[] =>
      ids.filter((id) => {
        const { projectId, createdAt } = known.get(id)!;
        return (host.projectId ?? projectId) === projectId && !(reportedAt < Date.parse(createdAt));
      });
    const before = couldBe(earlier.get(name) ?? []);
    const match = lookUp(host, name, couldBe);
    if (before.length === 0) return match;
    const candidates = match.is === 'ambiguous' ? match.candidates : [];
    const current = match.is === 'server' ? [match.id] : candidates;
    if (current.some((id) => before.includes(id))) return match;
    return onlyOne([...before, ...current], [], 'have or had this name or address') ?? NOBODY;
  };

  function lookUp(
    host: ReportedHost,
    name: string,
    couldBe: (ids: readonly string[]) => readonly string[],
  ): Match {
    const withAddress = (addresses: readonly string[]) =>
      couldBe([...new Set(addresses.flatMap((each) => byAddress.get(each) ?? []))]);
    const withName = (text: string) => couldBe(byName.get(text) ?? []);

    for (const addresses of [addressesIn(name), reportedBy(host)]) {
      if (addresses.length === 0) continue;
      const owners = withAddress(addresses);
      const namesakes = owners.length > 1 ? shortNames(name).flatMap(withName) : [];
      const match = onlyOne(owners, namesakes, `have the address ${addresses.join(' or ')}`);
      if (match !== undefined) return match;
    }
    for (const text of shortNames(name)) {
      const match = onlyOne(withName(text), [], `are named ${text}`);
      if (match?.is === 'server') return checkedByAddress(host, known.get(match.id)!);
      if (match !== undefined) return match;
    }
    return NOBODY;
  }
}

/**
 * For a host that has the name of a server, but none of its addresses. Scans of a campus list machines outside the
 * cloud, and `www.physics.example.org` at another address is not the server `www`.
 */
function checkedByAddress(host: ReportedHost, server: MatchableServer): Match {
  const { id, addresses = [] } = server;
  const hostname = host.hostname?.toLowerCase() ?? '';
  const [other] = reportedBy(host).filter((address) => !LOCAL_ADDRESS.test(address));
  if (other === undefined || addresses.length === 0) return { is: 'server', id };
  const isWholeName = hostname.includes('.') && hostname === server.name.toLowerCase();
  if (isWholeName || host.projectId !== undefined || CLOUD_DOMAIN.test(hostname)) return { is: 'server', id };
  if (hostname.includes('.')) return NOBODY;
  return {
    is: 'ambiguous',
    candidates: [id],
    why: `the host has the name of that server, but a different address, ${other}`,
  };
}

/**
 * The hosts of a server that share a short name but differ in domain are different machines. One that is tied to the
 * server by more than its short name is the server; without such a host, an operator has to decide.
 */
function withoutNamesakes(
  hosts: readonly ReportedHost[],
  isCertain: (host: ReportedHost) => boolean,
): { own: ReportedHost[]; foreign: ReportedHost[]; unclear: ReportedHost[] } {
  const nameOf = ({ hostname = '' }: ReportedHost) => hostname.toLowerCase();
  const inDomains = hosts.filter((host) => nameOf(host).includes('.') && !CLOUD_DOMAIN.test(nameOf(host)));
  const rivalsOf = (host: ReportedHost) =>
    inDomains.filter(
      (each) => nameOf(each) !== nameOf(host) && labelOf(nameOf(each)) === labelOf(nameOf(host)),
    );
  const contested = inDomains.filter((host) => !isCertain(host) && rivalsOf(host).length > 0);
  const foreign = contested.filter((host) => rivalsOf(host).some(isCertain));
  return {
    own: hosts.filter((host) => !contested.includes(host)),
    foreign,
    unclear: contested.filter((host) => !foreign.includes(host)),
  };
}

/** Matches every host of a poll to its server; `known` is `hosts` of `createHostMatcher`. */
export function matchHosts(
  { feed, hosts: listed }: Pick<Poll, 'feed' | 'hosts'>,
  servers: readonly MatchableServer[],
  known: Readonly<Record<string, string>>,
  previous: Histories = new Map(),
): MatchedHosts {
  const earlier = indexOf(servers, ({ id }) => {
    const name = previous.get(id)?.listedAs?.[feed];
    return name === undefined ? [] : [name];
  });
  const matchOf = createHostMatcher(servers, known, earlier);
  const hosts = new Map<string, ReportedHost[]>();
  const doubts = new Map<string, string>();
  const ambiguous: AmbiguousHost[] = [];
  const nobody: ReportedHost[] = [];
  const askOperators = (host: ReportedHost, candidates: readonly string[], why: string) => {
    ambiguous.push({ host: hostName(host), candidates, why });
    for (const id of candidates)
      doubts.set(id, joinClauses(`${feed} lists a host that may be this server`, why));
  };
  for (const host of listed) {
    const match = matchOf(host);
    if (match.is === 'nobody') nobody.push(host);
    else if (match.is === 'server') {
      const placed = hosts.get(match.id);
      if (placed === undefined) hosts.set(match.id, [host]);
      else placed.push(host);
    } else askOperators(host, match.candidates, match.why);
  }
  const assigned = new Set(Object.keys(known).map((name) => name.toLowerCase()));
  for (const { id, name, addresses = [] } of servers) {
    const placed = hosts.get(id) ?? [];
    if (placed.length < 2) continue;
    const { own, foreign, unclear } = withoutNamesakes(placed, (host) => {
      const hostname = host.hostname?.toLowerCase() ?? '';
      const itsAddresses = [...addressesIn(hostname), ...reportedBy(host)];
      const hasAddress = addresses.some((address) => itsAddresses.includes(canonicalAddress(address) ?? ''));
      return hasAddress || host.serverId === id || assigned.has(hostname) || hostname === name.toLowerCase();
    });
    if (own.length === 0) hosts.delete(id);
    else hosts.set(id, own);
    nobody.push(...foreign);
    for (const host of unclear) askOperators(host, [id], 'a host in another domain has the same short name');
  }
  const matched = listed.length - ambiguous.length - nobody.length;
  return { hosts, doubts, ambiguous, nobody, matched };
}

/** What users of the feed would call the host: its name, else its id or address. */
export function hostName({ hostname, serverId, addresses = [] }: ReportedHost): string {
  return hostname ?? serverId ?? addresses[0] ?? 'a host without a name';
}

/** Undefined if there are no candidates; of several, the only one that is also in `others`. */
function onlyOne(ids: readonly string[], others: readonly string[], share: string): Match | undefined {
  if (ids.length === 0) return undefined;
  const both = ids.length === 1 ? ids : ids.filter((id) => others.includes(id));
  if (both.length === 1) return { is: 'server', id: both[0]! };
  return { is: 'ambiguous', candidates: ids, why: `${formatCount(ids.length, 'server')} ${share}` };
}

function reportedBy({ addresses = [] }: ReportedHost): string[] {
  return addresses.flatMap((each) => canonicalAddress(each) ?? []);
}

/** A host name that is the id of a server means that server, not one with the same name. */
function idIn(name: string, known: ReadonlyMap<string, unknown>): string | undefined {
  const label = labelOf(name);
  return UUID.test(label) && known.has(label) ? label : undefined;
}

/** The name unchanged, without Nova's default domain, and without any domain. */
function shortNames(name: string): string[] {
  if (name === '') return [];
  return [...new Set([name, name.replace(/\.novalocal\.?$/, ''), labelOf(name)])];
}

function labelOf(name: string): string {
  return name.split('.', 1)[0]!;
}

/** The server's name, and the guest host names that older and newer versions of Nova derive from it. */
function namesOf(name: string): string[] {
  if (PLAIN_LABEL.test(name)) return [name];
  const dashed = name
    .slice(0, 63)
    .toLowerCase()
    .replaceAll(/[ _]/g, '-')
    .replaceAll(/[^\w.-]/g, '')
    .replaceAll(/^[.-]+|[.-]+$/g, '');
  return [name.toLowerCase(), dashed, dashed.replaceAll('.', '-')].filter((each) => each !== '');
}

function indexOf(
  servers: readonly MatchableServer[],
  keysOf: (server: MatchableServer) => readonly string[],
): Index {
  const index = new Map<string, string[]>();
  for (const server of servers)
    for (const key of keysOf(server)) {
      const ids = index.get(key);
      if (ids === undefined) index.set(key, [server.id]);
      else if (ids.at(-1) !== server.id) ids.push(server.id);
    }
  return index;
}
