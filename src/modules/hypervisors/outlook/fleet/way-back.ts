/** How far the fleet has come on its way back from a rejected kernel. */

import { formatDay } from '../../../../common/format.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import { nightOf } from '../../tables/nights.ts';
import { countMachines } from '../deadlines/deadline-outlook.ts';
import type { FleetView } from './fleet-view.ts';
import { awaitsCorrectedKernel } from './stopped-kernel.ts';

type View = Pick<FleetView, 'hypervisors' | 'controllers' | 'dueMachines' | 'now' | 'zone'>;

/** Undefined if no machine runs a rejected kernel or is waiting for a corrected one. */
export function describeWayBack(view: View): string | undefined {
  const machines = [
    ...view.hypervisors.map((one) => ({ ...one, isController: false })),
    ...view.controllers.map((one) => ({
      ...one,
      isController: true,
      plannedFor: one.estimate?.kind === 'dated' ? one.estimate.at : undefined,
    })),
  ];
  const left = machines.filter(({ stoppedKernel }) => stoppedKernel?.isRejected && stoppedKernel.isRunning);
  const sentences = Array.from(
    Map.groupBy(left, ({ stoppedKernel }) => stoppedKernel!.kernel),
    ([kernel, group]) => {
      const dates = group.flatMap(({ plannedFor }) => plannedFor ?? []);
      const which = dates.length === group.length ? ', and' : `. ${dates.length} of them`;
      const when = dates.length === 0 ? '' : `${which} should be back ${nameNight(Math.max(...dates), view)}`;
      return `${countMachines(group)} still ${group.length === 1 ? 'runs' : 'run'} the rejected kernel ${kernel}${when}.`;
    },
  );
  const waiting = machines.filter(awaitsCorrectedKernel);
  const names = new Set(waiting.map(({ name }) => name));
  const dueAt = Math.min(...view.dueMachines.filter(({ name }) => names.has(name)).map((due) => due.dueAt));
  const due = Number.isFinite(dueAt) ? `, which is due on ${formatDay(dueAt, view.zone, view.now)}` : '';
  if (waiting.length > 0)
    sentences.push(
      `${countMachines(waiting)} ${waiting.length === 1 ? 'is' : 'are'} waiting for a corrected kernel${due}.`,
    );
  return sentences.join(' ') || undefined;
}

/** `today`, `tonight` or `on Thu 14 Jan`. */
export function nameNight(at: EpochMs, { now, zone }: Present): string {
  const today = localDay(now, zone);
  const isBeforeEvening = localDay(at + 6 * HOUR_MS, zone) === today;
  if (isBeforeEvening) return 'today';
  return nightOf(at, zone) === today ? 'tonight' : `on ${formatDay(at, zone, now)}`;
}
