/**
 * One member of a cluster gets a change first, and the others follow once it has run there for `ringDays`. A member that
 * is due for something else by then is the first member for that.
 */

import { DAY_MS } from '../../../common/time/duration.ts';
import type { EpochMs } from '../../../common/time/instant.ts';
import type { SiteWindow } from '../../../common/time/window.ts';
import { isOnTrial } from '../harm/trial/stage.ts';
import { judgeBoot } from '../harm/trial/watched-boots.ts';
import { packageNameIn } from '../names/update.ts';
import type { StopRules } from '../options/stop-rules.ts';
import type { ClusterMemberTrial } from '../tables/controllers.ts';
import type { WatchedMachines } from '../tables/watched-machines.ts';

/** Stands for a change whose versions are unknown. It is never tried, so one member gets it at a time. */
export const UNKNOWN_CHANGE = 'unknown change';

/** What an action brings to a member. */
export interface MemberChange {
  /** Empty if it brings nothing. */
  readonly versions: readonly string[];
  /** The kernel among them, and those of them that belong to it. */
  readonly kernel?: { readonly release: string; readonly versions: readonly string[] } | undefined;
}

export interface ClusterTrials {
  readonly now: EpochMs;
  readonly trialMs: number;
  /** The members of each cluster. */
  readonly clusters: readonly (readonly string[])[];
  readonly members: ReadonlyMap<string, ClusterMemberTrial>;
  /** The kernels that have been tried on hypervisors. */
  readonly triedKernels: readonly string[];
}

/** The member `on` has been trying a change since then. */
export type TrialOnPeer = { readonly on: string; readonly since: EpochMs };

/** A site without rings has chosen to have no trials. */
export function trialMsOf({
  rings: [first = 'all'],
  ringDays,
}: Pick<StopRules, 'rings' | 'ringDays'>): number {
  return first === 'all' ? 0 : ringDays * DAY_MS;
}

export function listTriedKernels(machines: WatchedMachines, now: EpochMs): string[] {
  const boots = Object.values(machines).flatMap(({ boot }) => (boot?.kind === 'hypervisor' ? boot : []));
  const oneOfEach = new Map(boots.map((boot) => [`${boot.kernel} ${boot.trial?.kind}`, boot]));
  return [...oneOfEach.values()]
    .filter(({ kernel, trial }) => !isOnTrial(judgeBoot({ kernel, trial }, machines, now).stage))
    .map(({ kernel }) => kernel);
}

/** The trial whose end the member must await before it gets the change, if any. */
export function findAwaitedTrial(
  trials: ClusterTrials,
  name: string,
  change: MemberChange,
): TrialOnPeer | undefined {
  const excused = isExcusedByHypervisors(trials, name, change) ? (change.kernel?.versions ?? []) : [];
  if (listUntried(trials, name, change).every((version) => excused.includes(version))) return undefined;
  return listPeers(trials, name)
    .flatMap((on) => {
      const since = trials.members.get(on)?.trialSince;
      return since === undefined || isOver(trials, since) ? [] : { on, since };
    })
    .toSorted((a, b) => b.since - a.since)[0];
}

/** Without this, members whose window opens once a week would find a newer kernel each time, and never follow together. */
function isExcusedByHypervisors(trials: ClusterTrials, name: string, { kernel }: MemberChange): boolean {
  const { waiting } = trials.members.get(name) ?? {};
  if (kernel === undefined || waiting === undefined || !isOver(trials, waiting.since)) return false;
  return kernel.release !== waiting.kernel && trials.triedKernels.includes(kernel.release);
}

function listUntried(trials: ClusterTrials, name: string, { versions }: MemberChange): string[] {
  const peers = listPeers(trials, name).map((peer) => trials.members.get(peer)?.running ?? {});
  return versions.filter((version) => !peers.some((running) => isOver(trials, running[version] ?? Infinity)));
}

function listPeers({ clusters }: ClusterTrials, name: string): string[] {
  const members = clusters.filter((cluster) => cluster.includes(name)).flat();
  return [...new Set(members)].filter((member) => member !== name);
}

function isOver({ now, trialMs }: ClusterTrials, since: EpochMs): boolean {
  return since + trialMs <= now;
}

/** The row of a member that has just got the change. `isInUse`: its services are running the new code. */
export function afterChange(
  trials: ClusterTrials,
  name: string,
  change: MemberChange,
  { isInUse }: { readonly isInUse: boolean },
): ClusterMemberTrial {
  const { now } = trials;
  const row = trials.members.get(name) ?? {};
  const started = isInUse ? change.versions.filter((version) => version !== UNKNOWN_CHANGE) : [];
  const replaced = new Set(started.map(packageNameIn));
  const kept = Object.entries(row.running ?? {}).filter(([version]) => !replaced.has(packageNameIn(version)));
  return {
    ...row,
    running: Object.fromEntries([...kept, ...started.map((version) => [version, now] as const)]),
    trialSince: listUntried(trials, name, change).length > 0 ? now : row.trialSince,
  };
}

/** When the followers of a trial may go. Without a window, they keep to the time of day at which the first member went. */
export function findFollowersTime(since: EpochMs, trialMs: number, window: SiteWindow | undefined): EpochMs {
  return since + (window === undefined ? Math.ceil(trialMs / DAY_MS) * DAY_MS : trialMs);
}
