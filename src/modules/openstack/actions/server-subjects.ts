/** Resolves the words of a question to servers, from what the modules have stored. It does not ask the cloud. */

import { isIP } from 'node:net';
import { memoizeLatest } from '../../../common/memoize.ts';
import { isPlainAddress } from '../../../common/text/mail-address.ts';
import type { ExplainContext, ExplainEngine } from '../../../core/actions/explain.ts';
import type { RunControl } from '../../../core/engine/runs/run-control.ts';
import type { SubjectNote } from '../../../core/engine/runs/runs.ts';
import { contributions } from '../../../core/module-api/contributions.ts';
import { type ReportText, reportText } from '../../../core/reports/text.ts';
import { mailKey } from '../fleet/owners.ts';

export interface ListedServer {
  readonly id: string;
  readonly name: string;
  readonly projectId: string;
  readonly project?: string | undefined;
  readonly addresses?: readonly string[] | undefined;
  readonly image?: string | undefined;
  readonly hypervisor?: string | undefined;
  /** The mail address of its owner, if a job has had to find that. */
  readonly owner?: string | undefined;
  /** The latest lookup of who would get its mail. */
  readonly recipient?: { readonly email?: string | undefined; readonly at: string } | undefined;
}

/** `name` is that of the project, or the address of the owner. An owner may have no known server. */
export type ServerSubject =
  | { readonly kind: 'server'; readonly server: ListedServer }
  | { readonly kind: 'project' | 'owner'; readonly name: string; readonly servers: readonly ListedServer[] };

export interface AmbiguousServers {
  readonly kind: 'ambiguous';
  readonly by: 'name' | 'address' | 'id';
  readonly name: string;
  readonly servers: readonly ListedServer[];
}

export interface ServerKnowledge {
  /** Returns the same array for as long as its tables do not change. */
  list(control: RunControl): Promise<readonly ListedServer[]>;
  /** Undefined if the module has nothing to say. */
  describe(
    engine: ExplainEngine,
    subject: ServerSubject,
    context: ExplainContext,
  ): Promise<SubjectNote | undefined>;
}

/** The start of an id, as tables print it: `server b318…`. */
const SHORT_ID = /^server\s+([\w-]{4,})…?$/;

/** Each server once. Where modules disagree, the later one counts. */
export async function listStoredServers(control: RunControl): Promise<readonly ListedServer[]> {
  const modules = await contributions('servers');
  const [first = [], ...others] = await Promise.all(modules.map((module) => module.list(control)));
  return mergeLists(first, ...others);
}

type ServerList = readonly ListedServer[];

const mergeLists = memoizeLatest((...lists: [ServerList, ...ServerList[]]): ServerList => {
  const byId = new Map<string, ListedServer>();
  for (const list of lists)
    for (const server of list) byId.set(server.id, mergeServer(byId.get(server.id), server));
  return [...byId.values()];
});

function mergeServer(earlier: ListedServer | undefined, later: ListedServer): ListedServer {
  if (earlier === undefined) return later;
  return {
    id: later.id,
    name: later.name || earlier.name,
    projectId: later.projectId || earlier.projectId,
    project: later.project ?? earlier.project,
    addresses: later.addresses ?? earlier.addresses,
    image: later.image,
    hypervisor: later.hypervisor ?? earlier.hypervisor,
    owner: later.owner ?? earlier.owner,
    recipient: later.recipient ?? earlier.recipient,
  };
}

/** Says who would get the mail about a server. The owner whom a job is already writing to comes before a lookup. */
export function describeRecipient({ owner, recipient }: ListedServer): ReportText {
  if (owner !== undefined) return `Its mail goes to ${owner}.`;
  if (recipient === undefined) return 'Nightshift has not yet looked up who would get its mail.';
  const { email = 'nobody, because no owner or contact was found', at } = recipient;
  return reportText`As of ${{ day: at }}, its mail would go to ${email}.`;
}

/** Without a noun, a mail address is an owner, and a server counts before a project of the same name. */
export function resolveSubject(
  words: string,
  all: readonly ListedServer[],
): ServerSubject | AmbiguousServers | undefined {
  const [, noun, name = words] = /^(owner|server|project)\s+(.+)$/.exec(words) ?? [];
  if (noun === 'project') return findProject(name, all);
  if (noun === 'server') return findServer(name, all) ?? findByShortId(words, all);
  const owned = all.filter(({ owner }) => owner !== undefined && mailKey(owner) === mailKey(name));
  const owner = isPlainAddress(name) ? ({ kind: 'owner', name, servers: owned } as const) : undefined;
  if (noun === 'owner' || owned.length > 0) return owner;
  // Some sites name personal projects after mail addresses.
  return findServer(name, all) ?? findProject(name, all) ?? owner;
}

function findServer(
  name: string,
  all: readonly ListedServer[],
): ServerSubject | AmbiguousServers | undefined {
  const server = all.find(({ id }) => id === name);
  if (server !== undefined) return { kind: 'server', server };
  const servers = all.filter((one) => one.name === name || one.addresses?.includes(name));
  return oneOf({ kind: 'ambiguous', by: isIP(name) ? 'address' : 'name', name, servers });
}

function findByShortId(
  words: string,
  all: readonly ListedServer[],
): ServerSubject | AmbiguousServers | undefined {
  const name = SHORT_ID.exec(words)?.[1];
  if (name === undefined) return undefined;
  return oneOf({ kind: 'ambiguous', by: 'id', name, servers: all.filter(({ id }) => id.startsWith(name)) });
}

function oneOf(matches: AmbiguousServers): ServerSubject | AmbiguousServers | undefined {
  const [server, another] = matches.servers;
  return another ? matches : server && { kind: 'server', server };
}

function findProject(name: string, all: readonly ListedServer[]): ServerSubject | undefined {
  const servers = all.filter(({ project, projectId }) => project === name || projectId === name);
  return servers[0] && { kind: 'project', name: servers[0].project ?? name, servers };
}

declare module '../../../core/module-api/define-module.ts' {
  interface Contributions {
    /** The servers that a module has stored, and its part of the answer of `why` about them. */
    readonly servers: ServerKnowledge;
  }
}
