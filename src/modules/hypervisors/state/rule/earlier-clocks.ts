/** Reads the clocks of 0.5.0, which kept one for each version of a binary package, and one without a version for a hold. */

import { withoutRebuild } from '../../probe/packages/versions.ts';
import type { AppliedUpdate, OpenUpdate } from '../../tables/security-updates.ts';
import { type Component, listUpdates } from '../fixes/components.ts';

/** Leaves out the clock of a rebuild whose source was running already, or has a record of its own. */
export function withoutSettledRebuilds(
  open: readonly OpenUpdate[],
  applied: readonly AppliedUpdate[],
): OpenUpdate[] {
  return open.filter(({ package: name, version = '', replaces }) => {
    const source = withoutRebuild(version);
    if (source === version) return true;
    const settled = [
      replaces,
      ...applied.filter((update) => update.package === name).map((update) => update.version),
    ];
    return !settled.some((other) => other !== undefined && withoutRebuild(other) === source);
  });
}

/** Returns one clock for each source version of the component, with the earliest `firstSeen`. `clocks` are in that order. */
export function upgradeEarlierClocks(
  clocks: readonly OpenUpdate[],
  component: Component,
  { areListsComplete }: { readonly areListsComplete: boolean },
): OpenUpdate[] {
  const named = clocks.flatMap((clock): OpenUpdate[] => {
    const version = clock.version ?? findHeldVersion(clock, component);
    if (version === undefined) return areListsComplete ? [] : [clock];
    return [{ ...clock, version: withoutRebuild(version) }];
  });
  return named.filter(({ version }, i) => named.findIndex((other) => other.version === version) === i);
}

function findHeldVersion({ replaces }: OpenUpdate, component: Component): string | undefined {
  const { running, compare } = component;
  const hasMovedOn = running !== undefined && replaces !== undefined && compare(running, replaces) > 0;
  return hasMovedOn ? running : listUpdates(component)[0]?.version;
}
