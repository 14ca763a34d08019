/**
 * Proves that a hypervisor is empty, from four sources: the host itself, Placement, Nova's servers and its migrations.
 * None of them is reliable alone. Nova reports no servers while a cell is down, and does not list a server whose
 * resize to another hypervisor is unconfirmed.
 */

import { formatCount, formatList } from '../../../common/format.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { HOUR_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { Migration, Occupancy } from '../../openstack/fleet/cloud.ts';
import { lastUpdateOf, startOfReading } from '../../openstack/fleet/record-times.ts';
import { allocationKey, type KnownRows, migrationKey } from '../../openstack/fleet/stale-records.ts';
import { describeServerCause } from '../obstacles/servers/describe-server-cause.ts';
import { decideDrain } from '../obstacles/servers/drain-policy.ts';
import type { HostGuests } from './probes/host-guests.ts';

/** The four readings count only if all of them were made within this time. */
export const MAX_READING_MS = 30_000;

/** A migration whose record has not changed for this long will not end during a drain. */
const STUCK_MS = HOUR_MS;

type KnownGuests = Extract<HostGuests, { known: true }>;

export interface EmptinessReadings {
  readonly occupancy: Occupancy;
  readonly host: HostGuests;
  /** Time from the first request to the last answer. */
  readonly tookMs: number;
  /** These records of Nova and Placement are ignored. */
  readonly staleRecords?: KnownRows;
  /** Ids of servers that are about to be stopped. They, and as many guests on the host, are ignored. */
  readonly toStop?: readonly string[];
}

export type Emptiness =
  { readonly empty: true } | { readonly empty: false; readonly reasons: readonly string[] };

/** Lists every reason against a reboot. Servers that are not running may stay. */
export function checkEmpty({
  occupancy,
  host,
  tookMs,
  staleRecords: stale = [],
  toStop = [],
}: EmptinessReadings): Emptiness {
  const reasons = [
    ...reasonsByHost(host, toStop.length),
    ...reasonsByRecords(withoutServers(occupancy, toStop), stale),
  ];
  if (tookMs > MAX_READING_MS) {
    reasons.push(`the check took ${Math.round(tookMs / 1000)} s, too long for a consistent result (30 s)`);
  }
  return reasons.length === 0 ? { empty: true } : { empty: false, reasons };
}

/** What Nova and Placement still have on it. Enough only for a host that was seen to be empty before it went down. */
export function reasonsByRecords(occupancy: Occupancy, stale: KnownRows): string[] {
  return [
    ...reasonsByServers(occupancy),
    ...reasonsByAllocations(occupancy, stale),
    ...reasonsByMigrations(occupancy, stale),
  ];
}

/**
 * Why a hypervisor cannot become empty even if all these guests leave: a guest unknown to Nova, a resize that may
 * be reverted to it, or a migration that is stuck but not known to be stale.
 */
export function whyCannotBeEmptied(
  { occupancy, host, staleRecords = [] }: Pick<EmptinessReadings, 'occupancy' | 'host' | 'staleRecords'>,
  leaving: readonly { readonly id: string }[],
): string | undefined {
  const lasting = occupancy.migrations
    .filter(({ serverId }) => !leaving.some(({ id }) => id === serverId))
    .filter((migration) => outlastsDrain(migration, startOfReading(occupancy)));
  const reasons = [
    ...reasonsByMigrations({ ...occupancy, migrations: lasting }, staleRecords),
    ...reasonsByUnknownGuests(host, leaving.length),
  ];
  return reasons.length === 0 ? undefined : joinClauses(...reasons);
}

/** A host that cannot list its guests can never be shown to be empty. */
function reasonsByUnknownGuests(host: HostGuests, guestCount: number): string[] {
  if (!host.known) return [host.why];
  const butNova = `but Nova lists only ${guestCount}`;
  if (host.domains.length > guestCount)
    return [
      `${formatCount(host.domains.length, 'domain')} active on the host, ${butNova}: ${formatList(host.domains, 5)}`,
    ];
  return host.processes > guestCount
    ? [`${formatProcesses(host)} on the host, ${butNova}${formatUnlisted(host)}`]
    : [];
}

