/** Job options for draining a hypervisor, shared by all jobs that do so. */

import { z } from 'zod';
import { ADDS, LAYERS, NARROWS, without } from '../../../common/option-layers.ts';
import type { RecordOf } from '../../../common/record-type.ts';
import { Monitor } from './monitor-options.ts';

/** A rule for servers that belong together without a server group. */
export type ClusterRule = RecordOf<typeof ServerClassSchema>;

/**
 * These always apply. Anybody can use the metadata key. Octavia and Trove do not record which of their servers belong
 * together. Magnum and Cluster API nodes are recognised by name.
 */
export const DEFAULT_CLASSES: readonly ClusterRule[] = [
  { class: 'cluster', metadata: { 'nightshift:cluster': '*' }, oneAtATime: 'nightshift:cluster' },
  { class: 'amphora', name: 'amphora-*', oneAtATime: true },
  { class: 'trove', metadata: { trove_instance_id: '*' }, oneAtATime: true },
  // k8s-prod-ngvi5qr4jxdj-master-0
  { class: 'magnum', name: '*-????????????-master-*', oneAtATime: '*' },
  { class: 'magnum', name: '*-????????????-node-*', oneAtATime: '*' },
  // prod-control-plane-x7k2p
  { class: 'cluster-api', name: '*-control-plane-?????', oneAtATime: '*' },
  // In these names, the last part is that of the machine, and the rest is that of its control plane or pool of workers.
  { class: 'cluster-api', name: '*-control-plane-?????-?????', oneAtATime: '*' },
  // prod-md-0-hnk8x-v6cp9
  { class: 'cluster-api', name: '*-md-*-?????', oneAtATime: '*' },
  // kube-7kjbp-default-worker-infra-hnk8x-v6cp9, from the Cluster API driver of Magnum
  { class: 'cluster-api', name: 'kube-?????-*?????-?????', oneAtATime: '*' },
];

export const DRAIN_PREFERENCES = ['live', 'cold', 'stop', 'ask', 'never'] as const;

export type DrainPreference = (typeof DRAIN_PREFERENCES)[number];

const Preference = z.enum(DRAIN_PREFERENCES);

/** `never` is stricter than `ask`, and that is stricter than the others. Among those, the first counts. */
export function strictestOf<Rule extends { readonly preference: DrainPreference | undefined }>(
  rules: readonly Rule[],
): Rule | undefined {
  const find = (wanted: DrainPreference) => rules.find(({ preference }) => preference === wanted);
  return find('never') ?? find('ask') ?? rules[0];
}

type Projects = Readonly<Record<string, DrainPreference>>;

/** These policies are permissions, so they end where a job or a run writes rules of its own. */
function permitsRestart(preference: DrainPreference | undefined): boolean {
  return preference === 'stop' || preference === 'cold';
}

function addProjects(below: Projects, above: Projects): Projects {
  const added = Object.entries(above).map(([name, preference]) => [
    name,
    strictestOf([{ preference }, { preference: below[name] }])?.preference,
  ]);
  const kept = Object.entries(below).filter(([, preference]) => !permitsRestart(preference));
  return Object.fromEntries([...kept, ...added]);
}

function addClasses(below: readonly ClusterRule[], above: readonly ClusterRule[]): ClusterRule[] {
  const kept = below.flatMap((rule) => {
    const { drain, ...cluster } = rule;
    if (!permitsRestart(drain) || without([rule], above).length === 0) return [rule];
    return rule.oneAtATime === undefined ? [] : [cluster];
  });
  return [...kept, ...without(above, kept)];
}

const ServerClassSchema = z.strictObject({
  class: z.string().min(1).describe('A name for this class of servers, which is shown in reports'),
  name: z
    .string()
    .optional()
    .describe(
      'A pattern that the name of the server must match. * matches any text, and ? matches one character',
    ),
  metadata: z
    .record(z.string(), z.string())
    .optional()
    .describe('The metadata keys that the server must have, each with a pattern for its value'),
  project: z.string().optional().describe('The name or ID of the project that the server must belong to'),
  tag: z.string().optional().describe("A pattern that one of a server's tags must match"),
  flavor: z.string().min(1).optional().describe("A pattern for the name of the server's flavor"),
  minVcpus: z.int().positive().optional().describe('The least number of vCPUs'),
  oneAtATime: z
    .union([z.literal(true), z.string().min(1)])
    .optional()
    .describe(
      'Groups the matching servers of each project into clusters, whose members are migrated one at a time. Use true for a single cluster per project, a metadata key to group them by the value of that key, or "*" to group them by the start of their name. For example, with the name pattern `*-db-*`, shop-db-1 and shop-db-2 form one cluster',
    ),
  drain: Preference.optional().describe('The drain policy of the matching servers'),
});

