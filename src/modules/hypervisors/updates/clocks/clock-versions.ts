/** Finds the source version that each clock follows, also if apt has held back a version that is not known. */

import { withoutRebuild } from '../../names/versions.ts';
import type { OpenUpdate } from '../../tables/security-updates.ts';
import { type Component, listUpdates } from '../patched/components.ts';

export type VersionedUpdate = OpenUpdate & { readonly version: string };

/**
 * Returns one clock for each source version of the component, with the earliest `firstSeen`. `clocks` are in that order. A clock
 * stays without a version until complete package lists show what was held.
 */
export function identifyVersions(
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
