/** The row of a wait that a campaign has begun. */
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import type { WaitingHypervisor } from '../../../../src/modules/hypervisors/tables/waiting-hypervisors.ts';

export function waitRow(
  row: Pick<WaitingHypervisor, 'run' | 'since'> & Partial<WaitingHypervisor>,
): WaitingHypervisor {
  return {
    options: {},
    rebootedBy: 'campaign',
    need: 'a new kernel',
    until: row.since + 14 * DAY_MS,
    ...row,
  };
}
