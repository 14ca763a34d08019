/**
 * Owners get the true night even if it is after the deadline. If operators then make the campaign faster, a new notice
 * can bring that date forward.
 */
import type { EpochMs } from '../../../../common/time/instant.ts';
import { periodFrom } from '../../notices/restart-dates/restart-nights.ts';
import { SAME_NIGHT_MS } from '../../notices/restart-dates/revised-dates.ts';
import type { RebootPlanInput } from '../reboot-plan.ts';
import { endOfNewNotice } from './last-resort.ts';

/**
 * Forgets the notices whose date is after the deadline, if a new one could still be in time. With `nights`, the
 * hypervisor must also be expected in an earlier night. Returns the same input if there are none.
 */
export function withoutOverdueDates(
  input: RebootPlanInput,
  nights?: Readonly<Record<string, EpochMs>>,
): RebootPlanInput {
  const { lastResort, urgencies, fleet } = input;
  if (lastResort === undefined) return input;
  const soonest = periodFrom(lastResort.nights, endOfNewNotice(lastResort)).from;
  const overdue = fleet.servers.filter(({ id, hypervisor }) => {
    const status = lastResort.statuses[id];
    if (status?.kind !== 'announced' || status.chosenFrom !== undefined) return false;
    const dueAt = urgencies[hypervisor]?.dueAt ?? Infinity;
    const expected = nights === undefined ? soonest : (nights[hypervisor] ?? Infinity);
    return soonest < dueAt && dueAt <= status.from && expected + SAME_NIGHT_MS <= status.from;
  });
  if (overdue.length === 0) return input;
  const statuses = { ...lastResort.statuses };
  for (const { id } of overdue) delete statuses[id];
  return { ...input, lastResort: { ...lastResort, statuses } };
}
