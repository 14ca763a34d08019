/**
 * Determines which OpenStackDataPlaneDeployments have finished, and on which node sets Ansible may still be running.
 *
 * openstack-operator marks a deployment as failed as soon as Ansible has failed permanently on one node set. It never
 * updates the deployment again, although the Jobs of the other node sets continue. Only the Jobs show when that work
 * has ended. If Jobs cannot be listed, the last condition of each node set is used instead.
 */
import { z } from 'zod';
import { formatList } from '../../common/format.ts';

const Condition = z.object({
  type: z.string(),
  status: z.enum(['True', 'False', 'Unknown']),
  reason: z.string().optional(),
  severity: z.string().optional(),
  message: z.string().optional(),
  // The API server writes null for a time that is not set.
  lastTransitionTime: z
    .string()
    .nullable()
    .transform((time) => time ?? undefined)
    .optional(),
});
export type Condition = z.output<typeof Condition>;

export const Conditions = z.array(Condition).default([]);
export const Named = z.object({
  name: z.string(),
  namespace: z.string().optional(),
  labels: z.record(z.string(), z.string()).default({}),
});

const Summary = z.object({
  failedHostList: z.array(z.string()).default([]),
  unreachableHostList: z.array(z.string()).default([]),
});

const Deployment = z.object({
  metadata: Named,
  spec: z
    .object({
      nodeSets: z.array(z.string()).default([]),
      servicesOverride: z.array(z.string()).default([]),
    })
    .prefault({}),
  status: z
    .object({
      conditions: Conditions,
      nodeSetConditions: z.record(z.string(), Conditions).default({}),
      ansibleExecutionSummaries: z.record(z.string(), Summary).default({}),
    })
    .prefault({}),
});
type Deployment = z.output<typeof Deployment>;

const Job = z.object({ metadata: Named, status: z.object({ conditions: Conditions }).prefault({}) });

/** Labels that the operators put on their Jobs. */
const OF_DEPLOYMENT = 'openstackdataplanedeployment';
const OF_NODE_SET = 'openstackdataplanenodeset';

export interface DeploymentInfo {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly nodeSets: readonly string[];
  /** Empty if each node set gets all its services. */
  readonly services: readonly string[];
  /** `failed` is final: the operators never retry it. */
  readonly state: 'runs' | 'done' | 'failed';
  /** Message of the operators. */
  readonly why: string;
  /** When the operators last changed its state, ISO 8601. */
  readonly changedAt?: string | undefined;
  /** Nodes on which it failed; the operators report them from 18.0 FR6 on. */
  readonly hosts: readonly string[];
  /** Node sets on which Ansible may still be running for it. */
  readonly workingOn: readonly string[];
}

/** Node sets on which Ansible is running, by name of the deployment; undefined if Jobs cannot be listed. */
export type ActiveNodeSets = Readonly<Record<string, readonly string[]>> | undefined;

/** Label selector for the Jobs of unfinished deployments, and of those in `also`. */
export function selectJobs(deployments: readonly unknown[], also: readonly string[]): string {
  const open = z
    .array(Deployment)
    .parse(deployments)
    .filter((one) => stateOf(one) !== 'done')
    .map(({ metadata }) => metadata.name);
  return `${OF_DEPLOYMENT} in (${[...new Set([...open, ...also])].join(',')})`;
}

export function activeNodeSets(jobs: readonly unknown[]): NonNullable<ActiveNodeSets> {
  const sets: Record<string, string[]> = {};
  for (const { metadata, status } of z.array(Job).parse(jobs)) {
    const isOver = status.conditions.some(
      ({ type, status }) => (type === 'Complete' || type === 'Failed') && status === 'True',
    );
    const { [OF_DEPLOYMENT]: deployment, [OF_NODE_SET]: nodeSet = metadata.name } = metadata.labels;
    if (isOver || deployment === undefined) continue;
    const known = (sets[deployment] ??= []);
    if (!known.includes(nodeSet)) known.push(nodeSet);
  }
  return sets;
}

/** `staleBefore`: conditions older than this say nothing about Ansible any more. */
export function deploymentsIn(
  found: readonly unknown[],
  activeNodeSets: ActiveNodeSets,
  staleBefore: Date,
): readonly DeploymentInfo[] {
  return z
    .array(Deployment)
    .parse(found)
    .map((deployment) => {
      const { metadata, spec, status } = deployment;
      const state = stateOf(deployment);
      const summaries = Object.values(status.ansibleExecutionSummaries);
      const hosts = summaries.flatMap((one) => [...one.failedHostList, ...one.unreachableHostList]);
      const working =
        activeNodeSets === undefined
          ? unfinished(deployment, staleBefore)
          : (activeNodeSets[metadata.name] ?? []);
      return {
        name: metadata.name,
        labels: metadata.labels,
        nodeSets: spec.nodeSets,
        services: spec.servicesOverride,
        state,
        why: whyOf(status.conditions),
        changedAt: status.conditions.find(({ type }) => type === 'DeploymentReady')?.lastTransitionTime,
        hosts: [...new Set(hosts)].toSorted(),
        workingOn: state === 'done' ? [] : working,
      };
    });
}

/** Whether the deployment has stopped running on all nodes and will not start again. */
export function hasDeploymentEnded({ state, workingOn }: DeploymentInfo): boolean {
  return state === 'done' || (state === 'failed' && workingOn.length === 0);
}

/** Describes an unfinished deployment, as the text that follows "waiting for". */
export function formatOpen({ name, nodeSets, state, why, workingOn }: DeploymentInfo): string {
  return state === 'failed'
    ? `Ansible to finish on ${formatList(workingOn)}. The deployment ${name} has already failed on another node set`
    : `${name} to be deployed to ${formatList(nodeSets)}. ${why === '' ? 'It has not started yet' : `Its status is "${why}"`}`;
}

/** The operators retry all other errors indefinitely, such as a missing service. */
function stateOf({ status }: Deployment): DeploymentInfo['state'] {
  const ready = status.conditions.find(({ type }) => type === 'DeploymentReady');
  if (ready?.status === 'True') return 'done';
  return ready?.severity === 'Error' && ready.reason === 'BackoffLimitExceeded' ? 'failed' : 'runs';
}

/** Errors take precedence, because they may be reported in a different condition than the state of the deployment. */
function whyOf(conditions: readonly Condition[]): string {
  const ready = conditions.find(({ type }) => type === 'DeploymentReady');
  const wrong = conditions.find(({ status, reason }) => status === 'False' && reason === 'Error');
  return (ready?.status === 'False' ? ready : (wrong ?? ready))?.message ?? '';
}

function unfinished({ spec, status }: Deployment, staleBefore: Date): readonly string[] {
  return spec.nodeSets.filter((name) => {
    const ready = status.nodeSetConditions[name]?.find(({ type }) => type === 'NodeSetDeploymentReady');
    const hasEnded = ready?.status === 'True' || ready?.severity === 'Error';
    const isStale =
      ready?.lastTransitionTime !== undefined && new Date(ready.lastTransitionTime) < staleBefore;
    return !hasEnded && !isStale;
  });
}
