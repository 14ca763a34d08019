/**
 * The next action in the minor update of a cloud with an EDPM data plane.
 *
 * The control plane updates itself, stage by stage. When it waits for the nodes, something has to be deployed to them:
 * first OVN, then the services with the packages that they need (phase 1 of the two-phase update). Phase 2, all other
 * packages, is independent. All state is in the cluster, so any run can continue the update at any time. Nothing is
 * deployed to nodes on which another deployment is running, whoever created it.
 */

import { formatList } from '../../common/format.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { ovnBlocker, servicesBlocker } from './blockers.ts';
import { type Condition, type DeploymentInfo, formatOpen, hasDeploymentEnded } from './deployments.ts';
import { type EdpmState, type NodeSetInfo, oc, selectNodeSets, whyUnknownNodeSet } from './edpm.ts';
import {
  type EdpmServiceType,
  exclusionsFor,
  type PackageExclusions,
  whyNotMergeable,
} from './exclusions.ts';

/** The services that are deployed to the nodes, as the operators know them. */
export type Phase = 'ovn' | 'update-services' | 'update-system';

/** The options of the job that decide what is deployed where. */
export interface Choices {
  readonly serviceType?: 'update-services' | 'update' | undefined;
  readonly extraServices?: readonly string[];
  readonly ovnNodeSets?: readonly string[];
  readonly nodeSets?: readonly string[];
  readonly excludePackages?: readonly string[];
}

/** The two ways in which an update takes no further action. Journals store the values, so only the names may change. */
export const NoAction = { finished: 'nothing', needsOperator: 'none' } as const;

export type EdpmAction =
  | { readonly act: typeof NoAction.finished; readonly why: string }
  | { readonly act: 'set target'; readonly version: string }
  /**
   * Wait for openstack-operator. `blocker` is set if nothing is left to deploy, and explains why the stage may be
   * stuck. `deployments` are the unfinished deployments that are in the way.
   */
  | {
      readonly act: 'wait';
      readonly why: string;
      readonly blocker?: string;
      readonly deployments?: readonly string[];
    }
  /** Wait for a deployment that Nightshift created. */
  | { readonly act: 'follow'; readonly deployment: string; readonly phase: Phase }
  | {
      readonly act: 'deploy';
      readonly phase: Phase;
      /** Names of the services that do this phase on this site. */
      readonly services: readonly string[];
      readonly nodeSets: readonly string[];
      readonly extraVars?: PackageExclusions;
      /** Numbers the deployments of a phase, from 1. The operators never retry a failed one. */
      readonly attempt: number;
    }
  | { readonly act: typeof NoAction.needsOperator; readonly why: string };

/**
 * Labels that mark a deployment as created by Nightshift, with its version and phase. Any run can find the deployment
 * by these labels.
 */
export const LABELS = { version: 'nightshift/version', phase: 'nightshift/phase' } as const;

/** Stages of the control plane in order, and the phase that completes each. */
const STAGES: readonly {
  readonly type: string;
  readonly says: string;
  readonly phase?: Phase;
  /** Older operators do not report it. */
  readonly isOptional?: true;
}[] = [
  { type: 'MinorUpdateOVNControlplane', says: 'OVN on the control plane' },
  { type: 'MinorUpdateOVNDataplane', says: 'OVN on the nodes', phase: 'ovn' },
  { type: 'MinorUpdateRabbitMQ', says: 'RabbitMQ', isOptional: true },
  { type: 'MinorUpdateMariaDB', says: 'MariaDB', isOptional: true },
  { type: 'MinorUpdateMemcached', says: 'Memcached', isOptional: true },
  { type: 'MinorUpdateKeystone', says: 'Keystone', isOptional: true },
  { type: 'MinorUpdateControlplane', says: 'the control plane' },
  { type: 'MinorUpdateDataplane', says: 'the services on the nodes', phase: 'update-services' },
];

/** An update in progress is finished first, even if the operators already offer a newer version. */
export function defaultVersion({ version }: EdpmState): string {
  return isUpdating(version) ? version.target : (version.available ?? version.target);
}

