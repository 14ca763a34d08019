/** The state of a Ceph cluster as its command reports it, and the rules for taking one of its hosts down. */

import { z } from 'zod';
import { formatCount, formatList } from '../../../../common/format.ts';
import { isSameHost } from '../../../../common/names.ts';
import { type CommandResult, lastWords } from '../../../../core/hosts/host.ts';

/** `ceph osd tree` */
export const OsdTree = z.object({
  nodes: z.array(
    z.object({
      id: z.int(),
      name: z.string(),
      type: z.string(),
      children: z.array(z.int()).default([]),
      status: z.string().optional(),
      reweight: z.number().optional(),
    }),
  ),
});

/** `ceph node ls`: the daemons by the host name that they report. */
export const NodeList = z.object({
  mon: z.record(z.string(), z.array(z.string())).default({}),
  osd: z.record(z.string(), z.array(z.int())).default({}),
});

/** `ceph status` */
export const CephStatus = z.object({
  quorum_names: z.array(z.string()),
  monmap: z.object({ num_mons: z.int().optional() }).optional(),
  mgrmap: z.object({ available: z.boolean() }),
  pgmap: z.object({
    pgs_by_state: z.array(z.object({ state_name: z.string(), count: z.int() })).default([]),
  }),
});

/** `ceph osd dump` */
export const OsdDump = z.object({ crush_node_flags: z.record(z.string(), z.array(z.string())).default({}) });

export interface CephLayout {
  readonly tree: z.output<typeof OsdTree>;
  readonly nodes: z.output<typeof NodeList>;
}

export type CephDaemons = {
  /** The OSDs that are up, or down and still expected back. */
  readonly osds: readonly number[];
  readonly monitors: readonly string[];
  /** The CRUSH buckets that hold those OSDs. */
  readonly buckets: readonly string[];
};

/** Whether the cluster counts on this OSD. Ceph calls the others out. */
function isIn({ reweight = 0 }: { readonly reweight?: number | undefined }): boolean {
  return reweight > 0;
}

/** The daemons of some hosts together; undefined if Ceph knows none of the hosts. */
export function findDaemons({ tree, nodes }: CephLayout, hosts: readonly string[]): CephDaemons | undefined {
  const isOurs = (name: string) => hosts.some((host) => isSameHost(name, host));
  const onOurHosts = <T>(byHost: Record<string, T[]>) =>
    Object.entries(byHost).flatMap(([host, daemons]) => (isOurs(host) ? daemons : []));
  const hostBuckets = tree.nodes.filter(({ type }) => type === 'host');
  const ourBuckets = hostBuckets.filter(({ name }) => isOurs(name));
  const ids = new Set([...onOurHosts(nodes.osd), ...ourBuckets.flatMap(({ children }) => children)]);
  const monitors = new Set([...onOurHosts(nodes.mon), ...Object.values(nodes.mon).flat().filter(isOurs)]);
  if (ourBuckets.length + ids.size + monitors.size === 0) return undefined;
  const osds = tree.nodes
    .filter(({ id, type }) => type === 'osd' && ids.has(id))
    .filter((osd) => osd.status === 'up' || isIn(osd))
    .map(({ id }) => id);
  const buckets = hostBuckets.filter(({ children }) => children.some((id) => osds.includes(id)));
  return { osds, monitors: [...monitors], buckets: buckets.map(({ name }) => name) };
}

/**
 * Why the cluster lacks redundancy; undefined if it does not. `HEALTH_OK` cannot tell, because `noout` itself causes a
 * warning. The last argument has the daemons that are down on purpose. They explain degraded data, but not inactive data.
 */
