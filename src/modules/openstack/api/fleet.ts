/** Reads the fleet from Nova and Placement: either all of it, or only the servers that have changed since the last time. */

import { mapWithLimit } from '../../../common/concurrency-limit.ts';
import { HOUR_MS, MINUTE_MS } from '../../../common/time/duration.ts';
import type { Cloud, Fleet, Server, TrackedServer } from '../fleet/cloud.ts';
import type { ReadAttachments } from './attachments.ts';
import { listServersWithDirectPorts } from './direct-ports.ts';
import { OpenStackError } from './error.ts';
import { listServerGroups } from './groups.ts';
import { assertCellsRespond, needServices } from './hypervisors.ts';
import type { EarlierAnswers } from './image-properties.ts';
import { type Nodes, readNodes } from './nodes.ts';
import { listAllocatedCpus } from './placement.ts';
import { eachServerBatch, HYPERVISOR, listServerRows, type ServerRow, toServer } from './servers.ts';
import type { Session } from './session.ts';

/** Longer than a night, so that one complete list serves a whole campaign. */
const LIST_AGAIN_MS = 12 * HOUR_MS;
/** Covers differences between the clocks of Nova's machines, and changes that were committed late. */
const OVERLAP_MS = 2 * MINUTE_MS;
/** Number of hypervisors to look up at once. */
const PARALLEL = 8;
/** For more hypervisors than this, one complete list is cheaper than a list for each. */
const MOST_RELISTED = 100;
/** Nova's list of changes has these servers, and its ordinary list does not. */
const DELETED = new Set(['DELETED', 'SOFT_DELETED']);

/** Never changed, so that runs can read the fleet at the same time without waiting for each other. */
interface KnownServers {
  /** By id, newest first. */
  readonly servers: ReadonlyMap<string, Server>;
  /** When the last complete list began, in ms since 1970 by Nova's clock. */
  readonly listedAt: number;
  /** Every change before this time is included. */
  readonly asOf: number;
  /** Any hypervisor, by which to ask whether all cells respond. */
  readonly sample: string | undefined;
  /** False after a list for the watch between runs, which moves nothing and so spares Neutron. */
  readonly hasPorts: boolean;
}

export function openFleetReader(
  session: Session,
  readAttachments: ReadAttachments,
): Pick<Cloud, 'fleet' | 'trackedFleet' | 'trackedServers' | 'changedServers'> {
  let known: KnownServers | undefined;
  /** When Nova last changed each server, by id. */
  const updated = new Map<string, string>();
  return {
    fleet: () => read('all'),
    trackedFleet: (fresh = []) => read(fresh.length > MOST_RELISTED ? 'all' : fresh),
    trackedServers,
    async changedServers(withinMs) {
      // The answer also has the present time by Nova's clock.
      await assertCellsRespond(session, known?.sample);
      const rows = await listServerRows(session, changesSince({ asOf: session.novaTime() - withinMs }));
      const deleted = rows.filter((row) => !exists(row)).map(({ id }) => id);
      return { servers: rows.filter(exists).map((row) => toServer(row)), deleted };
    },
  };

  async function trackedServers(): Promise<readonly TrackedServer[]> {
    return (await readServers()).map((server) => ({ ...server, updatedAt: updated.get(server.id) }));
  }

  function noteChanges(rows: readonly ServerRow[]): void {
    for (const row of rows) {
      if (!exists(row)) updated.delete(row.id);
      else if (row.updated > (updated.get(row.id) ?? '')) updated.set(row.id, row.updated);
    }
  }

  async function readServers(): Promise<readonly Server[]> {
    const base = known;
    if (base !== undefined) await assertCellsRespond(session, base.sample);
    if (base === undefined || !isUsable(base, session.novaTime()))
      return (await read('all', { hasPorts: false })).servers;
    const rows = await listServerRows(session, changesSince(base));
    await assertCellsRespond(session, base.sample);
    noteChanges(rows);
    const listed = new Map(rows.map((row) => [row.id, exists(row) ? toServer(row) : undefined]));
    return mergeServers(base.servers, { listed, relisted: [] });
  }

  async function read(fresh: 'all' | readonly string[], { hasPorts = true } = {}): Promise<Fleet> {
    const takenAt = new Date().toISOString();
    const before = known;
    const services = await needServices(session);
    const asOf = session.novaTime();
    const base = fresh !== 'all' && before?.hasPorts && isUsable(before, asOf) ? before : undefined;
    const readingNodes = readNodes(session, services);
    const listed: Listed = new Map();
    // A row takes several times the memory of a server, so each batch is converted as it arrives.
    const readChanges = async () => {
      const earlier = { images: new Map() };
      for await (const rows of eachServerBatch(session, base && changesSince(base)))
        await addRows(listed, rows, await readingNodes, earlier);
    };
    const [nodes, , groups] = await Promise.all([readingNodes, readChanges(), listServerGroups(session)]);
    const relisted = fresh === 'all' || base === undefined ? [] : fresh;
    await addRows(listed, await listRowsOn(session, nodes, relisted), nodes);
    if (hasPorts) await markDirectPorts(session, listed, nodes);
    const sample = nodes.hypervisors.at(-1)?.name;
    // A filtered list skips a silent cell without a word. Its changes would then be missed until the next complete list.
    if (base !== undefined) await assertCellsRespond(session, sample);

    const servers = await correctCpus(session, nodes, mergeServers(base?.servers, { listed, relisted }));
    const isComplete = listed.values().every((server) => server?.status !== 'UNKNOWN');
    if (isComplete && (known === before || asOf >= known!.asOf))
      known = {
        servers: new Map(servers.map((one) => [one.id, one])),
        listedAt: base?.listedAt ?? asOf,
        asOf,
        sample,
        hasPorts,
      };
    return { takenAt, hypervisors: nodes.hypervisors, servers, groups };
  }

  async function addRows(
    listed: Listed,
    rows: readonly ServerRow[],
    { hypervisors, records }: Nodes,
    earlier?: EarlierAnswers,
  ): Promise<void> {
    const traits = new Map(hypervisors.map((one) => [one.name, one.traits]));
    const attachments = await readAttachments(
      rows.filter(exists),
      (row) => traits.get(row[HYPERVISOR] ?? '') ?? [],
      earlier,
    );
    noteChanges(rows);
    const share = openSharing();
    for (const row of rows) {
      const server = exists(row) ? share(toServer(row, attachments.get(row.id))) : undefined;
      const isBareMetal = server !== undefined && records.get(server.hypervisor)?.isBareMetal;
      listed.set(row.id, isBareMetal ? { ...server, bareMetal: true } : server);
    }
  }
}

