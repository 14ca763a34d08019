/** Adds to a fleet file what a rehearsal needs to meet the same obstacles as a campaign on the real cloud. */

import { type DrainPolicy, preferenceOf } from '../hypervisors/obstacles/servers/drain-policy.ts';
import type { Fleet, Hypervisor, Server } from '../openstack/fleet/cloud.ts';
import type { FleetFile, FleetHypervisor, FleetServer } from '../openstack/fleet/fleet-file.ts';
import { hardwareOf, withKinds } from '../openstack/fleet/host-kinds.ts';

interface Findings {
  /** The fleet that the file is a snapshot of. */
  readonly live: Fleet;
  readonly policy: DrainPolicy;
  /** The sources of unconfirmed resizes, by server id. */
  readonly resizedFrom: ReadonlyMap<string, string>;
}

export function withObstacles(fleet: FleetFile, { live, policy, resizedFrom }: Findings): FleetFile {
  const servers = new Map(live.servers.map((server) => [server.id, server]));
  const hosts = new Map(withKinds(live).hypervisors.map((host) => [host.name, host]));
  return {
    ...fleet,
    hypervisors: fleet.hypervisors.map((row) => {
      const host = hosts.get(row.name)!;
      return withKind(withUnlisted(withMemoryRatio(row, host)), host);
    }),
    servers: fleet.servers.map((row) => {
      const source = resizedFrom.get(row.id);
      return {
        ...withCauses(row, servers.get(row.id)!, policy),
        ...(source !== undefined && hosts.has(source) && { resizedFrom: source }),
      };
    }),
  };
}

function withKind(row: FleetHypervisor, host: Hypervisor): FleetHypervisor {
  const { cpuInfo } = host;
  const { devices } = hardwareOf(host);
  return { ...row, ...(cpuInfo && { cpuInfo }), ...(devices.length > 0 && { devices }) };
}

/** A snapshot has only Placement's capacity. This splits it into physical memory and its allocation ratio. */
function withMemoryRatio(row: FleetHypervisor, { physicalRamMb }: Hypervisor): FleetHypervisor {
  if (physicalRamMb === undefined) return row;
  // Placement rounds the capacity down, so the site's ratio is the shortest number that gives this one.
  const exact = row.ramMb / physicalRamMb;
  const candidates = [1e1, 1e2, 1e3, 1e9].map((scale) => Math.ceil(exact * scale) / scale);
  const ramRatio = candidates.find((ratio) => Math.floor(physicalRamMb * ratio) === row.ramMb) ?? exact;
  return { ...row, ramMb: physicalRamMb, ramRatio, reservedRamMb: Math.floor(row.reservedRamMb / ramRatio) };
}

/** A snapshot reserves nothing but the allocations beyond its servers. */
function withUnlisted(row: FleetHypervisor): FleetHypervisor {
  const unlisted = { vcpus: row.reservedVcpus, ramMb: row.reservedRamMb, diskGb: row.reservedDiskGb };
  return Object.values(unlisted).some((amount) => amount > 0) ? { ...row, unlisted } : row;
}

function withCauses(row: FleetServer, server: Server, policy: DrainPolicy): FleetServer {
  const stated = preferenceOf(server, policy);
  return {
    ...row,
    ...(row.pinned !== undefined && { hasDevice: server.pinned !== undefined }),
    ...(server.status === 'ERROR' && { guest: server.poweredOff ? 'shut off' : 'running' }),
    // An invalid policy is the owner's own text, and blocks like `never`.
    ...(stated !== undefined && { drain: stated.preference ?? 'never' }),
  };
}
