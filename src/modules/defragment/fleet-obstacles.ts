/** Adds to a fleet file what a rehearsal needs to meet the same obstacles as a campaign on the real cloud. */

import { type DrainPolicy, preferenceOf } from '../hypervisors/obstacles/servers/drain-policy.ts';
import type { Fleet, Server } from '../openstack/fleet/cloud.ts';
import type { FleetFile, FleetHypervisor, FleetServer } from '../openstack/fleet/fleet-file.ts';

interface Findings {
  /** The fleet that the file is a snapshot of. */
  readonly live: Fleet;
  readonly policy: DrainPolicy;
  /** The sources of unconfirmed resizes, by server id. */
  readonly resizedFrom: ReadonlyMap<string, string>;
}

export function withObstacles(fleet: FleetFile, { live, policy, resizedFrom }: Findings): FleetFile {
  const servers = new Map(live.servers.map((server) => [server.id, server]));
  const names = new Set(fleet.hypervisors.map(({ name }) => name));
  return {
    ...fleet,
    hypervisors: fleet.hypervisors.map(withUnlisted),
    servers: fleet.servers.map((row) => {
      const source = resizedFrom.get(row.id);
      return {
        ...withCauses(row, servers.get(row.id)!, policy),
        ...(source !== undefined && names.has(source) && { resizedFrom: source }),
      };
    }),
  };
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
