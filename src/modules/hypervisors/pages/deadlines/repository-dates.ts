/** Says how new the repositories are on which a count of patched hypervisors rests. */

import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import type { HypervisorStatus } from '../../outlook/fleet/hypervisor-status.ts';
import { describeContentDate } from '../../updates/patched/describe-updates.ts';

export function describeRepositoryDates(
  counted: readonly Pick<HypervisorStatus, 'name' | 'patched'>[],
  view: FleetView,
): string {
  const dates = counted
    .filter(({ patched }) => patched)
    .flatMap(({ name }) => view.observed.get(name)?.patchVerdict.contentAt ?? []);
  return describeContentDate(dates, view);
}
