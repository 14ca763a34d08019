/** The hypervisors and servers of the cloud as targets of YAML jobs. */
import type { Armed } from '../../common/dry-run.ts';
import { matchesWildcard } from '../../common/text/wildcard.ts';
import { HOST_NAME } from '../../core/hosts/host-inventory.ts';
import type { TargetCandidate, TargetSources, Targets } from '../../core/yaml-jobs/targets/targets.ts';
import type { Values } from '../../core/yaml-jobs/template.ts';
import type { Cloud, Hypervisor, Server } from './fleet/cloud.ts';
import { readSharedArmedNames } from './fleet/projects.ts';
import { listFilteredServers } from './yaml-server-filters.ts';

export default {
  hypervisors: async ({ cloud }) => (await cloud.hypervisors()).map(ofHypervisor),
  servers: ({ cloud, armed }, targets, values) => listServers(cloud, armed, targets, values),
} satisfies TargetSources;

function ofHypervisor({ name, zone, aggregates, up, disabled }: Hypervisor): TargetCandidate {
  return {
    target: { name, zone: zone ?? '' },
    facts: {
      name: [name],
      zone: zone === undefined ? [] : [zone],
      aggregate: aggregates,
      up,
      enabled: disabled === undefined,
    },
  };
}

/**
 * Owners choose the names and private addresses of their servers, and either may equal that of another machine. So the
 * host key is listed under the server's id, and the id replaces a name that is ambiguous or unsafe in a command.
 */
async function listServers(
  cloud: Cloud,
  armed: Armed,
  targets: Targets,
  values: Values,
): Promise<TargetCandidate[]> {
  const { user, address: pattern = '*' } = targets;
  const hypervisors = await cloud.hypervisors();
  const { servers, imageIds } = await listFilteredServers(cloud, hypervisors, targets, values);
  const projectIds = [...new Set(servers.map(({ projectId }) => projectId))];
  const projects = await cloud.projectNames(projectIds);
  const shared = await readSharedArmedNames(cloud, armed, projectIds);
  const hosts = new Map(hypervisors.map((hypervisor) => [hypervisor.name, hypervisor]));
  const uses = Map.groupBy(
    servers.flatMap(({ id, name }) => [id, name]),
    (word) => word,
  );
  return servers.map((server) => {
    const { id, name, projectId, status, metadata, tags = [] } = server;
    const address = addressOf(server, pattern);
    const noAddress =
      address === undefined
        ? `the server has no IP address${pattern === '*' ? '' : ` that matches ${pattern}`}`
        : undefined;
    return {
      target: {
        name: HOST_NAME.test(name) && uses.get(name)?.length === 1 ? name : id,
        zone: hosts.get(server.hypervisor)?.zone ?? '',
        kind: 'server',
        access: { address, user, keyName: id },
      },
      facts: {
        name: [name],
        project: [projects[projectId] ?? projectId, projectId],
        hypervisor: [server.hypervisor],
        aggregate: hosts.get(server.hypervisor)?.aggregates ?? [],
        flavor: server.flavor === undefined ? [] : [server.flavor.name],
        image: [...imageIds]
          .flatMap(([word, imageId]) => (imageId === server.image ? word : []))
          .concat(server.image ?? []),
        status: [status],
        tag: tags,
        vars: metadata,
      },
      sharedProjectName: shared.find((word) => word === projects[projectId]),
      unusable: status === 'ACTIVE' || status === 'MIGRATING' ? noAddress : `the server status is ${status}`,
    };
  });
}

/** Prefers IPv4, and the last address, because Nova lists a floating address after the fixed one. */
function addressOf({ addresses = [] }: Server, pattern: string): string | undefined {
  const matching = addresses.filter((address) => matchesWildcard(address, pattern));
  return matching.findLast((address) => !address.includes(':')) ?? matching.at(-1);
}
