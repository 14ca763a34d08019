/** Creates a simulated cloud with a server and an owner for each host of a patch list. */
import { DAY_MS } from '../../common/time/duration.ts';
import { mailKey, ownerByUser } from '../../modules/openstack/fleet/owners.ts';
import { HANDLERS } from '../cloud/event-handlers.ts';
import { SIMULATOR_PASSWORD } from '../cloud/password.ts';
import { drawHex } from '../cloud/random.ts';
import { seedWorld } from '../cloud/seed.ts';
import { newServer, settleOn } from '../cloud/servers.ts';
import type { Project, SimulatorState, User } from '../cloud/state.ts';
import type { FleetOptions } from './fleet.ts';

export interface ListedHost {
  readonly name: string;
  readonly serverId?: string;
  readonly projectId?: string;
  readonly addresses?: readonly string[];
  readonly lastReport?: string;
  /** A mail address or a name. */
  readonly owner: string | undefined;
  readonly project: string | undefined;
}

const SERVERS_PER_HYPERVISOR = 100;
/** For a list that names neither owners nor projects. */
const SERVERS_PER_OWNER = 3;
/** The policy spares new servers, and a report is never about a server that was created after it. */
const SERVER_AGE_MS = 365 * DAY_MS;

export function seedListedCloud(
  hosts: readonly ListedHost[],
  { seed, at }: Pick<FleetOptions, 'seed' | 'at'>,
): SimulatorState {
  // The files of a folder may each list the same machine.
  const machines = [...new Map(hosts.map((host) => [identify(host), host])).values()];
  const hypervisors = Math.ceil(machines.length / SERVERS_PER_HYPERVISOR) + 1;
  const world = seedWorld({ seed, at, hypervisors, servers: 0 }, HANDLERS);
  const { state } = world;
  const places = Object.keys(state.hypervisors);
  const projects = new Map<string, Project>();
  const users = new Map<string, User>();
  for (const [index, host] of machines.entries()) {
    const { name, serverId, addresses, lastReport } = host;
    const projectName = host.project ?? host.projectId ?? 'demo';
    const projectKey = host.projectId ?? projectName;
    const projectId = projects.get(projectKey)?.id ?? host.projectId ?? drawHex(state);
    projects.set(projectKey, { id: projectId, name: projectName });
    const email = chooseOwner(host, index);
    const userId = users.get(email)?.id ?? drawHex(state);
    users.set(email, {
      id: userId,
      name: email,
      email,
      password: SIMULATOR_PASSWORD,
      projectId,
      role: 'member',
    });
    const server = newServer(world, { name, projectId, userId, flavor: 'm1.tiny', metadata: {} }, serverId);
    settleOn(world, server, places[index % places.length]!);
    const createdAt = Math.min(at, new Date(lastReport ?? at).getTime()) - SERVER_AGE_MS;
    Object.assign(server, { addresses, createdAt, launchedAt: createdAt });
  }
  return {
    ...state,
    projects: [...state.projects, ...projects.values()],
    users: [...state.users, ...users.values()],
  };
}

function identify({ serverId, name, projectId, addresses }: ListedHost): string {
  return serverId ?? JSON.stringify([name.toLowerCase(), projectId, addresses?.[0]]);
}

/** The address in the list, or else one that cannot exist. */
function chooseOwner({ owner, project, projectId }: ListedHost, index: number): string {
  const name = owner ?? project ?? projectId ?? `owner-${Math.floor(index / SERVERS_PER_OWNER) + 1}`;
  const madeUp = `${name.replaceAll(/[^\p{L}\d]+/gu, '-').slice(0, 60)}@owners.invalid`;
  return mailKey(ownerByUser({ name, email: owner })?.email ?? madeUp);
}
