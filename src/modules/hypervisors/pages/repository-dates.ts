/** Says how new the repositories are on which a count of patched hypervisors rests. */

import { describeContentDate } from '../state/fixes/describe-updates.ts';
import type { FleetView } from '../state/fleet-view.ts';
import type { HypervisorStatus } from '../state/hypervisor-status.ts';

export function describeRepositoryDates(
  counted: readonly Pick<HypervisorStatus, 'name' | 'patched'>[],
  view: FleetView,
): string {
  const dates = counted
    .filter(({ patched }) => patched)
    .flatMap(({ name }) => view.observed.get(name)?.patchVerdict.contentAt ?? []);
  return describeContentDate(dates, view);
}
