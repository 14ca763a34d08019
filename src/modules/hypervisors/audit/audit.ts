/** Finds the problems of a cloud that operators should know about before the night. */

import { formatCount, formatList } from '../../../common/format.ts';
import { byName, serverName } from '../../../common/names.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { toIso } from '../../../common/time/instant.ts';
import { findExcess, formatExcess, formatHowToRaise } from '../../openstack/fleet/above-capacity.ts';
import type { Fleet, Hypervisor, Server } from '../../openstack/fleet/cloud.ts';
import { findRoom } from '../../openstack/fleet/find-room.ts';
import type { OrphanedAllocation } from '../../openstack/fleet/orphaned-allocations.ts';
import { describeCordon } from '../compute-service/disable-reason.ts';
import { type DrainPolicy, decideDrain } from '../drain/drain-policy.ts';
import { Verdict } from '../names/verdict.ts';
import { describeServerCause } from '../state/describe-server-cause.ts';
import { STUCK_OPERATION_MS } from '../state/obstacles.ts';
import type { RebootNeed } from '../tables/reboot-need.ts';
import type { RebootRecords } from '../tables/reboots.ts';
import type { Reservations } from '../tables/reservations.ts';
import { type AuditAdvice, adviseOnDisabled } from './disabled.ts';

/** Worst first, each with its singular and plural. */
export const AUDIT_KINDS = {
  'cell down': ['cell that is down', 'cells that are down'],
  error: ['server in ERROR', 'servers in ERROR'],
  orphan: ['orphaned allocation', 'orphaned allocations'],
  resize: ['unconfirmed resize', 'unconfirmed resizes'],
  stuck: ['server that is stuck in a migration', 'servers that are stuck in a migration'],
  down: ['compute service that is down', 'compute services that are down'],
  undrained: ['hypervisor that could not be drained', 'hypervisors that could not be drained'],
  overfull: ['hypervisor above its capacity', 'hypervisors above their capacity'],
  untouchable: ['hypervisor that can never be emptied', 'hypervisors that can never be emptied'],
  kernel: [
    'hypervisor whose next kernel is unknown or unusable',
    'hypervisors whose next kernel is unknown or unusable',
  ],
  disabled: ['disabled hypervisor', 'disabled hypervisors'],
  pinned: [
    'hypervisor with servers that cannot be migrated',
    'hypervisors with servers that cannot be migrated',
  ],
} as const;

export type AuditKind = keyof typeof AUDIT_KINDS;

export type AuditFinding = AuditAdvice & {
  readonly kind: AuditKind;
  /** Unique within its kind, and stable as long as the problem persists. */
  readonly id: string;
  /** Name for people to read. */
  readonly subject: string;
  readonly why: string;
  /** Start of the problem, if the cloud reports it; ISO 8601 in UTC. */
  readonly since?: string;
};

export interface AuditInput {
  readonly fleet: Fleet;
  /** By hypervisor name. */
  readonly needs: Readonly<Record<string, RebootNeed>>;
  /** Why the hosts were not checked. */
  readonly whyNoNeeds?: string;
  readonly orphanedAllocations: readonly OrphanedAllocation[];
  /** Since when resizes have been waiting for confirmation, by server id. */
  readonly resizedAt: Readonly<Record<string, string>>;
  /** When Nova last updated the migration of each server that is being moved, by server id. None by default. */
  readonly migrationUpdatedAt?: Readonly<Record<string, string>>;
  /** The site's drain policy. Default: live migration only. */
  readonly policy?: DrainPolicy;
  /** How the latest reboot of each hypervisor ended. */
  readonly reboots: RebootRecords;
  /** Runs that disabled hypervisors and have ended; none by default. */
  readonly ended?: readonly string[];
  /** Hypervisors whose run was lost or killed; none by default. */
  readonly orphaned?: readonly string[];
  /** Hypervisors reserved for a campaign; none by default. */
  readonly reserved?: Reservations;
}

/** Resizes are reported only after their owner has had this long to confirm them. */
const RESIZE_GRACE_MS = DAY_MS;

/** Kinds that cannot be checked while Nova does not see all servers. */
const SERVER_KINDS: readonly AuditKind[] = ['error', 'orphan', 'resize', 'stuck', 'untouchable', 'pinned'];

/** Kinds that were not checked, with the reason. */
export type UncheckedKinds = Readonly<Partial<Record<AuditKind, string>>>;