export function whyNotRedundant(
  layout: CephLayout,
  status: z.output<typeof CephStatus>,
  { osds: stoppedOsds, monitors }: Pick<CephDaemons, 'osds' | 'monitors'>,
): string | undefined {
  const { mgrmap, pgmap, quorum_names: quorum } = status;
  const expectedOsds = layout.tree.nodes.filter((node) => isIn(node) && !stoppedOsds.includes(node.id));
  const down = expectedOsds.filter((osd) => osd.status === 'down');
  if (down.length > 0) return formatDown(down.map(({ name }) => name));
  const total = countMonitors(layout, status);
  if (new Set([...quorum, ...monitors]).size < total)
    return `only ${quorum.length} of ${total} monitors are in the quorum (${formatList(quorum)})`;
  if (!mgrmap.available) return 'no manager is active, so the state of the placement groups is unknown';
  const countGroups = (matches: (states: string[]) => boolean) =>
    pgmap.pgs_by_state.reduce(
      (sum, groups) => sum + (matches(groups.state_name.split('+')) ? groups.count : 0),
      0,
    );
  const inactive = countGroups((states) => !states.includes('active') || states.includes('stale'));
  if (inactive > 0) return `${formatGroups(inactive)} not active`;
  const degraded = countGroups((states) => states.includes('degraded') || states.includes('undersized'));
  return degraded > 0 && stoppedOsds.length === 0 ? `${formatGroups(degraded)} degraded` : undefined;
}

/**
 * Why the quorum may not survive the loss of this many monitors; undefined if it does. For monitors whose names are
 * unknown, about which `ceph mon ok-to-stop` cannot be asked.
 */
export function whyQuorumAtRisk(
  layout: CephLayout,
  status: z.output<typeof CephStatus>,
  stopping: number,
): string | undefined {
  const total = countMonitors(layout, status);
  const left = Math.max(0, status.quorum_names.length - stopping);
  return left > total / 2 ? undefined : `only ${left} of ${total} monitors may be left, which is no quorum`;
}

/** Before Octopus, the status has no number of monitors. */
function countMonitors({ nodes }: CephLayout, { monmap }: z.output<typeof CephStatus>): number {
  return monmap?.num_mons ?? Object.values(nodes.mon).flat().length;
}

/** Why the daemons that ran before are not all back; undefined if they are. */
export function whyDaemonsAreNotBack(
  { tree }: CephLayout,
  { quorum_names: quorum }: z.output<typeof CephStatus>,
  { osds, monitors }: Pick<CephDaemons, 'osds' | 'monitors'>,
): string | undefined {
  const down = tree.nodes.filter(({ id, status }) => osds.includes(id) && status !== 'up');
  if (down.length > 0) return formatDown(down.map(({ name }) => name));
  const outside = monitors.filter((name) => !quorum.includes(name));
  return outside.length === 0 ? undefined : `the monitor ${formatList(outside)} is not in the quorum`;
}

/**
 * Why the answer of `ceph osd ok-to-stop` is a no; undefined if it is a yes. Some versions of Ceph's commands refuse
 * with exit code 0, so a yes must be said: as JSON since Pacific, and in words before that.
 */
export function whyOsdsMustStay(answer: CommandResult): string | undefined {
  const { exit, stdout, stderr } = answer;
  const saysYes = /"ok_to_stop":\s*true/.test(stdout) || /\bare ok to stop\b/.test(stdout + stderr);
  return exit === 0 && saysYes ? undefined : extractError(answer);
}

/** The same for `ceph mon ok-to-stop`, which answers in words. */
export function whyMonitorsMustStay(answer: CommandResult): string | undefined {
  const saysYes = /quorum should be preserved/.test(answer.stdout + answer.stderr);
  return answer.exit === 0 && saysYes ? undefined : extractError(answer);
}

/** Ceph explains itself on the error output. */
export function extractError(answer: CommandResult): string {
  const message = lastWords({ ...answer, stdout: '' }) ?? lastWords(answer);
  return message?.replace(/^Error E[A-Z]+: /, '') ?? `no output (exit code ${answer.exit})`;
}

function formatDown(names: readonly string[]): string {
  return `${formatList(names, 5)} ${names.length === 1 ? 'is' : 'are'} down`;
}

function formatGroups(count: number): string {
  return `${formatCount(count, 'placement group')} ${count === 1 ? 'is' : 'are'}`;
}