export function nextAction(edpm: EdpmState, wanted: string, choices: Choices = {}): EdpmAction {
  const { version } = edpm;
  if (version.deployed === wanted) return { act: NoAction.finished, why: `${wanted} is deployed` };
  const unknown = whyUnknownNodeSet(edpm, choices.ovnNodeSets ?? []);
  if (unknown !== undefined) return { act: NoAction.needsOperator, why: unknown };
  if (version.target !== wanted) return start(edpm, wanted, choices);
  const see = `see ${oc(edpm, `describe openstackcontrolplane ${version.name}`)}`;
  for (const stage of STAGES) {
    const condition = version.conditions.find(({ type }) => type === stage.type);
    if (condition === undefined ? stage.isOptional : condition.status === 'True') continue;
    const stuck = whyStuck(condition);
    if (stuck !== undefined)
      return {
        act: NoAction.needsOperator,
        why: `${stage.says} cannot be updated. It reports "${stuck}". For details, ${see}`,
      };
    if (stage.phase !== undefined && condition?.status === 'False')
      return deploy(edpm, stage.phase, wanted, choices) ?? awaitOperators(edpm, stage.phase);
    return { act: 'wait', why: `${stage.says} to be updated. For details, ${see}` };
  }
  return { act: 'wait', why: `openstack-operator to report ${wanted} as deployed` };
}

/**
 * The next action of phase 2, which is independent of the minor update. `mark` distinguishes this update from earlier
 * updates.
 */
export function nextSystemAction(edpm: EdpmState, mark: string, choices: Choices = {}): EdpmAction {
  const unknown = whyUnknownNodeSet(edpm, choices.nodeSets ?? []);
  if (unknown !== undefined) return { act: NoAction.needsOperator, why: unknown };
  if (edpm.nodeSets.length === 0)
    return {
      act: NoAction.needsOperator,
      why: 'there is nothing to update, because no node set has any nodes',
    };
  return (
    deploy(edpm, 'update-system', mark, choices) ?? {
      act: NoAction.finished,
      why: 'update-system is deployed',
    }
  );
}

/** Operators before 18.0 FR3 only have `update`, which does both phases at once. */
export function updateTypeOf({ types }: EdpmState, { serviceType }: Choices): 'update-services' | 'update' {
  const known = Object.values(types);
  return (
    serviceType ??
    (known.includes('update') && !known.includes('update-services') ? 'update' : 'update-services')
  );
}

/** When a stage or a deployment last changed its state, in ms; `since` at the earliest. */
export function lastProgress({ version, deployments }: EdpmState, since: Date): number {
  const stages = version.conditions.filter(({ type }) => STAGES.some((stage) => stage.type === type));
  const times = [...stages.map((one) => one.lastTransitionTime), ...deployments.map((one) => one.changedAt)];
  return Math.max(since.getTime(), ...times.filter((time) => time !== undefined).map(Date.parse));
}

/** Returns the text that follows "Next step:" in a report. */
export function formatNextAction(act: EdpmAction): string {
  switch (act.act) {
    case NoAction.finished:
      return `none, because ${act.why}`;
    case NoAction.needsOperator:
      return joinClauses('none until a problem is fixed', act.why);
    case 'set target':
      return `set the target version to ${act.version}. The control plane then updates itself and reports when the nodes can be updated`;
    case 'wait':
      return `wait for ${formatWait(act)}`;
    case 'follow':
      return `wait for ${act.deployment} to be deployed`;
    case 'deploy':
      return `deploy ${formatList(act.services)} to ${formatList(act.nodeSets)}${act.attempt > 1 ? ` (deployment number ${act.attempt} in this phase)` : ''}`;
  }
}

/** The names of the deployments for which the action waits. */
export function awaitedDeployments(act: EdpmAction): readonly string[] {
  if (act.act === 'follow') return [act.deployment];
  return (act.act === 'wait' && act.deployments) || [];
}

/** Returns the text that follows "waiting for". */
export function formatWait({ why, blocker }: Extract<EdpmAction, { act: 'wait' }>): string {
  return blocker === undefined
    ? why
    : joinClauses(`${why}. If that takes more than a few minutes, the stage is blocked`, blocker);
}