export function listUncheckedKinds({
  fleet,
  whyNoNeeds,
}: Pick<AuditInput, 'fleet' | 'whyNoNeeds'>): UncheckedKinds {
  const unchecked = findDownCells(fleet).length > 0 ? SERVER_KINDS : [];
  return {
    ...Object.fromEntries(unchecked.map((kind) => [kind, 'a cell is down'])),
    ...(whyNoNeeds !== undefined && { kernel: whyNoNeeds }),
  };
}

/** All findings, the worst kind first, sorted by name within a kind. `fleet.takenAt` counts as now. */
export function auditCloud(input: AuditInput): readonly AuditFinding[] {
  const uncheckedKinds = listUncheckedKinds(input);
  const found = [
    ...findDownCells(input.fleet),
    ...input.fleet.servers.flatMap(checkForError),
    ...input.orphanedAllocations.map(describeOrphan),
    ...findUnconfirmedResizes(input),
    ...findStuckMigrations(input),
    ...input.fleet.hypervisors.flatMap((hypervisor) => checkService(input, hypervisor)),
    ...findFailedDrains(input),
    ...input.fleet.hypervisors.flatMap(checkCapacity),
    ...findNeverEmptied(input.fleet),
    ...findUnclearKernels(input),
    ...findUnmovableServers(input),
  ];
  const rank = new Map(Object.keys(AUDIT_KINDS).map((kind, place) => [kind, place]));
  return found
    .filter(({ kind }) => uncheckedKinds[kind] === undefined)
    .toSorted(
      (a, b) =>
        (rank.get(a.kind) ?? 0) - (rank.get(b.kind) ?? 0) ||
        byName(a.subject, b.subject) ||
        byName(a.id, b.id),
    );
}

/** All kinds except `cell down`, for a cloud with a cell that does not respond. */
export function uncheckedWithoutCell(): UncheckedKinds {
  const kinds = Object.keys(AUDIT_KINDS).filter((kind) => kind !== 'cell down');
  return Object.fromEntries(kinds.map((kind) => [kind, 'a cell is down']));
}

/** The only finding for a cloud with a cell that does not respond. */
export function cellDownFinding(hosts: readonly string[]): AuditFinding {
  const why = `Nova gets no response from a cell with ${formatCount(hosts.length, 'host')}: ${formatList(hosts, 5)}`;
  return { kind: 'cell down', id: 'cell', subject: 'a cell', why };
}

function findDownCells({ servers }: Fleet): AuditFinding[] {
  const unseen = servers.filter(({ status }) => status === 'UNKNOWN').length;
  if (unseen === 0) return [];
  const why = `Nova cannot see ${formatCount(unseen, 'server')}, so they were not checked`;
  return [{ kind: 'cell down', id: 'cell', subject: 'a cell', why }];
}

function checkForError({ id, name, status, hypervisor, projectId }: Server): AuditFinding[] {
  if (status !== 'ERROR') return [];
  const where =
    hypervisor === ''
      ? 'the server was never scheduled to a hypervisor'
      : `the server is on ${hypervisor}, where it may still be running`;
  return [
    {
      kind: 'error',
      id,
      subject: serverName({ id, name }),
      why: `${where} (project ${projectId})`,
      look: `openstack server show ${id} -c fault -c OS-EXT-STS:power_state`,
    },
  ];
}

function describeOrphan({ hypervisor, consumer, resources, why, repair }: OrphanedAllocation): AuditFinding {
  return {
    kind: 'orphan',
    id: `${consumer} on ${hypervisor}`,
    subject: `${consumer} on ${hypervisor}`,
    why: `Placement has ${resources} allocated for ${why}`,
    look: `openstack server show ${consumer}`,
    repair,
  };
}

function findUnconfirmedResizes({ fleet, resizedAt }: AuditInput): AuditFinding[] {
  return fleet.servers.flatMap(({ id, name, status, hypervisor, projectId }): AuditFinding[] => {
    const since = resizedAt[id];
    if (status !== 'VERIFY_RESIZE' || since === undefined) return [];
    if (Date.parse(fleet.takenAt) - Date.parse(since) < RESIZE_GRACE_MS) return [];
    const why = `the server uses resources on both ${hypervisor} and its previous hypervisor, so neither can be drained (project ${projectId})`;
    const repair = `openstack server resize confirm ${id}`;
    return [{ kind: 'resize', id, subject: serverName({ id, name }), why, since, repair }];
  });
}

