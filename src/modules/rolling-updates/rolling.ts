/**
 * Plans a rolling update of clustered services: what each machine needs, the order of the machines, and when a machine
 * has recovered.
 */

import { isSameValue } from '../../common/option-layers.ts';
import { reasonsByName } from '../../common/text/reasons-by-name.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import type { EpochMs } from '../../common/time/instant.ts';
import type { MemberState, SystemdUnit } from '../hypervisors/machine/roles/clusters/cluster-member-probe.ts';
import type { ClusteredService } from '../hypervisors/machine/roles/clusters/cluster-schema.ts';
import { type Cluster, whyClustersNeed } from '../hypervisors/machine/roles/clusters/quorum.ts';
import type { TrialOnPeer } from '../hypervisors/planner/cluster-trial.ts';
import type { LeftOut, OldLists } from '../hypervisors/tables/reboot-need.ts';
import { type HeldMachine, rollingOrder, withRecovered } from './rolling-order.ts';

export type ClusteredServices = Readonly<Record<string, ClusteredService>>;

/** What a machine reports that it needs, besides restarts of its services. */
export interface MachineNeed {
  /** `unclear`: it is not rebooted, but its services are still restarted if it answers. */
  readonly needs: 'update' | 'reboot' | 'nothing' | 'unclear';
  /** A readable description of the evidence. */
  readonly why: string;
  /** The codes of the reasons for a reboot. */
  readonly signs?: readonly string[];
  /** The kernel that the update would install, or that the reboot would newly start. */
  readonly kernel?: string;
  /** The versions of drivers and microcode that the next boot would then bring. */
  readonly versions?: readonly string[];
  /** All versions that the update installs or the reboot starts, if they are known. */
  readonly brings?: readonly string[];
  /** Why it must not get the update or the reboot that it needs. */
  readonly obstacle?: string;
  /** Its reboot returns to an older kernel, so nothing may be installed first. */
  readonly goesBack?: boolean | undefined;
  readonly oldLists?: OldLists;
  readonly leftOut?: LeftOut;
  /** Changes with every boot; absent if the machine does not answer. */
  readonly bootId?: string;
}

/** All machines and clusters at one moment. */
export interface ClusterState {
  /** By machine. */
  readonly needs: Readonly<Record<string, MachineNeed>>;
  /** By service, then by machine. */
  readonly members: Readonly<Record<string, Readonly<Record<string, MemberState>>>>;
  /** Configured clusters that the run leaves out, but which share one of its machines. They are only kept healthy. */
  readonly bystanders?: readonly Cluster[];
}

/** The next action on a machine. With `offer`, commands on other hosts provide packages, which it installs by itself. */
export type MachineAction = { readonly name: string; readonly why: string } & (
  | { readonly act: 'offer' }
  | ({ readonly act: 'update' } & Pick<MachineNeed, 'kernel' | 'versions' | 'brings'>)
  | ({ readonly act: 'reboot'; readonly bootId: string; readonly isReturn?: boolean } & Pick<
      MachineNeed,
      'signs' | 'kernel' | 'brings'
    >)
  | { readonly act: 'restart'; readonly units: readonly SystemdUnit[] }
);

/** `act` is the action that is skipped, if it is known. */
export type SkippedMachine = HeldMachine & { readonly act?: MachineAction['act'] };

export type RollingPlan = {
  /** The actions in order. Each machine must recover before the next action starts. */
  readonly order: readonly MachineAction[];
  /** Machines that cannot be taken down now, because their clusters depend on them. */
  readonly waits: readonly HeldMachine[];
  /** Machines that follow in a later window, once another member has tried their change. */
  readonly followers?: readonly Follower[];
  /** Machines that are skipped for a reason that waiting would not resolve. */
  readonly held: readonly SkippedMachine[];
  /** Unhealthy members, whether or not they need anything. */
  readonly sick: readonly HeldMachine[];
  /** Clusters of which a machine is the leader. */
  readonly leads: Readonly<Record<string, readonly string[]>>;
  /** Report lines about package snapshots. */
  readonly snapshots?: readonly string[];
};

interface PackageState {
  /** By machine, the commands that still have to offer it packages, which is always the first action. */
  readonly offers?: Readonly<Record<string, string>>;
  /** Machines that are offered nothing. They are still restarted or rebooted. */
  readonly withheld?: readonly HeldMachine[];
  /** Machines that have not installed what they were offered. They are not restarted or rebooted. */
  readonly late?: readonly HeldMachine[];
}

/** A machine that waits for the end of a trial on another member. `kernel` is the one that it would get. */
export type Follower = { readonly name: string; readonly trial: TrialOnPeer; readonly kernel?: string };