/** The default limits for aborting a migration. Unlike other values, they spare a migration that Nova will finish itself. */
export const DEFAULT_ABORT_LIMITS = { stalledAfterSeconds: 150, mostRewrites: 3 };

export const drainSettings = {
  allow: z
    .strictObject({
      cold: z
        .boolean()
        .default(false)
        .describe(
          "Allow cold migration of servers whose drain policy is `cold`. With `owners.otherwise: restart` and without `owners.ask`, a server whose live migration keeps failing is also cold-migrated after its owner's notice period",
        ),
      stop: z
        .boolean()
        .default(false)
        .describe(
          'Allow servers whose drain policy is `stop` to be shut down, and started again after their hypervisor has rebooted',
        ),
      locked: z
        .boolean()
        .default(false)
        .describe(
          'Allow live migration of locked servers. They stay locked, and are never shut down or cold-migrated without the consent of their owners',
        ),
      olderCpu: z
        .boolean()
        .default(false)
        .describe(
          'With `owners.otherwise: restart`, allow a server that would be restarted for lack of room to be cold-migrated to an older CPU instead, which frees room for others. Its notice says that it loses CPU features',
        ),
      forceComplete: z
        .boolean()
        .default(false)
        .describe(
          'As a last resort, let Nova pause a server to complete a live migration that makes no progress',
        ),
    })
    .prefault({})
    .describe('The methods that Nightshift may use to drain a hypervisor, in addition to live migration'),
  projects: z
    .record(z.string(), Preference)
    .register(LAYERS, { combine: addProjects })
    .default({})
    .describe(
      "Maps the names or IDs of projects to a drain policy, which says how the project's servers are handled when their hypervisor is drained: live, cold, stop, ask or never",
    ),
  classes: z
    .array(ServerClassSchema)
    .register(LAYERS, { combine: addClasses })
    .default([])
    .describe(
      'Rules that assign a drain policy to servers, or identify clusters of servers that have no server group. The built-in rules for clusters always apply too',
    ),
  movable: z
    .array(z.string().min(1))
    .register(LAYERS, NARROWS)
    .default([])
    .describe(
      'Patterns for reasons that normally prevent live migration but do not apply in your cloud. Examples are "PCI device of class gpu-vf" if that device is live_migratable (Nova 2025.1), "virtual GPU" (Nova 2024.1) and "SR-IOV port". Add "secret of a vTPM" if Nightshift\'s user can read these secrets, so that it may shut down and cold-migrate servers with a vTPM',
    ),
  avoid: z
    .array(z.string())
    .register(LAYERS, ADDS)
    .default([])
    .describe(
      'Hypervisors that will be drained soon. Servers are sent to them only if no other hypervisor has room',
    ),
  mbPerSecond: z
    .number()
    .positive()
    .default(100)
    .describe(
      'The assumed speed of live migration in MB per second, for memory and disk together. It is used until the speed has been measured',
    ),
  migrateAtLeastSeconds: z
    .number()
    .positive()
    .default(300)
    .describe('The minimum timeout for a migration for which Nova reports no progress, in seconds'),
  migrateAtMostSeconds: z
    .number()
    .positive()
    .default(4 * 3600)
    .describe('The timeout for a migration that is making progress, in seconds'),
  stalledAfterSeconds: z
    .number()
    .positive()
    .default(DEFAULT_ABORT_LIMITS.stalledAfterSeconds)
    .describe('Abort a live migration that has made no progress for this many seconds'),
  mostRewrites: z
    .number()
    .positive()
    .default(DEFAULT_ABORT_LIMITS.mostRewrites)
    .describe("Abort a live migration that has copied the server's memory this many times"),
  monitor: z
    .union([Monitor, z.literal(false)])
    .optional()
    .describe(`${Monitor.description}. false also turns off the signs of life that need no setting`),
  watchSeconds: z
    .number()
    .nonnegative()
    .max(3600)
    .optional()
    .describe(
      'How many seconds Nightshift waits for Nova to show that a migration or restart has harmed a server. It waits this long after the first migration to a rebooted hypervisor before it sends more servers there, and after the last server of a run before it reports. The default is 65',
    ),
};
