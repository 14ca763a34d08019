/**
 * Recognises servers that form a cluster, such as the nodes of a Kubernetes cluster, so that only one member at a time
 * is migrated or stopped. A rule never takes a server out of a cluster, so a server can be a member of several.
 */

import { formatList } from '../../../../common/format.ts';
import { plainName } from '../../../../common/names.ts';
import { matchesWildcard } from '../../../../common/text/wildcard.ts';
import { AT_REST, type Server } from '../../../openstack/fleet/cloud.ts';
import { type InProject, isInProject } from '../../../openstack/fleet/projects.ts';
import type { ServerCause } from '../../names/server-cause.ts';
import { type ClusterRule, DEFAULT_CLASSES } from '../../options/drain-options.ts';
import { ruleEffectOf } from '../../options/rule-references.ts';

type ClusterServer = Pick<Server, 'name' | 'metadata' | 'tags' | 'flavor'> & InProject;

export function matchingClasses(server: ClusterServer, classes: readonly ClusterRule[]): ClusterRule[] {
  return classes.filter((rule) => matchesRule(server, rule));
}

export function isAmphora(server: ClusterServer, classes: readonly ClusterRule[]): boolean {
  return [...classes, ...DEFAULT_CLASSES].some(
    (rule) => rule.class === 'amphora' && matchesRule(server, rule),
  );
}

function matchesRule(server: ClusterServer, rule: ClusterRule): boolean {
  const { name, metadata = {}, project, tag, flavor, minVcpus = 0 } = rule;
  if (flavor !== undefined && !(server.flavor && matchesWildcard(server.flavor.name, flavor))) return false;
  if ((server.flavor?.vcpus ?? 0) < minVcpus) return false;
  if (name !== undefined && !matchesWildcard(server.name, name)) return false;
  if (project !== undefined && !isInProject(server, project, ruleEffectOf(rule.drain))) return false;
  if (tag !== undefined && !server.tags?.some((serverTag) => matchesWildcard(serverTag, tag))) return false;
  return Object.entries(metadata).every(([key, glob]) => {
    const value = server.metadata[key];
    return value !== undefined && matchesWildcard(value, glob);
  });
}

interface Membership {
  readonly cluster: string;
  /** If a whole class counts as one cluster, its stopped members are probably unrelated. */
  readonly needsAllRunning: boolean;
}

function listMemberships(
  server: ClusterServer,
  classes: readonly ClusterRule[],
  project = server.projectId,
): Membership[] {
  const builtIn = DEFAULT_CLASSES.find((rule) => matchesRule(server, rule));
  return [...matchingClasses(server, classes), builtIn].flatMap((rule): Membership[] => {
    if (rule?.oneAtATime === undefined) return [];
    const { oneAtATime } = rule;
    if (oneAtATime === true)
      return [{ cluster: `${rule.class} of project ${project}`, needsAllRunning: false }];
    const name =
      oneAtATime === '*' ? extractClusterName(server.name, rule.name) : server.metadata[oneAtATime];
    return name === undefined
      ? []
      : [{ cluster: `${rule.class} ${name} of project ${project}`, needsAllRunning: true }];
  });
}

/** Name of the server's first cluster: `cluster-api k8s-prod of project …`. Undefined if it has none. */
export function clusterOf(
  server: ClusterServer,
  classes: readonly ClusterRule[],
  project = server.projectId,
): string | undefined {
  return listMemberships(server, classes, project)[0]?.cluster;
}

/** Why a member must wait for others of its cluster; undefined when it may go. */
export function whyMustWait(
  server: Server,
  servers: readonly Server[],
  classes: readonly ClusterRule[],
  { isLive = false } = {},
): string | undefined {
  const others = membersToWaitFor(server, servers, classes, { isLive });
  if (others.length === 0) return undefined;
  const names = others.map((other) => `${other.name} is ${other.task ?? other.status}`);
  const { projectId, projectName = projectId } = server;
  const cluster = clusterOf(server, classes, plainName(projectName));
  return `it must wait for the other members of ${cluster}: ${formatList(names, 3)}`;
}

/** Every move waits for members in transition. An interruption may also have to wait for members that are down. */
export function membersToWaitFor(
  server: Server,
  servers: readonly Server[],
  classes: readonly ClusterRule[],
  { isLive = false } = {},
): Server[] {
  return listOtherMembers(server, servers, classes, (other, { needsAllRunning }) => {
    const state = memberStateOf(other);
    return state === 'in-transition' || (state === 'down' && needsAllRunning && !isLive);
  });
}

/** The servers that share a cluster with this one, and are in its way in that cluster. */
function listOtherMembers(
  server: Server,
  among: readonly Server[],
  classes: readonly ClusterRule[],
  isInTheWay: (other: Server, membership: Membership) => boolean,
): Server[] {
  const memberships = listMemberships(server, classes);
  if (memberships.length === 0) return [];
  const isMember = (other: Server, { cluster }: Membership) =>
    listMemberships(other, classes).some((membership) => membership.cluster === cluster);
  return among.filter(
    (other) =>
      other.id !== server.id && memberships.some((one) => isInTheWay(other, one) && isMember(other, one)),
  );
}

/**
 * Why the server's cluster would keep a drain from interrupting it, however long the drain waited. `stoppedWith` are the
 * servers that would be down for the same reboot.
 */
export function findClusterObstacle(
  server: Server,
  servers: readonly Server[],
  classes: readonly ClusterRule[],
  stoppedWith: readonly Server[],
): ServerCause | undefined {
  const down = membersToWaitFor(server, servers, classes).find((member) => memberStateOf(member) === 'down');
  if (down !== undefined) return { code: 'member-down', member: down.name, status: down.status };
  const [neighbour] = listOtherMembers(
    server,
    stoppedWith,
    classes,
    ({ task }, { needsAllRunning }) => needsAllRunning || task !== undefined,
  );
  return neighbour && { code: 'members-together', member: neighbour.name };
}

const LASTING_STATUSES = new Set([...AT_REST, 'RESCUE', 'VERIFY_RESIZE']);
const GONE = new Set(['DELETED', 'SOFT_DELETED']);

/** A member that is `down` will not come back by itself. */
function memberStateOf({ status, task }: Server): 'running' | 'down' | 'in-transition' | 'deleted' {
  if (GONE.has(status)) return 'deleted';
  if (task !== undefined) return 'in-transition';
  if (status === 'ACTIVE') return 'running';
  return LASTING_STATUSES.has(status) ? 'down' : 'in-transition';
}

/** Returns the part of the name before the pattern's last fixed text: `shop` for `shop-node-3` and `*-node-*`. */
function extractClusterName(name: string, glob = '*'): string | undefined {
  const parts = glob.split(/([*?]+)/);
  // The even parts are fixed text, and the odd ones are wildcards.
  const last = parts.findLastIndex((part, index) => index % 2 === 0 && part !== '');
  const [before, after] = [parts.slice(0, last).join(''), parts.slice(last).join('')];
  return new RegExp(`^(${globToRegExp(before)})${globToRegExp(after)}$`, 's').exec(name)?.[1];
}

/** The result is case-sensitive. */
function globToRegExp(glob: string): string {
  return RegExp.escape(glob).replaceAll('\\*', '.*').replaceAll('\\?', '.');
}
