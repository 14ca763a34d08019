/**
 * Follows each update on a host, from the first check that finds it on offer until that version or a later one is running.
 * Meanwhile the update is "open", and its clock runs: `patchWithin` counts from its `firstSeen`.
 */

import type { EpochMs } from '../../../../common/time/instant.ts';
import { KERNEL } from '../../options/required-fixes.ts';
import { type OpenUpdate, REPO_SNAPSHOT, type UpdateClocks } from '../../tables/security-updates.ts';
import type { JudgedHost } from '../package-managers/host-packages.ts';
import { nameInContainer } from '../package-managers/libvirt-container.ts';
import { type Component, findUpdateProgress, listComponents, listUpdates } from '../patched/components.ts';
import type { ComparedHost } from '../patched/package-versions.ts';
import { areComplete } from '../patched/patch-verdict.ts';
import { identifyVersions, type VersionedUpdate } from './clock-versions.ts';
import { type AdvancedClocks, advanceSnapshots, type StoppedClock } from './snapshot-clocks.ts';

/** Without `nextKernel`, each update keeps what was last known about the boot loader. */
type ClockedHost = ComparedHost & Pick<JudgedHost, 'snapshot'>;

/** The clock of a package that has been removed is dropped. */
export function advanceClocks(
  previouslyOpen: readonly OpenUpdate[],
  host: ClockedHost,
  now: EpochMs,
): { readonly clocks: UpdateClocks; readonly stopped: readonly StoppedClock[] } {
  const lists = collectListFacts(host, now);
  const snapshots = previouslyOpen.filter((update) => update.package === REPO_SNAPSHOT);
  // What a snapshot brings has been on offer since its selection, although the host sees it only after the switch.
  const selectionTimes = host.snapshot ? snapshots.map(({ firstSeen }) => firstSeen) : [];
  const offeredSince = selectionTimes.length === 0 ? now : Math.min(...selectionTimes);
  const progress = [
    advanceSnapshots(snapshots, host, now),
    keepUnreadContainer(previouslyOpen, host),
    ...listComponents(host).map((component) =>
      advanceComponent(previouslyOpen, component, { lists, offeredSince }),
    ),
  ];
  const open = progress.flatMap((part) => part.open).toSorted((a, b) => a.firstSeen - b.firstSeen);
  return { clocks: { open, ...lists }, stopped: progress.flatMap(({ stopped }) => stopped) };
}

/** A container that cannot be read for a moment does not restart its clock. A boot has ended the old guests. */
function keepUnreadContainer(previouslyOpen: readonly OpenUpdate[], host: ClockedHost): AdvancedClocks {
  const isUnread = host.containers === 'libvirt' && host.libvirtContainer?.qemu === undefined;
  const open = previouslyOpen.filter(
    (update) =>
      isUnread && update.package === nameInContainer('qemu') && update.firstSeen > host.bootedAt * 1000,
  );
  return { open, stopped: [] };
}

type PackageListFacts = Omit<UpdateClocks, 'open'>;

function collectListFacts(
  { repositories, runningKernel, containers, libvirtContainer, snapshot }: ClockedHost,
  now: EpochMs,
): PackageListFacts {
  const container = {
    hasLibvirtContainer: containers === 'libvirt' || undefined,
    hasComparedGuests: libvirtContainer?.qemu !== undefined || undefined,
  };
  if (repositories.kind === 'unknown') return container;
  const { listsAge, contentAt, refreshFailure, pending, newRelease } = repositories;
  const isComplete =
    refreshFailure === undefined && runningKernel !== undefined && snapshot?.kind !== 'unknown';
  return {
    listsAt: isComplete ? now - listsAge * 1000 : undefined,
    contentAt,
    pendingKernel: pending.find(({ kernel, isHeld }) => kernel !== undefined && !isHeld)?.kernel,
    newRelease,
    ...container,
  };
}

function advanceComponent(
  previouslyOpen: readonly OpenUpdate[],
  component: Component,
  { lists, offeredSince }: { readonly lists: PackageListFacts; readonly offeredSince: EpochMs },
): AdvancedClocks {
  const own = previouslyOpen.filter((update) => update.package === component.name);
  const { known, withoutVersion } = identifyVersions(own, component, {
    areListsComplete: areComplete(lists),
  });
  const open = [...withoutVersion];
  const stopped: StoppedClock[] = [];
  for (const update of [...known, ...startClocks(known, component, offeredSince)]) {
    const { package: name, version, firstSeen } = update;
    const { stage, isPassedOver } = findUpdateProgress(component, version);
    if (stage === 'missing' && isWithdrawn(update, lists)) continue;
    if (stage === 'running')
      stopped.push({ package: name, version, firstSeen, running: component.running ?? version });
    else if (knowsBootLoader(component))
      open.push({ ...update, stage, isPassedOver: isPassedOver || undefined });
    else open.push({ ...update, stage });
  }
  return { open, stopped };
}

/** Starts a clock for each update that has none yet. */
function startClocks(
  known: readonly VersionedUpdate[],
  component: Component,
  firstSeen: EpochMs,
): VersionedUpdate[] {
  const { name, running, compare } = component;
  // No update can be seen to take effect on a kernel that the distribution did not build.
  if (name === KERNEL && running === undefined) return [];
  return listUpdates(component)
    .filter(({ version }) => known.every((update) => compare(update.version, version) !== 0))
    .map((update) => ({ package: name, ...update, replaces: running, firstSeen }));
}

function knowsBootLoader({ packages }: Component): boolean {
  return packages.some(({ bootLoader }) => bootLoader !== undefined);
}

/** Only repositories that are newer than an update show that it was withdrawn. Otherwise the mirror has gone back in time. */
function isWithdrawn({ firstSeen }: OpenUpdate, lists: PackageListFacts): boolean {
  const { contentAt: publishedAt } = lists;
  return areComplete(lists) && publishedAt !== undefined && publishedAt > firstSeen;
}

export function dueDate({ firstSeen }: Pick<OpenUpdate, 'firstSeen'>, periodMs: number): EpochMs {
  return firstSeen + periodMs;
}