/** What the trials in the clusters allow (see first-member.ts). */
export interface MemberQueue {
  /** Only the machines that are waiting get a turn. */
  readonly isFollowUp: boolean;
  readonly waitingSince: (name: string) => EpochMs | undefined;
  /** Divides a sequence of actions into those that can go tonight, and those that have to wait for a trial. */
  readonly divide: (actions: readonly MachineAction[]) => { order: MachineAction[]; followers: Follower[] };
}

/** `whyHeld` returns the reason to skip an action regardless of the state of the clusters, if there is one. */
export function planRolling(
  services: ClusteredServices,
  observed: ClusterState,
  whyHeld: (action: MachineAction) => string | undefined,
  { queue, offers = {}, withheld = [], late = [] }: PackageState & { readonly queue: MemberQueue },
): RollingPlan {
  const clusters = toClusters(services, observed);
  const actions = new Map<string, MachineAction>();
  const held: SkippedMachine[] = [...withheld];
  for (const name of listClusterMembers(services)) {
    const { needs, why, bootId } = observed.needs[name]!;
    const isResponding = bootId !== undefined;
    const offer = isResponding ? offers[name] : undefined;
    const lateMachine = offer === undefined ? late.find((machine) => machine.name === name) : undefined;
    if (lateMachine !== undefined) {
      held.push({ name, why: joinClauses('it has not installed its packages', lateMachine.why) });
      continue;
    }
    const preferred =
      offer === undefined ? planNextAction(observed, name) : ({ name, act: 'offer', why: offer } as const);
    const whySkipped = preferred && whyHeld(preferred);
    if (needs === 'unclear') held.push({ name, why });
    if (whySkipped !== undefined) held.push({ name, why: whySkipped, act: preferred?.act });
    // Services that run old code are still restarted.
    const restartsInstead = whySkipped !== undefined && preferred?.act !== 'offer';
    const action = restartsInstead ? planRestart(observed, name) : preferred;
    if (action !== undefined && whyHeld(action) === undefined) actions.set(name, action);
  }
  const { isFollowUp, waitingSince, divide } = queue;
  const wanted = [...actions.values()].filter(({ name }) => !isFollowUp || waitingSince(name) !== undefined);
  const followers = wanted.flatMap((action) => divide([action]).followers);
  const ready = wanted.map(({ name }) => name).filter((name) => !followers.some((one) => one.name === name));
  const { order, held: waits } = rollingOrder(clusters, ready, waitingSince);
  const tonight = divide(order.map((name) => actions.get(name)!));
  return {
    order: tonight.order,
    followers: [...followers, ...tonight.followers],
    waits,
    held,
    sick: listUnhealthy(clusters),
    leads: listLeaders(clusters),
  };
}

/**
 * A package update comes first, because it may make a restart or reboot necessary. A reboot also restarts all services.
 * Returns undefined if the machine needs nothing.
 */
export function planNextAction(observed: ClusterState, name: string): MachineAction | undefined {
  const { needs, why, signs, kernel, versions, brings, goesBack, bootId = '' } = observed.needs[name]!;
  if (needs === 'update') return { name, act: 'update', why, kernel, versions, brings };
  if (needs === 'reboot')
    return { name, act: 'reboot', why, bootId, signs, kernel, brings, isReturn: goesBack };
  return planRestart(observed, name);
}

/** Undefined if none of its units runs old code. */
export function planRestart(observed: ClusterState, name: string): MachineAction | undefined {
  const units = listUnits(observed, name).filter(({ why }) => why !== undefined);
  if (units.length === 0) return undefined;
  return { name, act: 'restart', why: units.map(({ why }) => why).join('; '), units };
}

/** Identifies an action and its reason, so that one that did not help is not repeated. Undefined for actions that may be repeated. */
export function fingerprintAction(action: MachineAction): string | undefined {
  if (action.act === 'update' || action.act === 'offer') return undefined;
  return `${identifyInstance(action)} ${joinReasonCodes(action)}`;
}

/** Whether `fingerprint` is that of this action. */
export function hasFingerprint(action: MachineAction, fingerprint: string | undefined): boolean {
  return fingerprint !== undefined && fingerprint === fingerprintAction(action);
}

/** Whether both are the same kind of action, for the same reasons. */
export function isSameAction(a: MachineAction, b: MachineAction): boolean {
  return a.act === b.act && joinReasonCodes(a) === joinReasonCodes(b);
}

/** The boot or the processes that the action ends. */
function identifyInstance(action: Extract<MachineAction, { act: 'reboot' | 'restart' }>): string {
  return action.act === 'reboot' ? action.bootId : action.units.map(({ invocation }) => invocation).join(' ');
}

