/** Says how new the repositories are on which a count of patched hypervisors rests. */

import type { EpochMs } from '../../../../common/time/instant.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';
import type { HypervisorStatus } from '../../outlook/fleet/hypervisor-status.ts';
import { describeContentDate } from '../../updates/patched/describe-updates.ts';

type Counted = readonly Pick<HypervisorStatus, 'name' | 'patched'>[];

export function listRepositoryDates(counted: Counted, { observed }: FleetView): EpochMs[] {
  return counted
    .filter(({ patched }) => patched)
    .flatMap(({ name }) => observed.get(name)?.patchVerdict.contentAt ?? []);
}

export function describeRepositoryDates(counted: Counted, view: FleetView): string {
  return describeContentDate(listRepositoryDates(counted, view), view);
}