function findStuckMigrations({ fleet, migrationUpdatedAt = {} }: AuditInput): AuditFinding[] {
  return fleet.servers.flatMap(({ id, name, hypervisor }): AuditFinding[] => {
    const since = migrationUpdatedAt[id];
    if (since === undefined || Date.parse(fleet.takenAt) - Date.parse(since) < STUCK_OPERATION_MS) return [];
    const why = `Nova shows the server as being moved from ${hypervisor}, but its migration has not advanced`;
    const first = 'Find out on which hypervisor the guest is running';
    const look = `openstack server migration list --server ${id}`;
    return [{ kind: 'stuck', id, subject: serverName({ id, name }), why, since, first, look }];
  });
}

function checkService(
  { ended = [], orphaned = [], reboots, reserved = {} }: AuditInput,
  hypervisor: Hypervisor,
): AuditFinding[] {
  const { name, up, disabled } = hypervisor;
  const look = `openstack hypervisor show ${name}`;
  const downFinding: AuditFinding = {
    kind: 'down',
    id: name,
    subject: name,
    why: 'its compute service is not reporting to Nova',
    look,
  };
  if (disabled === undefined) return up ? [] : [downFinding];
  const why = describeCordon(disabled);
  const advice = adviseOnDisabled({ ...hypervisor, disabled }, { ended, orphaned, reboots, reserved });
  const disabledFinding: AuditFinding = { kind: 'disabled', id: name, subject: name, why, ...advice };
  return up ? [disabledFinding] : [downFinding, disabledFinding];
}

/** Ignores hypervisors that no longer need a reboot, because somebody else may have rebooted them. */
function findFailedDrains({ fleet, needs, reboots }: AuditInput): AuditFinding[] {
  return fleet.hypervisors.flatMap(({ name }): AuditFinding[] => {
    const lastReboot = reboots[name];
    if (lastReboot?.verdict !== Verdict.returnedToService || needs[name]?.need === 'no') return [];
    const { why, at, run } = lastReboot;
    return [
      { kind: 'undrained', id: name, subject: name, why, since: toIso(at), look: `nightshift show ${run}` },
    ];
  });
}

/** Assumes that every hypervisor is up and enabled: servers without room even then can never leave. */
function findNeverEmptied(fleet: Fleet): AuditFinding[] {
  const fleetInService = {
    ...fleet,
    hypervisors: fleet.hypervisors.map(asInService),
  };
  const serversOn = Map.groupBy(fleet.servers, ({ hypervisor }) => hypervisor);
  return fleetInService.hypervisors.flatMap((hypervisor): AuditFinding[] => {
    const { name } = hypervisor;
    const guests = (serversOn.get(name) ?? []).filter((server) => decideDrain(server).does === 'live');
    const room = guests.length === 0 ? undefined : findRoom(fleetInService, hypervisor, guests);
    if (room === undefined || room.found) return [];
    const why = joinClauses(
      'its servers would not fit even if every other hypervisor were up and enabled',
      room.why,
    );
    return [{ kind: 'untouchable', id: name, subject: name, why }];
  });
}

function checkCapacity(hypervisor: Hypervisor): AuditFinding[] {
  const excess = findExcess(hypervisor);
  if (excess.length === 0) return [];
  const why = `${formatExcess(excess)}. Before OpenStack 2025.2, no server can be migrated off it. ${formatHowToRaise(excess)}`;
  return [{ kind: 'overfull', id: hypervisor.name, subject: hypervisor.name, why }];
}

function asInService(hypervisor: Hypervisor): Hypervisor {
  const { disabled, ...rest } = hypervisor;
  return disabled === undefined && hypervisor.up ? hypervisor : { ...rest, up: true };
}

function findUnclearKernels({ needs }: AuditInput): AuditFinding[] {
  return Object.entries(needs).flatMap(([name, { need, why }]): AuditFinding[] =>
    need === 'unclear' ? [{ kind: 'kernel', id: name, subject: name, why }] : [],
  );
}

/** These causes have findings of their own. */
const REPORTED_APART = new Set(['in-error', 'unconfirmed-resize', 'cell-down']);

function findUnmovableServers({ fleet, policy }: AuditInput): AuditFinding[] {
  const blocking = fleet.servers.flatMap((server) => {
    const decision = decideDrain(server, policy);
    if (decision.does !== 'blocks' || REPORTED_APART.has(decision.cause.code)) return [];
    const text = `${serverName(server)} (${describeServerCause(decision.cause).label})`;
    return [{ hypervisor: server.hypervisor, text }];
  });
  return [...Map.groupBy(blocking, ({ hypervisor }) => hypervisor)].map(([name, guests]) => {
    const names = guests.map(({ text }) => text).toSorted(byName);
    const why = `${formatCount(guests.length, 'server')} cannot be migrated and will block a drain: ${formatList(names, 3)}`;
    return { kind: 'pinned', id: name, subject: name, why };
  });
}
