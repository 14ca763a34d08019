/** Describes the servers that are in the way of a drain. */
import { formatCount, formatList } from '../../../../common/format.ts';
import { capitalised, joinClauses } from '../../../../common/text/sentence.ts';
import { type ExpectedEnd, formatExpectedEnd } from '../../../openstack/fleet/server-lifetimes.ts';
import type { ResizedServer } from '../../names/reason.ts';
import type { ServerCause } from '../../names/server-cause.ts';
import { describeServerCause } from './describe-server-cause.ts';

const SERVERS_SHOWN = 3;

export interface BlockedServer extends Partial<ExpectedEnd> {
  readonly name: string;
  readonly cause: ServerCause;
}

/** Servers with the same cause share a sentence. */
export function describeBlockingServers(servers: readonly BlockedServer[]): string {
  const byProblem = Map.groupBy(
    servers,
    (server) => describeServerCause(server.cause).sharedProblem ?? server,
  );
  const groups = [...byProblem.values()];
  const clauses = groups.slice(0, SERVERS_SHOWN).map(describeGroup);
  const hidden = groups.slice(SERVERS_SHOWN).flat().length;
  if (hidden > 0) clauses.push(`${formatCount(hidden, 'other server')} cannot be moved either`);
  return joinClauses(...clauses);
}

function describeGroup(servers: readonly BlockedServer[]): string {
  const { name, cause, endings = 0, medianDays, ninetyDays } = servers[0]!;
  const { problem, sharedProblem } = describeServerCause(cause);
  if (servers.length > 1) return `the servers ${listServers(servers)} ${sharedProblem}`;
  const outlook = formatExpectedEnd({ endings, medianDays, ninetyDays });
  return joinClauses(`the server ${name} ${problem}`, outlook && capitalised(outlook));
}

export function describeResizedServers(servers: readonly ResizedServer[]): string {
  const targets = formatList([...new Set(servers.map(({ to }) => to))], SERVERS_SHOWN);
  return servers.length === 1
    ? `the server ${listServers(servers)} may return to it, because nobody has confirmed its resize to ${targets}`
    : `the servers ${listServers(servers)} may return to it, because nobody has confirmed their resizes to ${targets}`;
}

export function listServers(servers: readonly { readonly name: string }[]): string {
  const names = servers.map(({ name }) => name);
  return formatList(names, SERVERS_SHOWN);
}
