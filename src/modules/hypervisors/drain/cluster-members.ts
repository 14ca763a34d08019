/**
 * Recognises servers that form a cluster, so that only one member at a time is migrated or stopped.
 *
 * The first rule that matches a server is its class. The rule's `oneAtATime` says which servers of that class and
 * project belong together: all (`true`), those whose names begin alike (`*`), or those with one value of a metadata key.
 */

import { formatList } from '../../../common/format.ts';
import { plainName } from '../../../common/names.ts';
import { matchesWildcard } from '../../../common/text/wildcard.ts';
import { AT_REST, type Server } from '../../openstack/fleet/cloud.ts';
import { type InProject, isInProject } from '../../openstack/fleet/projects.ts';
import type { ServerCause } from '../names/server-cause.ts';
import type { ClusterRule } from '../options/drain-options.ts';
import { ruleEffectOf } from '../options/rule-references.ts';

type ClusterServer = Pick<Server, 'name' | 'metadata' | 'tags'> & InProject;

export function classOf(server: ClusterServer, classes: readonly ClusterRule[]): ClusterRule | undefined {
  return classes.find((rule) => matchesRule(server, rule));
}

function matchesRule(server: ClusterServer, rule: ClusterRule): boolean {
  const { name, metadata = {}, project, tag } = rule;
  if (name !== undefined && !matchesWildcard(server.name, name)) return false;
  if (project !== undefined && !isInProject(server, project, ruleEffectOf(rule.drain))) return false;
  if (tag !== undefined && !server.tags?.some((serverTag) => matchesWildcard(serverTag, tag))) return false;
  return Object.entries(metadata).every(([key, glob]) => {
    const value = server.metadata[key];
    return value !== undefined && matchesWildcard(value, glob);
  });
}

/** Name of the server's cluster, the same for every member: `cluster-api k8s-prod of project …`. Undefined if it has none. */
export function clusterOf(
  server: ClusterServer,
  classes: readonly ClusterRule[],
  project = server.projectId,
): string | undefined {
  const rule = classOf(server, classes);
  if (rule?.oneAtATime === undefined) return undefined;
  if (rule.oneAtATime === true) return `${rule.class} of project ${project}`;
  const value =
    rule.oneAtATime === '*' ? extractClusterName(server.name, rule.name) : server.metadata[rule.oneAtATime];
  return value === undefined ? undefined : `${rule.class} ${value} of project ${project}`;
}

/**
 * Why a member must wait for others of its cluster; undefined when it may go. A live migration waits only for
 * members in transition. Before an interruption, all others must be running, unless a whole class counts as one
 * cluster: its stopped members are probably unrelated.
 */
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

export function membersToWaitFor(
  server: Server,
  servers: readonly Server[],
  classes: readonly ClusterRule[],
  { isLive = false } = {},
): Server[] {
  const cluster = clusterOf(server, classes);
  if (cluster === undefined) return [];
  const isWholeClass = classOf(server, classes)?.oneAtATime === true;
  const mayBeStopped = isLive || isWholeClass;
  return servers.filter(
    (other) =>
      other.id !== server.id && !isSettled(other, { mayBeStopped }) && clusterOf(other, classes) === cluster,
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
  // A member that is stopped and idle will not come back by itself.
  const down = membersToWaitFor(server, servers, classes).find((member) =>
    isSettled(member, { mayBeStopped: true }),
  );
  if (down !== undefined) return { code: 'member-down', member: down.name, status: down.status };
  const afterShutdown = stoppedWith.map((other) => ({ ...other, status: 'SHUTOFF' }));
  const [neighbour] = membersToWaitFor(server, afterShutdown, classes);
  return neighbour && { code: 'members-together', member: neighbour.name };
}

const LASTING_STATUSES = new Set([...AT_REST, 'RESCUE', 'VERIFY_RESIZE']);
const GONE = new Set(['DELETED', 'SOFT_DELETED']);

/** Whether the other members need not wait for this one. */
function isSettled({ status, task }: Server, { mayBeStopped }: { mayBeStopped: boolean }): boolean {
  if (GONE.has(status)) return true;
  return task === undefined && (status === 'ACTIVE' || (mayBeStopped && LASTING_STATUSES.has(status)));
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
