/** The items under "Needs attention" for deadlines that a freeze, a pause, a claim or a stuck run puts at risk. */

import { formatList } from '../../../../common/format.ts';
import { toIso } from '../../../../common/time/instant.ts';
import type { OperatorNeed } from '../../../../core/console/needs.ts';
import { pathTo } from '../../../../core/console/parts/links.ts';
import {
  delayItem,
  describeEndangeredMachines,
  describePatchDelay,
  groupByDelay,
} from '../../outlook/deadlines/describe-delays.ts';
import type { PatchDelay } from '../../outlook/deadlines/patch-delay.ts';
import type { FleetView } from '../../outlook/fleet/fleet-view.ts';

/** The claim on a machine that is `explained` by an incident is not what makes it late. */
export function delayNeeds({ dueMachines, now }: FleetView, explained: ReadonlySet<string>): OperatorNeed[] {
  const delayed = dueMachines.filter(({ name, delay }) => delay?.kind !== 'claim' || !explained.has(name));
  return groupByDelay(delayed).map((group) => {
    const { delay } = group;
    const isOverdue = group.dueAt < now;
    const item = delayItem(group, now);
    return {
      tone: 'needs',
      headline: isOverdue ? 'A deadline has passed' : 'A deadline is at risk',
      cause: JSON.stringify(delay),
      lines: [describePatchDelay(delay), describeEndangeredMachines(group, now)],
      otherwise: `${formatList(group.names, 3)} will ${isOverdue ? 'stay unpatched' : 'not be patched in time'}.`,
      since: 'since' in delay ? toIso(delay.since) : undefined,
      command: item.actions?.[0]?.command,
      item: { ...item, subject: 'Deadline' },
      source: [delay.job, pathTo('jobs', delay.job)],
      forms: listForms(delay),
    };
  });
}

/** A run that has failed or asks a question has its own card, with its forms. */
function listForms(delay: PatchDelay): OperatorNeed['forms'] {
  if (delay.kind === 'freeze') return [{ form: 'thaw', label: 'Thaw' }];
  if (delay.kind === 'pause')
    return [{ form: 'unpause', label: 'Unpause the schedule', subject: { job: delay.job } }];
  if (delay.kind === 'claim')
    return [{ form: 'unclaim', label: 'Unclaim', subject: { hypervisor: delay.key } }];
  return [];
}
