/** Reads the clocks of 0.5.0, which kept one for each version of a binary package, and one without a version for a hold. */

import { withoutRebuild } from '../../names/versions.ts';
import type { AppliedUpdate, OpenUpdate } from '../../tables/security-updates.ts';
import { type Component, listUpdates } from '../patched/components.ts';

/** Leaves out the clock of a rebuild whose source was running already, or has a record of its own. */
export function withoutClocksOfRunningSources(
  open: readonly OpenUpdate[],
  applied: readonly AppliedUpdate[],
): OpenUpdate[] {
  return open.filter(({ package: name, version = '', replaces }) => {
    const source = withoutRebuild(version);
    if (source === version) return true;
    const alreadyRunning = [
      replaces,
      ...applied.filter((update) => update.package === name).map((update) => update.version),
    ];
    return !alreadyRunning.some((other) => other !== undefined && withoutRebuild(other) === source);
  });
}

export type VersionedUpdate = OpenUpdate & { readonly version: string };

/**
 * Returns one clock for each source version of the component, with the earliest `firstSeen`. `clocks` are in that order. The
 * clock of a hold stays without a version until complete package lists show what was held.
 */
export function convertEarlierClocks(
  clocks: readonly OpenUpdate[],
  component: Component,
  { areListsComplete }: { readonly areListsComplete: boolean },
): { readonly known: VersionedUpdate[]; readonly withoutVersion: OpenUpdate[] } {
  const known = new Map<string, VersionedUpdate>();
  const withoutVersion: OpenUpdate[] = [];
  for (const clock of clocks) {
    const binaryVersion = clock.version ?? findHeldVersion(clock, component);
    const version = binaryVersion && withoutRebuild(binaryVersion);
    if (version === undefined) withoutVersion.push(clock);
    else if (!known.has(version)) known.set(version, { ...clock, version });
  }
  return { known: [...known.values()], withoutVersion: areListsComplete ? [] : withoutVersion.slice(0, 1) };
}

function findHeldVersion({ replaces }: OpenUpdate, component: Component): string | undefined {
  const { running, compare } = component;
  const hasMovedOn = running !== undefined && replaces !== undefined && compare(running, replaces) > 0;
  return hasMovedOn ? running : listUpdates(component)[0]?.version;
}
