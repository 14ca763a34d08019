/** Finds the problems of a cloud that operators should know about before the night. */

import { formatCount, formatList } from '../../../common/format.ts';
import { byName } from '../../../common/names.ts';
import type { Fleet } from '../../openstack/fleet/cloud.ts';
import {
  type AuditFinding,
  type AuditKind,
  compareAuditKinds,
  KINDS_WORST_FIRST,
  type UncheckedKinds,
} from './audit-finding.ts';
import type { AuditInput } from './audit-input.ts';
import { auditHypervisors } from './hypervisor-findings.ts';
import { auditServers } from './server-findings.ts';

/** Kinds that cannot be checked while Nova does not see all servers. */
const SERVER_KINDS: readonly AuditKind[] = ['error', 'orphan', 'resize', 'stuck', 'untouchable', 'pinned'];

export function listUncheckedKinds({
  fleet,
  whyHostsUnchecked,
}: Pick<AuditInput, 'fleet' | 'whyHostsUnchecked'>): UncheckedKinds {
  const unchecked = findDownCells(fleet).length > 0 ? SERVER_KINDS : [];
  return {
    ...Object.fromEntries(unchecked.map((kind) => [kind, 'a cell is down'])),
    ...(whyHostsUnchecked !== undefined && { kernel: whyHostsUnchecked }),
  };
}

/** All findings, the worst kind first, sorted by name within a kind. `fleet.takenAt` counts as now. */
export function auditCloud(input: AuditInput): readonly AuditFinding[] {
  const uncheckedKinds = listUncheckedKinds(input);
  const found = [...findDownCells(input.fleet), ...auditServers(input), ...auditHypervisors(input)];
  return found
    .filter(({ kind }) => uncheckedKinds[kind] === undefined)
    .toSorted(
      (a, b) => compareAuditKinds(a.kind, b.kind) || byName(a.subject, b.subject) || byName(a.id, b.id),
    );
}

/** All kinds except `cell down`, for a cloud with a cell that does not respond. */
export function uncheckedWithoutCell(): UncheckedKinds {
  const kinds = KINDS_WORST_FIRST.filter((kind) => kind !== 'cell down');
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