function joinReasonCodes(action: MachineAction): string {
  if (action.act === 'update' || action.act === 'offer') return '';
  if (action.act === 'reboot') return (action.signs ?? []).join(' ');
  return action.units.flatMap(({ sign }) => sign ?? []).join(' ');
}

/** Why a machine must not be taken down now. `begun`: it may be going down already, so its own health does not count. */
export function whyMustStayUp(
  services: ClusteredServices,
  observed: ClusterState,
  { name, begun }: { readonly name: string; readonly begun: boolean },
): string | undefined {
  const clusters = toClusters(services, observed);
  if (!begun) return whyClustersNeed(clusters, name);
  const assumingRecovery = clusters.map((cluster) => ({
    ...cluster,
    members: withRecovered(cluster.members, name),
  }));
  return whyClustersNeed(assumingRecovery, name);
}

/** Why a reboot or restart is not done yet, whoever started it. An update is done when its command ends. */
export function whyNotDone(observed: ClusterState, action: MachineAction): string | undefined {
  if (action.act === 'update' || action.act === 'offer') return undefined;
  if (action.act === 'reboot') {
    const { bootId, why } = observed.needs[action.name]!;
    if (bootId === undefined) return why;
    return bootId === action.bootId ? 'it has not rebooted yet' : undefined;
  }
  const invocations = new Map(listUnits(observed, action.name).map((unit) => [unit.name, unit.invocation]));
  const notRestarted = action.units.find(
    (unit) => (invocations.get(unit.name) ?? unit.invocation) === unit.invocation,
  );
  return notRestarted && `${notRestarted.name} has not restarted`;
}

/** Explains why a machine or one of its clusters has not recovered. Returns undefined if all of them are healthy. */
export function whyMemberIsNotBack(
  services: ClusteredServices,
  observed: ClusterState,
  action: MachineAction,
): string | undefined {
  const servicesOfMachine = Object.entries(services).filter(([, { members }]) =>
    members.includes(action.name),
  );
  const bystanders = observed.bystanders?.filter(({ members }) =>
    members.some(({ name }) => name === action.name),
  );
  const unhealthy = findUnhealthy(Object.fromEntries(servicesOfMachine), { ...observed, bystanders });
  return unhealthy.length > 0 ? describeUnhealthy(unhealthy) : whyNotDone(observed, action);
}

export function listClusterMembers(services: ClusteredServices): string[] {
  return [...new Set(Object.values(services).flatMap(({ members }) => members))];
}

export function toClusters(
  services: ClusteredServices,
  { members, bystanders = [] }: ClusterState,
): Cluster[] {
  const own = Object.entries(services).map(([name, service]) => ({
    name,
    keep: service.keep,
    members: service.members.map((machine) => ({ ...members[name]![machine]!, name: machine })),
  }));
  return [...own, ...bystanders];
}

/** The configured clusters that a run with the clusters `own` could harm without checking them. */
export function findBystanders(configured: ClusteredServices, own: ClusteredServices): ClusteredServices {
  const machines = listClusterMembers(own);
  return Object.fromEntries(
    Object.entries(configured).filter(
      ([name, service]) =>
        !isSameValue(service, own[name]) && service.members.some((member) => machines.includes(member)),
    ),
  );
}

/** Each unit once, even if several clusters use it. */
function listUnits({ members }: ClusterState, name: string): SystemdUnit[] {
  const units = Object.values(members).flatMap((service) => service[name]?.units ?? []);
  return [...new Map(units.map((unit) => [unit.name, unit])).values()];
}

function listUnhealthy(clusters: readonly Cluster[]): HeldMachine[] {
  return clusters.flatMap(({ name: cluster, members }) =>
    members.flatMap(({ name, whyUnhealthy }) =>
      whyUnhealthy === undefined ? [] : [{ name, why: `${cluster}: ${whyUnhealthy}` }],
    ),
  );
}

/** Unhealthy members, with their cluster. */
export function findUnhealthy(services: ClusteredServices, observed: ClusterState): HeldMachine[] {
  return listUnhealthy(toClusters(services, observed));
}

function listLeaders(clusters: readonly Cluster[]): Record<string, string[]> {
  const leads: Record<string, string[]> = {};
  for (const { name: cluster, members } of clusters)
    for (const { name } of members.filter(({ leads }) => leads)) (leads[name] ??= []).push(cluster);
  return leads;
}

/** The name of an action in reports. */
export function actionName(act: MachineAction['act']): string {
  return act === 'offer' ? 'package update' : act;
}

export function describeUnhealthy(sick: readonly HeldMachine[]): string {
  return reasonsByName((names) => `a clustered service is unhealthy on ${names}`, sick);
}
