/** Finds and stores the creators who have left the projects of their servers. For use inside a step. */

import type { StepScope } from '../../../../core/context.ts';
import type { Json, TypedTable } from '../../../../core/engine/job.ts';
import type { Cloud, Owner, OwnershipKeys } from '../../fleet/cloud.ts';
import { creatorKey } from '../../fleet/membership.ts';
import { mailKey, ownerByMetadata } from '../../fleet/owners.ts';
import { NO_OPERATOR, needsDecision } from '../replies.ts';
import { CREATORS, FORMER_OWNERS, OWNER_REPLIES, REPLIES_MAILED, type StoredCreator } from '../tables.ts';

type Tables = Pick<StepScope, 'table'>;
type Scope = Pick<StepScope, 'table' | 'now'>;
type Owners = Readonly<Record<string, Owner>>;

export interface Departures {
  /** The ids of the servers whose creator has an account, but no longer a role in their project. */
  readonly departed: ReadonlySet<string>;
  /** Withdraws the servers from the links in her mails, or gives them back. Needs the contacts of their projects. */
  record(contacts: Owners): Promise<void>;
}

/** `owners` is the answer of `Cloud.owners`. If Keystone gives no answer about a creator, the last one stands. */
export async function findDepartures(
  cloud: Cloud,
  scope: Scope,
  {
    servers,
    owners,
    ofWholeCloud,
  }: { servers: readonly OwnershipKeys[]; owners: Owners; ofWholeCloud?: boolean },
): Promise<Departures> {
  const { table } = scope;
  const byCreator = Map.groupBy(servers, creatorKey);
  const stored = await readRows(table(CREATORS), [...byCreator.keys()]);
  const withAccount = [...byCreator].flatMap(([key, created]) => {
    const server = created.find(({ id }) => owners[id]?.by === 'user');
    return server === undefined ? [] : [{ key, server, address: mailKey(owners[server.id]!.email) }];
  });
  const asked = withAccount.map(({ key, server: { userId, projectId } }) => ({
    userId,
    projectId,
    last: stored.get(key)?.membership,
  }));
  const answers = asked.length === 0 ? {} : await cloud.memberships(asked, { ofWholeCloud });
  for (const { key, address } of withAccount) {
    const [last, membership] = [stored.get(key), answers[key]];
    if (membership === undefined || (last?.membership === membership && last.address === address)) continue;
    table(CREATORS).set(key, { membership, address });
    stored.set(key, { membership, address });
  }
  const hasLeft = (server: OwnershipKeys): boolean =>
    owners[server.id]?.by === 'user' && stored.get(creatorKey(server))?.membership === 'left';
  return {
    departed: new Set(servers.filter(hasLeft).map(({ id }) => id)),
    record: (contacts) => recordFormerOwners(cloud, scope, { servers, owners, contacts, stored }),
  };
}

interface Lookup {
  readonly servers: readonly OwnershipKeys[];
  readonly owners: Owners;
  readonly contacts: Owners;
  readonly stored: ReadonlyMap<string, StoredCreator>;
}

/** A link can show more servers than a step has asked about, so a change applies to all that she created in the project. */
async function recordFormerOwners(cloud: Cloud, scope: Scope, lookup: Lookup): Promise<void> {
  const before = await readRows(
    scope.table(FORMER_OWNERS),
    lookup.servers.map(({ id }) => id),
  );
  const changed = lookup.servers.filter(
    (server) => formerOwnerOf(server, lookup) !== before.get(server.id)?.address,
  );
  if (changed.length === 0) return;
  const addresses = new Map(changed.map((server) => [server.id, formerOwnerOf(server, lookup)]));
  await writeFormerOwners(scope, addresses);

  const examples = new Map(changed.filter(hasNoNamedOwner).map((server) => [creatorKey(server), server]));
  // No step fails for lack of the other servers. They follow when a step asks about them.
  const all = examples.size === 0 ? [] : await cloud.trackedServers().catch(() => []);
  const others = all.filter(hasNoNamedOwner).flatMap((server) => {
    const example = addresses.has(server.id) ? undefined : examples.get(creatorKey(server));
    return example === undefined ? [] : [[server.id, formerOwnerOf(example, lookup)] as const];
  });
  await writeFormerOwners(scope, new Map(others));
}

/** By server id. Her requests that wait for an operator are declined, without a mail to her. */
async function writeFormerOwners(
  { table, now }: Scope,
  addresses: ReadonlyMap<string, string | undefined>,
): Promise<void> {
  if (addresses.size === 0) return;
  for (const [id, address] of addresses)
    if (address === undefined) table(FORMER_OWNERS).delete(id);
    else table(FORMER_OWNERS).set(id, { address });
  const at = now();
  const why = 'its sender has left the project';
  const decision = { verdict: 'declined', by: NO_OPERATOR, why, at: at.getTime() } as const;
  for (const [id, reply] of await table(OWNER_REPLIES).all()) {
    if (addresses.get(reply.server.id) !== mailKey(reply.from) || !needsDecision(reply, at)) continue;
    table(OWNER_REPLIES).set(id, { ...reply, decision });
    table(REPLIES_MAILED).set(id, decision.verdict);
  }
}

/** A creator whose account is gone has left too. She stays the owner if the server or its project names her address. */
function formerOwnerOf(server: OwnershipKeys, { owners, contacts, stored }: Lookup): string | undefined {
  const [creator, owner] = [stored.get(creatorKey(server)), owners[server.id]];
  if (creator === undefined) return undefined;
  const hasLeft = creator.membership === 'left';
  if (!hasLeft && (owner?.by === 'user' || owner?.by === 'metadata')) return undefined;
  const successor = owner?.by === 'user' ? contacts[server.projectId] : owner;
  return mailKey(successor?.email ?? '') === creator.address ? undefined : creator.address;
}

function hasNoNamedOwner(server: OwnershipKeys): boolean {
  return ownerByMetadata(server) === undefined;
}

/** For more keys than this, one read of the table is cheaper than a read of each row. */
const MOST_SINGLE_ROWS = 100;

async function readRows<Row extends Json>(
  table: TypedTable<Row>,
  keys: readonly string[],
): Promise<Map<string, Row>> {
  if (keys.length > MOST_SINGLE_ROWS) return new Map(await table.all());
  const rows = await Promise.all(keys.map(async (key) => [key, await table.get(key)] as const));
  return new Map(rows.flatMap(([key, row]) => (row === undefined ? [] : [[key, row]])));
}

/** Whether a mail about the server went to its creator, who has left since. Asks only Redis. */
export async function isFormerOwner(
  { table }: Tables,
  server: string,
  address: string | null,
): Promise<boolean> {
  return address !== null && (await table(FORMER_OWNERS).get(server))?.address === mailKey(address);
}