/** How a deployment has ended. */
export type DeploymentEnd = Pick<DeploymentInfo, 'why' | 'hosts'> & {
  /** `late`: the operators are still trying, but nothing is running on the nodes. */
  readonly state: 'done' | 'failed' | 'absent' | 'late';
};

/**
 * Returns the result of the deployment once Ansible has finished on every node. Until then, returns what the run is
 * waiting for.
 */
export function endOf(
  { deployments, activeNodeSets }: EdpmState,
  name: string,
  isLate: boolean,
): DeploymentEnd | { readonly waitsFor: string } {
  const found = deployments.find((one) => one.name === name);
  if (found === undefined) {
    const workingOn = activeNodeSets?.[name] ?? [];
    return workingOn.length === 0
      ? { state: 'absent', why: '', hosts: [] }
      : {
          waitsFor: `Ansible to finish on ${formatList(workingOn)}. The deployment ${name} was deleted, but is still running there`,
        };
  }
  const { state, why, hosts, workingOn } = found;
  if (hasDeploymentEnded(found) && state !== 'runs') return { state, why, hosts };
  if (isLate && workingOn.length === 0) return { state: 'late', why, hosts };
  return { waitsFor: formatOpen(found) };
}

function isUpdating({ target, deployed }: EdpmState['version']): boolean {
  return deployed !== undefined && target !== deployed;
}

/** An update cannot be undone, so it only starts if both of its deployments can be created. */
function start(edpm: EdpmState, wanted: string, choices: Choices): EdpmAction {
  const { version, nodeSets } = edpm;
  if (isUpdating(version))
    return {
      act: NoAction.needsOperator,
      why: `an update to ${version.target} is already in progress. To finish it, run the job without the option \`version\``,
    };
  if (version.available !== wanted)
    return {
      act: NoAction.needsOperator,
      why: `version ${wanted} is not available; openstack-operator offers ${version.available ?? 'no version'}`,
    };
  const why = whyNotDeployable(edpm, 'ovn', choices) ?? whyNotDeployable(edpm, 'update-services', choices);
  if (why !== undefined) return { act: NoAction.needsOperator, why };
  // openstack-operator would wrongly record the images of the new target for a deployment that is already running.
  return awaitOthers(edpm, nodeSets) ?? { act: 'set target', version: wanted };
}

/** Returns the next action of the phase, or undefined once the phase is deployed to all its node sets. */
function deploy(edpm: EdpmState, phase: Phase, version: string, choices: Choices): EdpmAction | undefined {
  const ours = ownDeployments(edpm, phase, version);
  const running = ours.find(({ state }) => state === 'runs');
  if (running !== undefined) return { act: 'follow', deployment: running.name, phase };
  const done = new Set(ours.flatMap(({ state, nodeSets }) => (state === 'done' ? nodeSets : [])));
  const left = setsFor(edpm, phase, choices).filter(({ name }) => !done.has(name));
  const [first] = left;
  if (first === undefined) return undefined;
  const why = whyNotDeployable(edpm, phase, choices);
  if (why !== undefined) return { act: NoAction.needsOperator, why };

  const type = typeOf(edpm, phase, choices);
  const varsOf = (set: NodeSetInfo) => exclusionsFor(set, type, choices.excludePackages ?? []);
  const extraVars = varsOf(first);
  // Extra variables apply to a whole deployment, so node sets with different exclusions need separate deployments.
  const sets = left.filter((set) => JSON.stringify(varsOf(set)) === JSON.stringify(extraVars));
  return (
    awaitOthers(edpm, sets) ?? {
      act: 'deploy',
      phase,
      services: [...new Set([...servicesOf(edpm, type), ...extrasFor(phase, choices)])],
      nodeSets: sets.map(({ name }) => name),
      extraVars,
      // Users delete failed deployments, so counting the deployments could produce a name that is already in use.
      attempt: 1 + Math.max(0, ...ours.map(({ name }) => Number(/-a(\d+)$/.exec(name)?.[1] ?? 1))),
    }
  );
}

