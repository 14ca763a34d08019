/** Resolves the projects that settings refer to by name or id. Names are unique only within a domain. */

import type { Armed } from '../../../common/dry-run.ts';
import type { Cloud, ListedServer, ProjectDirectory } from './cloud.ts';

/** The ids of the projects that `reference` stands for. An id takes precedence over a name. */
export function projectsCalled(reference: string, names: ProjectDirectory['names']): string[] {
  if (Object.hasOwn(names, reference)) return [reference];
  return Object.keys(names).filter((id) => names[id] === reference);
}

/** The names that several projects share, among those for which a job is armed. They arm none of these projects. */
export async function readSharedArmedNames(
  cloud: Cloud,
  armed: Armed,
  projectIds: readonly string[],
): Promise<string[]> {
  if (typeof armed !== 'object' || !('projects' in armed)) return [];
  const { names } = await cloud.projects(projectIds);
  return armed.projects.filter((name) => projectsCalled(name, names).length > 1);
}

export type InProject = Pick<ListedServer, 'projectId' | 'projectName' | 'isProjectNameShared'>;

/** What a rule does. A name that several projects share protects all of them, but permits nothing. */
export type RuleEffect = 'protects' | 'permits';

/** Whether a rule for the project `reference` applies to the server, which must come from `withProjectNames`. */
export function isInProject(server: InProject, reference: string, effect: RuleEffect): boolean {
  if (reference === server.projectId) return true;
  return reference === server.projectName && (effect === 'protects' || !server.isProjectNameShared);
}

/** The same cloud, but every server that it returns has the name of its project. */
export function withProjectNames(cloud: Cloud): Cloud {
  async function addNames<Listed extends ListedServer>(servers: readonly Listed[]): Promise<Listed[]> {
    if (servers.length === 0) return [];
    const { names } = await cloud.projects([...new Set(servers.map(({ projectId }) => projectId))]);
    const namesakes = Map.groupBy(Object.values(names), (name) => name);
    return servers.map((server) => {
      const projectName = names[server.projectId];
      if (projectName === undefined) return server;
      const isShared = Object.hasOwn(names, projectName) || namesakes.get(projectName)!.length > 1;
      return { ...server, projectName, ...(isShared && { isProjectNameShared: true }) };
    });
  }

  const readers = {
    fleet: () => cloud.fleet().then(async (fleet) => ({ ...fleet, servers: await addNames(fleet.servers) })),
    trackedFleet: (fresh) =>
      cloud.trackedFleet(fresh).then(async (fleet) => ({ ...fleet, servers: await addNames(fleet.servers) })),
    trackedServers: () => cloud.trackedServers().then(addNames),
    allServers: (query) => cloud.allServers(query).then(addNames),
    serversOn: (hypervisor) => cloud.serversOn(hypervisor).then(addNames),
    serversNamed: (name) => cloud.serversNamed(name).then(addNames),
    server: (id) => cloud.server(id).then(async (server) => server && (await addNames([server]))[0]),
  } satisfies Partial<Cloud>;
  // The client of a run opens on demand, so its methods cannot be spread.
  return new Proxy(cloud, {
    get(_, key) {
      const member: unknown = Reflect.get(Object.hasOwn(readers, key) ? readers : cloud, key);
      return typeof member === 'function' ? member.bind(cloud) : member;
    },
  });
}