/** Whether an open migration will still be open after a drain that begins at `at`. A `finished` one awaits confirmation. */
export function outlastsDrain(migration: Migration, at: EpochMs): boolean {
  return migration.status === 'finished' || at - lastUpdateOf(migration) > STUCK_MS;
}

function withoutServers(occupancy: Occupancy, ids: readonly string[]): Occupancy {
  const resizes = occupancy.migrations.filter(
    ({ serverId, status }) => status === 'finished' && ids.includes(serverId),
  );
  const consumers = new Set([...ids, ...resizes.map(({ uuid }) => uuid)]);
  return {
    ...occupancy,
    servers: occupancy.servers.filter(({ id }) => !consumers.has(id)),
    allocations: occupancy.allocations.filter(({ consumer }) => !consumers.has(consumer)),
    migrations: occupancy.migrations.filter(({ uuid }) => !consumers.has(uuid)),
  };
}

function reasonsByHost(host: HostGuests, expected: number): string[] {
  if (!host.known) return [host.why];
  if (host.domains.length > expected) {
    return [
      `${formatCount(host.domains.length, 'domain')} active on the host: ${formatList(host.domains, 5)}`,
    ];
  }
  if (host.processes <= expected) return [];
  const wasLibvirtAsked = host.notAsked === undefined;
  const unknown = wasLibvirtAsked ? ', unknown to libvirt' : '';
  return [`${formatProcesses(host)} on the host${unknown}${formatUnlisted(host)}`];
}

function formatProcesses({ processes }: KnownGuests): string {
  return formatCount(processes, 'virtual machine process', 'virtual machine processes');
}

function formatUnlisted({ unlisted }: KnownGuests): string {
  return unlisted === undefined ? '' : `: ${formatList(unlisted, 5)}`;
}

function reasonsByServers({ servers }: Occupancy): string[] {
  const unseen = servers.filter((server) => server.status === 'UNKNOWN');
  const running = servers.filter((server) => server.status !== 'UNKNOWN' && !isAtRest(server));
  const reasons = running.map((server) => `${server.name} ${describeState(server)}`);
  if (unseen.length > 0)
    reasons.push(`Nova cannot see ${formatCount(unseen.length, 'server')}, because a cell is down`);
  return reasons;
}

export function reasonsByAllocations(
  { servers, allocations, migrations }: Occupancy,
  stale: KnownRows,
): string[] {
  const serverIds = new Set(servers.map((server) => server.id));
  const migrationIds = new Set(migrations.map((migration) => migration.uuid));
  return allocations
    .filter(({ consumer }) => !serverIds.has(consumer) && !migrationIds.has(consumer))
    .filter(({ consumer }) => !stale.includes(allocationKey(consumer)))
    .map(
      ({ consumer, resources }) =>
        `Placement holds ${resources} for ${consumer}, which is not a server here. Either Nova does not list it, or the allocation is stale. If \`openstack server show ${consumer}\` finds no server, run \`openstack resource provider allocation delete ${consumer}\``,
    );
}

function reasonsByMigrations({ migrations }: Occupancy, stale: KnownRows): string[] {
  const open = migrations.filter((migration) => !stale.includes(migrationKey(migration)));
  return open.map(({ id, kind, status, serverId, from, to }) => {
    const way = to === undefined ? `off ${from}` : `from ${from} to ${to}`;
    return `${kind} ${id} of server ${serverId} ${way} is still open (status ${status})`;
  });
}

export function isAtRest(server: Occupancy['servers'][number]): boolean {
  return decideDrain({ ...server, locked: false }).does === 'stays';
}

function describeState({ status, task }: Occupancy['servers'][number]): string {
  if (status === 'ORPHANED') return describeServerCause({ code: 'orphaned' }).problem;
  return task === undefined ? `is ${status}` : `is ${status} (${task})`;
}