function awaitOperators(edpm: EdpmState, phase: Phase): EdpmAction {
  const done = ownDeployments(edpm, phase, edpm.version.target).filter(({ state }) => state === 'done');
  const blocker = phase === 'ovn' ? ovnBlocker(edpm, done) : servicesBlocker(edpm, done);
  return (
    awaitOthers(edpm, edpm.nodeSets) ?? {
      act: 'wait',
      why: 'openstack-operator to complete the stage',
      blocker,
    }
  );
}

function awaitOthers(edpm: EdpmState, sets: readonly NodeSetInfo[]): EdpmAction | undefined {
  const others = openOn(
    edpm,
    sets.map(({ name }) => name),
  );
  if (others.length === 0) return undefined;
  return {
    act: 'wait',
    why: others.map(formatOpen).join('. It is also waiting for '),
    deployments: others.map(({ name }) => name),
  };
}

function setsFor(
  edpm: EdpmState,
  phase: Phase,
  { nodeSets = [], ovnNodeSets = [] }: Choices,
): readonly NodeSetInfo[] {
  return phase === 'ovn'
    ? edpm.nodeSets.filter(({ name, types }) => types.includes('ovn') || ovnNodeSets.includes(name))
    : selectNodeSets(edpm, nodeSets);
}

function typeOf(edpm: EdpmState, phase: Phase, choices: Choices): EdpmServiceType {
  return phase === 'update-services' ? updateTypeOf(edpm, choices) : phase;
}

function extrasFor(phase: Phase, { extraServices = [] }: Choices): readonly string[] {
  return phase === 'ovn' ? [] : extraServices;
}

/** The operators would accept a deployment with a missing service, and retry it for ever. */
function whyNotDeployable(edpm: EdpmState, phase: Phase, choices: Choices): string | undefined {
  const sets = setsFor(edpm, phase, choices);
  if (sets.length === 0) return undefined;
  const type = typeOf(edpm, phase, choices);
  const see = `To list the services, run ${oc(edpm, 'get openstackdataplaneservices')}`;
  if (servicesOf(edpm, type).length === 0) {
    const older = type.startsWith('update-')
      ? ' (releases before 18.0 FR3 only have the type `update`, which covers both phases)'
      : '';
    return `there is no OpenStackDataPlaneService of type ${type}${older}. ${see}`;
  }
  const unknown = extrasFor(phase, choices).filter((name) => !Object.hasOwn(edpm.types, name));
  if (unknown.length > 0) return `there is no OpenStackDataPlaneService named ${formatList(unknown)}. ${see}`;
  return choices.excludePackages?.length ? whyNotMergeable(sets, type) : undefined;
}

/** Returns the unfinished deployments that include any of these node sets. */
export function openOn({ deployments }: EdpmState, nodeSets: readonly string[]): readonly DeploymentInfo[] {
  return deployments.filter(
    (one) => !hasDeploymentEnded(one) && one.nodeSets.some((name) => nodeSets.includes(name)),
  );
}

function ownDeployments(
  { deployments }: EdpmState,
  phase: Phase,
  version: string,
): readonly DeploymentInfo[] {
  return deployments.filter(
    ({ labels }) => labels[LABELS.phase] === phase && labels[LABELS.version] === version,
  );
}

/** A site may have its own service for a phase, which the operators recognize by its type. Empty if no service has that type. */
function servicesOf({ types, nodeSets }: EdpmState, type: EdpmServiceType): readonly string[] {
  const used = new Set(nodeSets.flatMap(({ services }) => services));
  const named = Object.keys(types).filter((name) => types[name] === type);
  const own = named.filter((name) => (type === 'ovn' ? used.has(name) : name !== type));
  return own.length > 0 ? own : named;
}

/**
 * openstack-operator reports problems that it retries as warnings. It reports an error only if it cannot fix the
 * problem itself.
 */
function whyStuck(condition: Condition | undefined): string | undefined {
  if (condition?.status !== 'False' || condition.reason !== 'Error') return undefined;
  return condition.message ?? condition.reason;
}
