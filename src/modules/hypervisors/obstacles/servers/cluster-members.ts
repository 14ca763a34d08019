/**
 * Recognises servers that form a cluster, such as the nodes of a Kubernetes cluster, so that only one member at a time
 * is migrated or stopped. The first of the site's rules that matches a server is its class.
 */

import { formatList } from '../../../../common/format.ts';
import { plainName } from '../../../../common/names.ts';
import { matchesWildcard } from '../../../../common/text/wildcard.ts';
import { AT_REST, type Server } from '../../../openstack/fleet/cloud.ts';
import { type InProject, isInProject } from '../../../openstack/fleet/projects.ts';
import type { ServerCause } from '../../names/server-cause.ts';
import type { ClusterRule } from '../../options/drain-options.ts';
import { ruleEffectOf } from '../../options/rule-references.ts';

type ClusterServer = Pick<Server, 'name' | 'metadata' | 'tags' | 'flavor'> & InProject;

export function classOf(server: ClusterServer, classes: readonly ClusterRule[]): ClusterRule | undefined {
  return classes.find((rule) => matchesRule(server, rule));
}

/** A drain policy for a flavor or a size does not take a server out of its cluster. */
function clusterClassOf(server: ClusterServer, classes: readonly ClusterRule[]): ClusterRule | undefined {
  return classes.find((rule) => !isPolicyBySize(rule) && matchesRule(server, rule));
}

function isPolicyBySize({ flavor, minVcpus, oneAtATime }: ClusterRule): boolean {
  return oneAtATime === undefined && (flavor ?? minVcpus) !== undefined;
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

/** How a rule's `oneAtATime` divides the servers of one class and project into clusters. */
type Grouping =
  | { readonly kind: 'none' | 'whole-class' | 'name-prefix' }
  | { readonly kind: 'metadata'; readonly key: string };

function groupingOf(rule: ClusterRule | undefined): Grouping {
  if (rule?.oneAtATime === undefined) return { kind: 'none' };
  if (rule.oneAtATime === true) return { kind: 'whole-class' };
  return rule.oneAtATime === '*' ? { kind: 'name-prefix' } : { kind: 'metadata', key: rule.oneAtATime };
}

/** Name of the server's cluster, the same for every member: `cluster-api k8s-prod of project …`. Undefined if it has none. */
export function clusterOf(
  server: ClusterServer,
  classes: readonly ClusterRule[],
  project = server.projectId,
): string | undefined {
  const rule = clusterClassOf(server, classes);
  const grouping = groupingOf(rule);
  if (rule === undefined || grouping.kind === 'none') return undefined;
  if (grouping.kind === 'whole-class') return `${rule.class} of project ${project}`;
  const name =
    grouping.kind === 'metadata' ? server.metadata[grouping.key] : extractClusterName(server.name, rule.name);
  return name === undefined ? undefined : `${rule.class} ${name} of project ${project}`;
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
  if (clusterOf(server, classes) === undefined) return [];
  const waitsForDownMembers = !isLive && needsAllOthersRunning(server, classes);
  const inTheWay = servers.filter((other) => {
    const state = memberStateOf(other);
    return state === 'in-transition' || (state === 'down' && waitsForDownMembers);
  });
  return listOtherMembers(server, inTheWay, classes);
}

/** If a whole class counts as one cluster, its stopped members are probably unrelated. */
function needsAllOthersRunning(server: Server, classes: readonly ClusterRule[]): boolean {
  return groupingOf(clusterClassOf(server, classes)).kind !== 'whole-class';
}

function listOtherMembers(
  server: Server,
  among: readonly Server[],
  classes: readonly ClusterRule[],
): Server[] {
  const cluster = clusterOf(server, classes);
  if (cluster === undefined) return [];
  return among.filter((other) => other.id !== server.id && clusterOf(other, classes) === cluster);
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
  const mayStopTogether = ({ task }: Server) => task === undefined && !needsAllOthersRunning(server, classes);
  const neighbour = listOtherMembers(server, stoppedWith, classes).find((other) => !mayStopTogether(other));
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
  return glob
    .replaceAll(/[\\^$.|+()[\]{}]/g, '\\$&')
    .replaceAll('*', '.*')
    .replaceAll('?', '.');
}
