/**
 * Says whether a hypervisor holds data that would be lost with its disks. Nova's lists do not prove that it holds none:
 * Nova may list a server on another host than the one with its domain, and knows nothing of Ceph or a database.
 */

import { serverName } from '../../../common/names.ts';
import { matchesWildcard } from '../../../common/text/wildcard.ts';
import type { Occupancy } from '../../openstack/fleet/cloud.ts';
import type { KnownRows } from '../../openstack/fleet/stale-records.ts';
import {
  type Containers,
  type DataFinding,
  isKeepable,
  KEPT_CONTAINER,
  type ServiceFiles,
} from '../names/data-finding.ts';
import type { DataService } from '../names/service-processes.ts';
import { isAtRest, reasonsByRecords } from './is-empty.ts';
import type { DefinedDomains } from './probes/defined-domains.ts';
import { selectOtherContainers } from './probes/unknown-storage.ts';

export interface DataReadings {
  readonly occupancy: Occupancy;
  readonly staleRecords: KnownRows;
  readonly domains: DefinedDomains;
  /** Whatever `hostRoles.handledBySite` says: a service that may go down may not therefore be erased. */
  readonly services: readonly DataService[];
  /** A service that is stopped has no process, but still has its data. */
  readonly files: readonly ServiceFiles[];
  /** The mount points of the further local file systems that are not empty. */
  readonly fileSystems: readonly string[];
  readonly containers: Containers;
}

export interface DataQuestion {
  /** The services, mount points and containers whose data the work leaves intact. */
  readonly keeps: readonly string[];
  /** Before a drain, the ids of the servers that it will move. The answer is then a forecast, and no proof. */
  readonly leaving?: readonly string[] | undefined;
}

/** The hypervisor holds no data only if nothing is found. */
export function findData(
  { occupancy, staleRecords, domains, services, files, fileSystems, containers }: DataReadings,
  { keeps, leaving }: DataQuestion,
): DataFinding[] {
  const findings: DataFinding[] = [];
  const staying = occupancy.servers.filter(
    (server) => leaving === undefined || (isAtRest(server) && !leaving.includes(server.id)),
  );
  if (staying.length > 0) findings.push({ kind: 'servers', names: staying.map(serverName) });
  const reasons =
    leaving === undefined && staying.length === 0 ? reasonsByRecords(occupancy, staleRecords) : [];
  if (reasons.length > 0) findings.push({ kind: 'records', reasons });

  const explained = leaving === undefined ? staying.length : countKnownServers(occupancy, leaving);
  if (domains.kind !== 'listed') findings.push(domains);
  else if (domains.names.length > explained)
    findings.push({ kind: 'domains', names: domains.names, explained });

  const atRisk = services.filter((service) => !keeps.includes(service));
  if (atRisk.length > 0) findings.push({ kind: 'services', names: atRisk });
  const settled = [...services, ...keeps].map(asOwnerOfFiles);
  const found = files.filter(({ service }) => !settled.includes(asOwnerOfFiles(service)));
  if (found.length > 0) findings.push({ kind: 'files', found });
  const isKept = (name: string): boolean => keeps.some((kept) => matchesWildcard(name, kept));
  const mounts = fileSystems.filter((path) => !isKept(path));
  if (mounts.length > 0) findings.push({ kind: 'file-systems', names: mounts });
  if (containers.kind !== 'listed')
    return keeps.includes(`${KEPT_CONTAINER}*`) ? findings : [...findings, containers];
  const others = selectOtherContainers(containers.names, [
    ...settled,
    ...found.map(({ service }) => service),
  ]);
  const names = others.filter((name) => !isKept(KEPT_CONTAINER + name));
  return names.length > 0 ? [...findings, { kind: 'containers', names }] : findings;
}

/** Files do not tell MySQL from MariaDB. */
function asOwnerOfFiles(service: string): string {
  return service === 'mysqld' ? 'mariadbd' : service;
}

/** A server that is being migrated may have a domain on both hosts. */
function countKnownServers({ servers, migrations }: Occupancy, leaving: readonly string[]): number {
  return new Set([...leaving, ...servers.map(({ id }) => id), ...migrations.map(({ serverId }) => serverId)])
    .size;
}

/** Whether it also refuses a drain that only moves the stopped servers. Such a drain reports the other findings. */
export function concernsServers(finding: DataFinding): boolean {
  return !isKeepable(finding) && finding.kind !== 'no-access';
}
