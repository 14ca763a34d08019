/** Decides which hypervisors a plan disables, and when, and which empty ones may stay out of service. */

import { byName } from '../../common/names.ts';
import type { Fleet } from '../openstack/fleet/cloud.ts';
import { type Headroom, whyNoHeadroom } from '../openstack/fleet/headroom.ts';
import type { PlannedMove } from './defragment-plan.ts';

/**
 * The hypervisors to disable before these moves start: before the first server leaves, but after the last temporary
 * move onto it, because a disabled hypervisor accepts nothing. `left`: moves of the plan that are not complete.
 */
export function hypervisorsToDisable(
  leaving: readonly PlannedMove[],
  { emptied, left }: { readonly emptied: readonly string[]; readonly left: readonly PlannedMove[] },
): string[] {
  const isLeft = new Set(leaving.map(({ from }) => from));
  const isAwaited = new Set(left.map(({ to }) => to));
  return emptied.filter((name) => isLeft.has(name) && !isAwaited.has(name));
}

export type EmptySelection = {
  readonly keep: readonly string[];
  readonly open: readonly { readonly name: string; readonly why: string }[];
};

/**
 * Which empty hypervisors may be out of service together: at most `most`, and only while the servers of the largest
 * remaining hypervisor would still find room if it failed. In `fleet`, none of them counts as disabled.
 */
export function chooseReserved(
  fleet: Fleet,
  empty: readonly string[],
  { most, headroom }: { readonly most: number; readonly headroom: Headroom },
): EmptySelection {
  const keep: string[] = [];
  const open: { name: string; why: string }[] = [];
  for (const name of empty.toSorted(byName)) {
    const why =
      keep.length >= most
        ? `the target number of reserved hypervisors (${most}) has been reached`
        : whyNeeded(fleet, [...keep, name], headroom);
    if (why === undefined) keep.push(name);
    else open.push({ name, why });
  }
  return { keep, open };
}

function whyNeeded(fleet: Fleet, out: readonly string[], headroom: Headroom): string | undefined {
  const last = fleet.hypervisors.find(({ name }) => name === out.at(-1));
  if (last === undefined) return 'it is no longer a hypervisor of this cloud';
  const hypervisors = fleet.hypervisors.map((one) =>
    out.includes(one.name) ? { ...one, disabled: one.disabled ?? '' } : one,
  );
  return whyNoHeadroom({ ...fleet, hypervisors }, last, { headroom, places: new Map(), option: 'keepEmpty' });
}
