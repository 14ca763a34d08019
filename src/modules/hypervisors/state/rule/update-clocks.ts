/**
 * Measures how long each update takes, for `patchWithin`. The clock of an update is its `firstSeen`. It starts when the
 * update is first on offer to a host, and stops when that version or a later one is running.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import { whyDowngrade } from '../../probe/package-snapshot.ts';
import type { HostPackages, JudgedHost } from '../../probe/packages/host-packages.ts';
import {
  type AppliedUpdate,
  type OpenUpdate,
  REPO_SNAPSHOT,
  type UpdateClocks,
} from '../../tables/security-updates.ts';
import { type Component, findUpdateProgress, listComponents, listUpdates } from '../fixes/components.ts';
import { upgradeEarlierClocks } from './earlier-clocks.ts';

/** Without `nextKernel`, what the boot loader passes over stays as it was last seen. */
type ClockedHost = HostPackages & Partial<Pick<JudgedHost, 'nextKernel' | 'snapshot'>>;

type StoppedClock = Pick<AppliedUpdate, 'package' | 'version' | 'firstSeen' | 'running'>;

interface AdvancedClocks {
  readonly open: readonly OpenUpdate[];
  readonly stopped: readonly StoppedClock[];
}

/** The clock of a package that has been removed is dropped. */
export function advanceClocks(
  earlierClocks: readonly OpenUpdate[],
  host: ClockedHost,
  now: EpochMs,
): { readonly clocks: UpdateClocks; readonly stopped: readonly StoppedClock[] } {
  const lists = describeLists(host, now);
  const snapshots = earlierClocks.filter((update) => update.package === REPO_SNAPSHOT);
  // What a snapshot brings has been on offer since its selection, although the host sees it only after the switch.
  const selectedAt = host.snapshot ? snapshots.map(({ firstSeen }) => firstSeen) : [];
  const offeredSince = selectedAt.length === 0 ? now : Math.min(...selectedAt);
  const progress = [
    advanceSnapshots(snapshots, host, now),
    ...listComponents(host).map((component) =>
      advanceComponent(earlierClocks, component, { lists, offeredSince }),
    ),
  ];
  const open = progress.flatMap((part) => part.open).toSorted((a, b) => a.firstSeen - b.firstSeen);
  return { clocks: { open, ...lists }, stopped: progress.flatMap(({ stopped }) => stopped) };
}

type PackageListFacts = Omit<UpdateClocks, 'open'>;

function describeLists(
  { repositories, runningKernel, containers, snapshot }: ClockedHost,
  now: EpochMs,
): PackageListFacts {
  const hasLibvirtContainer = containers === 'libvirt' || undefined;
  if (repositories.kind === 'unknown') return { hasLibvirtContainer };
  const { listsAge, contentAt, refreshFailure, pending, newRelease } = repositories;
  const isComplete =
    refreshFailure === undefined && runningKernel !== undefined && snapshot?.kind !== 'unknown';
  return {
    listsAt: isComplete ? now - listsAge * 1000 : undefined,
    contentAt,
    pendingKernel: pending.find(({ kernel, isHeld }) => kernel !== undefined && !isHeld)?.kernel,
    newRelease,
    hasLibvirtContainer,
  };
}

function advanceComponent(
  earlierClocks: readonly OpenUpdate[],
  component: Component,
  { lists, offeredSince }: { readonly lists: PackageListFacts; readonly offeredSince: EpochMs },
): AdvancedClocks {
  const { name, running, compare } = component;
  const own = earlierClocks.filter((update) => update.package === name);
  const known = upgradeEarlierClocks(own, component, { areListsComplete: lists.listsAt !== undefined });
  // No update can be seen to take effect on a kernel that the distribution did not build.
  const isComparable = name !== KERNEL || running !== undefined;
  const started = (isComparable ? listUpdates(component) : [])
    .filter(({ version }) => known.every((update) => compare(update.version ?? '', version) !== 0))
    .map((update): OpenUpdate => ({ package: name, ...update, replaces: running, firstSeen: offeredSince }));
  const isBootLoaderKnown = component.packages.some(({ bootLoader }) => bootLoader !== undefined);
  const open: OpenUpdate[] = [];
  const stopped: StoppedClock[] = [];
  for (const update of [...known, ...started]) {
    const { version, firstSeen } = update;
    if (version === undefined) {
      open.push(update);
      continue;
    }
    const { stage, isPassedOver } = findUpdateProgress(component, version);
    if (stage === 'running') stopped.push({ package: name, version, firstSeen, running: running ?? version });
    else if (stage !== 'missing' || !isWithdrawn(update, lists))
      open.push({
        ...update,
        stage,
        isPassedOver: isBootLoaderKnown ? isPassedOver || undefined : update.isPassedOver,
      });
  }
  return { open, stopped };
}

/** Only later content shows that a missing update was withdrawn. Otherwise the host's mirror has gone back in time. */
function isWithdrawn({ firstSeen }: OpenUpdate, { listsAt, contentAt }: PackageListFacts): boolean {
  return listsAt !== undefined && contentAt !== undefined && contentAt > firstSeen;
}

/** A snapshot that the site no longer selects keeps its clock only if a later one has taken its place. */
function advanceSnapshots(
  earlierClocks: readonly OpenUpdate[],
  { snapshot }: ClockedHost,
  now: EpochMs,
): AdvancedClocks {
  if (snapshot === undefined) return { open: [], stopped: [] };
  const { kind, selected } = snapshot;
  const known = earlierClocks.filter(
    ({ version = '' }) => whyDowngrade({ name: version }, selected) === undefined,
  );
  if (kind === 'reached') {
    const stopped = known.map(({ version, firstSeen }) => ({
      package: REPO_SNAPSHOT,
      version,
      firstSeen,
      running: selected,
    }));
    return { open: [], stopped };
  }
  if (kind === 'unknown' || known.some(({ version }) => version === selected))
    return { open: known, stopped: [] };
  const started = { package: REPO_SNAPSHOT, version: selected, firstSeen: now, stage: 'pending' } as const;
  return { open: [...known, started], stopped: [] };
}

/** Returns those of the applied updates that the host is no longer running. */
export function findRolledBack(applied: readonly AppliedUpdate[], host: HostPackages): AppliedUpdate[] {
  // Without package lists, a package that its source no longer builds would look like a rollback.
  const certain = listComponents(host).filter(
    ({ name }) => name === KERNEL || host.repositories.kind === 'known',
  );
  return certain.flatMap(({ name, running, installed, compare }) => {
    const currentVersion = running ?? installed;
    if (currentVersion === undefined) return [];
    return applied.filter(
      (update) => update.package === name && compare(currentVersion, update.version ?? update.running) < 0,
    );
  });
}

/** Reopens an update that was rolled back, with its original `firstSeen`. `advanceClocks` then finds its real stage. */
export function reopenUpdate({ package: name, version, running, firstSeen }: AppliedUpdate): OpenUpdate {
  return { package: name, version: version ?? running, firstSeen, stage: 'missing' };
}
