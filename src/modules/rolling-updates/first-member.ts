/** Applies the trial of a cluster's first member to the actions of a rolling update. */

import { asSnapshotVersion } from '../hypervisors/names/stand-ins.ts';
import { asKernelVersion } from '../hypervisors/names/update.ts';
import { isForOneMachine, type PackageSources } from '../hypervisors/options/snapshot-options.ts';
import {
  afterChange,
  type ClusterTrials,
  findAwaitedTrial,
  type MemberChange,
  UNKNOWN_CHANGE,
} from '../hypervisors/planner/cluster-trial.ts';
import type { ClusterMemberTrial } from '../hypervisors/tables/controllers.ts';
import { selectedSnapshot } from '../hypervisors/updates/snapshots/package-snapshot.ts';
import type { Follower, MachineAction, MemberQueue } from './rolling.ts';

export interface TrialFacts extends ClusterTrials {
  readonly sources: PackageSources;
}

/** A kernel that is only installed says nothing about its boot, so its packages have a version of their own. */
export function asKernelPackages(release: string, build = ''): string {
  return `kernel-packages ${release} ${build}`;
}

/** A plain restart and the way back to an older kernel bring nothing. */
function findChange({ sources, members }: TrialFacts, action: MachineAction): MemberChange {
  const { installed } = members.get(action.name) ?? {};
  const snapshot = selectedSnapshot(sources);
  const ofOwnCommands = [snapshot === undefined ? UNKNOWN_CHANGE : asSnapshotVersion(snapshot)];
  if (action.act === 'offer') return { versions: ofOwnCommands };
  // All machines may have got their packages at once. Then it is the restart that puts them to use.
  if (action.act === 'restart')
    return { versions: installed ?? (sources.before.every(isForOneMachine) ? [] : ofOwnCommands) };
  if (action.act === 'reboot' && action.isReturn) return { versions: [] };
  const { act, brings, kernel: release } = action;
  const versions = act === 'update' ? (brings ?? ofOwnCommands) : [...(brings ?? []), ...(installed ?? [])];
  const ofKernel = (kernel: string): string[] =>
    versions.filter(
      (version) => version === asKernelVersion(kernel) || version.startsWith(asKernelPackages(kernel)),
    );
  return {
    versions: versions.length > 0 ? versions : [UNKNOWN_CHANGE],
    kernel: release === undefined ? undefined : { release, versions: ofKernel(release) },
  };
}

/** Undefined if the action need not wait. */
function asFollower(facts: TrialFacts, action: MachineAction): Follower | undefined {
  const change = findChange(facts, action);
  const trial = findAwaitedTrial(facts, action.name, change);
  return trial && { name: action.name, trial, kernel: change.kernel?.release };
}

export function queueMembers(facts: TrialFacts, isFollowUp: boolean): MemberQueue {
  return {
    isFollowUp,
    waitingSince: (name) => facts.members.get(name)?.waiting?.since,
    divide: (actions) => foreseeFollowers(facts, actions),
  };
}

/** An action may begin a trial, for which later ones then wait. */
function foreseeFollowers(
  facts: TrialFacts,
  actions: readonly MachineAction[],
): ReturnType<MemberQueue['divide']> {
  const members = new Map(facts.members);
  const foreseen = { ...facts, members };
  const [order, followers]: [MachineAction[], Follower[]] = [[], []];
  for (const action of actions) {
    const follower = asFollower(foreseen, action);
    if (follower !== undefined) {
      followers.push(follower);
      continue;
    }
    order.push(action);
    members.set(
      action.name,
      afterChange(foreseen, action.name, findChange(foreseen, action), { isInUse: true }),
    );
  }
  return { order, followers };
}

/** What a machine shows after an action. */
interface AfterAction {
  /** It was offered packages, but has not installed them. */
  readonly isLate: boolean;
  readonly runsOldCode: boolean;
  readonly next: MachineAction | undefined;
}

/** The row of the machine after the action. */
export function afterAction(
  facts: TrialFacts,
  action: MachineAction,
  { isLate, runsOldCode, next }: AfterAction,
): ClusterMemberTrial {
  const { name, act } = action;
  const change = findChange(facts, action);
  // Its services cannot restart by themselves, so it tries nothing yet, and another member may go first.
  if (isLate) return { ...facts.members.get(name), installed: change.versions };
  const hasInstalled = act === 'update' || act === 'offer';
  const isInUse = !hasInstalled || (!runsOldCode && next?.act !== 'update');
  return {
    ...afterChange(facts, name, change, { isInUse }),
    installed: hasInstalled && next !== undefined ? change.versions : undefined,
  };
}
