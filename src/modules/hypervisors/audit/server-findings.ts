/** The audit's checks of servers and of their allocations in Placement. */

import { formatCount, formatList } from '../../../common/format.ts';
import { byName, serverName } from '../../../common/names.ts';
import { DAY_MS } from '../../../common/time/duration.ts';
import { toIso } from '../../../common/time/instant.ts';
import type { Server } from '../../openstack/fleet/cloud.ts';
import type { OrphanedAllocation } from '../../openstack/fleet/orphaned-allocations.ts';
import { describeServerCause } from '../obstacles/servers/describe-server-cause.ts';
import { decideDrain } from '../obstacles/servers/drain-policy.ts';
import { STUCK_OPERATION_MS } from '../outlook/fleet/obstacles.ts';
import { type AuditFinding, createAuditAdvice } from './audit-finding.ts';
import type { AuditInput } from './audit-input.ts';

/** Resizes are reported only after their owner has had this long to confirm them. */
const RESIZE_GRACE_MS = DAY_MS;

export function auditServers(input: AuditInput): AuditFinding[] {
  return [
    ...input.fleet.servers.flatMap(checkForError),
    ...input.orphanedAllocations.map(describeOrphan),
    ...findUnconfirmedResizes(input),
    ...findStuckMigrations(input),
    ...findUnmovableServers(input),
  ];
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
      ...createAuditAdvice({
        inspectCommand: `openstack server show ${id} -c fault -c OS-EXT-STS:power_state`,
      }),
    },
  ];
}

function describeOrphan({ hypervisor, consumer, resources, why, repair }: OrphanedAllocation): AuditFinding {
  return {
    kind: 'orphan',
    id: `${consumer} on ${hypervisor}`,
    subject: `${consumer} on ${hypervisor}`,
    why: `Placement has ${resources} allocated for ${why}`,
    ...createAuditAdvice({ inspectCommand: `openstack server show ${consumer}`, repairCommand: repair }),
  };
}

function findUnconfirmedResizes({ fleet, fleetReadAt, resizedAt }: AuditInput): AuditFinding[] {
  return fleet.servers.flatMap(({ id, name, status, hypervisor, projectId }): AuditFinding[] => {
    const since = resizedAt[id];
    if (status !== 'VERIFY_RESIZE' || since === undefined) return [];
    if (fleetReadAt - since < RESIZE_GRACE_MS) return [];
    const why = `the server uses resources on both ${hypervisor} and its previous hypervisor, so neither can be drained (project ${projectId})`;
    const repair = `openstack server resize confirm ${id}`;
    return [{ kind: 'resize', id, subject: serverName({ id, name }), why, since: toIso(since), repair }];
  });
}

function findStuckMigrations({ fleet, fleetReadAt, migrationUpdatedAt }: AuditInput): AuditFinding[] {
  return fleet.servers.flatMap(({ id, name, hypervisor }): AuditFinding[] => {
    const since = migrationUpdatedAt[id];
    if (since === undefined || fleetReadAt - since < STUCK_OPERATION_MS) return [];
    const why = `Nova shows the server as being moved from ${hypervisor}, but its migration has not advanced`;
    const advice = createAuditAdvice({
      firstStep: 'Find out on which hypervisor the guest is running',
      inspectCommand: `openstack server migration list --server ${id}`,
    });
    return [{ kind: 'stuck', id, subject: serverName({ id, name }), why, since: toIso(since), ...advice }];
  });
}

const CAUSES_WITH_OWN_FINDING = new Set(['in-error', 'unconfirmed-resize', 'cell-down']);

function findUnmovableServers({ fleet, policy }: AuditInput): AuditFinding[] {
  const blocking = fleet.servers.flatMap((server) => {
    const decision = decideDrain(server, policy);
    if (decision.does !== 'blocks' || CAUSES_WITH_OWN_FINDING.has(decision.cause.code)) return [];
    const text = `${serverName(server)} (${describeServerCause(decision.cause).label})`;
    return [{ hypervisor: server.hypervisor, text }];
  });
  return [...Map.groupBy(blocking, ({ hypervisor }) => hypervisor)].map(([name, guests]) => {
    const names = guests.map(({ text }) => text).toSorted(byName);
    const why = `${formatCount(guests.length, 'server')} cannot be migrated and will block a drain: ${formatList(names, 3)}`;
    return { kind: 'pinned', id: name, subject: name, why };
  });
}