/** For more hosts than this, one list of all ports is cheaper than a list for each. */
const MOST_HOSTS_ASKED = 20;

/** The fleet can be read while Neutron is failing, because each live migration asks about its server's ports again. */
async function markDirectPorts(session: Session, listed: Listed, { records }: Nodes): Promise<void> {
  const hosts = new Set(
    [...listed.values()].flatMap((server) => records.get(server?.hypervisor ?? '')?.serviceHost ?? []),
  );
  const filters =
    hosts.size > MOST_HOSTS_ASKED ? [{}] : [...hosts].map((host) => ({ 'binding:host_id': host }));
  try {
    for (const filter of filters)
      for (const id of await listServersWithDirectPorts(session, filter, { once: true })) {
        const server = listed.get(id);
        if (server !== undefined) listed.set(id, { ...server, hasDirectPort: true });
      }
  } catch (error) {
    if (!(error instanceof OpenStackError)) throw error;
  }
}

/** Returns a function that lets servers share the values that many have in common. */
function openSharing(): (server: Server) => Server {
  const values = new Map<string, unknown>();
  const shared = <T>(value: T): T => {
    const key = JSON.stringify(value);
    if (!values.has(key)) values.set(key, value);
    return values.get(key) as T;
  };
  return (server) => ({
    ...server,
    projectId: shared(server.projectId),
    userId: shared(server.userId),
    size: shared(server.size),
    metadata: shared(server.metadata),
    ...(server.flavor && { flavor: shared(server.flavor) }),
    ...(server.hostNeeds && { hostNeeds: shared(server.hostNeeds) }),
    ...(server.image && { image: shared(server.image) }),
  });
}

/** `now` is by Nova's clock, which may have been set back. */
function isUsable({ asOf, listedAt }: KnownServers, now: number): boolean {
  return now > asOf - OVERLAP_MS && now - listedAt < LIST_AGAIN_MS;
}

function changesSince({ asOf }: Pick<KnownServers, 'asOf'>): Record<string, string> {
  return { 'changes-since': new Date(asOf - OVERLAP_MS).toISOString() };
}

function exists({ status }: ServerRow): boolean {
  return !DELETED.has(status);
}

async function listRowsOn(
  session: Session,
  { records }: Nodes,
  hypervisors: readonly string[],
): Promise<ServerRow[]> {
  const hosts = hypervisors.flatMap((name) => records.get(name)?.serviceHost ?? []);
  return (await mapWithLimit(hosts, PARALLEL, (host) => listServerRows(session, { host }))).flat();
}

/** What Nova has just listed, by id. Undefined for a deleted server. */
type Listed = Map<string, Server | undefined>;

interface Changes {
  readonly listed: Listed;
  /** The hypervisors whose servers are all among the rows. */
  readonly relisted: readonly string[];
}

/** Keeps Nova's order, in which new servers come first. */
function mergeServers(
  before: ReadonlyMap<string, Server> = new Map(),
  { listed, relisted }: Changes,
): Server[] {
  const servers = [...listed.values()]
    .filter((server) => server !== undefined)
    .filter(({ id }) => !before.has(id));
  for (const old of before.values()) {
    const server = listed.has(old.id) || relisted.includes(old.hypervisor) ? listed.get(old.id) : old;
    if (server !== undefined) servers.push(server);
  }
  return servers;
}

/**
 * Takes the CPUs of servers from Placement on hypervisors whose dedicated CPUs do not add up. An image may have been
 * changed or deleted since a server was built from it, and Nova pins guests to `VCPU` on hosts without `cpu_dedicated_set`.
 */
async function correctCpus(
  session: Session,
  { hypervisors, records }: Nodes,
  servers: Server[],
): Promise<Server[]> {
  const expected = new Map<string, number>();
  for (const { hypervisor, size } of servers)
    if (size.pcpus !== undefined) expected.set(hypervisor, (expected.get(hypervisor) ?? 0) + size.pcpus);
  const divergent = hypervisors.filter(({ name, used }) => used.pcpus !== expected.get(name));
  if (divergent.length === 0) return servers;
  const lists = await mapWithLimit(divergent, PARALLEL, ({ name }) =>
    listAllocatedCpus(session, records.get(name)!.id),
  );
  const allocated = new Map(lists.flat());
  return servers.map((server) => {
    const cpus = allocated.get(server.id);
    const { ramMb, diskGb } = server.size;
    return cpus === undefined ? server : { ...server, size: { ...cpus, ramMb, diskGb } };
  });
}
