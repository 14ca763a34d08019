/** How far the fleet has come on its way back from a rejected kernel. */

import { formatDay, formatList } from '../../../../common/format.ts';
import { quoteReason } from '../../../../common/text/no-reason.ts';
import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import { localDay } from '../../../../common/time/local-time.ts';
import type { Breakers } from '../../../../core/breakers/breakers.ts';
import { isRejected, listClearedKernels, listRejectedKernels } from '../../tables/bad-kernels.ts';
import { nightOf } from '../../tables/nights.ts';
import { kernelBreaker } from '../../tables/reboot-breakers.ts';
import { isGoingForward } from '../../tables/reboot-need.ts';
import { countMachines } from '../deadlines/deadline-outlook.ts';
import type { FleetView } from './fleet-view.ts';
import type { MachineStatus } from './hypervisor-status.ts';
import { findLatestUpdates } from './latest-facts.ts';
import { awaitsCorrectedKernel, findRejectedKernel } from './stopped-kernel.ts';
import type { StoredFacts } from './stored-facts.ts';

type View = Pick<FleetView, 'hypervisors' | 'controllers' | 'dueMachines' | 'observed' | 'now' | 'zone'>;

/** Undefined if no machine runs a rejected kernel or is waiting for a corrected one, and no pin is left to lift. */
export function describeWayBack(
  view: View,
  nameTime = (at: EpochMs) => nameNight(at, view),
): string | undefined {
  const machines = [
    ...view.hypervisors.map((one) => ({ ...one, isController: false })),
    ...view.controllers.map((one) => ({
      ...one,
      isController: true,
      plannedFor: one.estimate?.kind === 'dated' ? one.estimate.at : undefined,
    })),
  ];
  const left = machines.filter((machine) => findRejectedKernel(machine) !== undefined);
  const sentences = Array.from(
    Map.groupBy(left, ({ stoppedKernel }) => stoppedKernel!.kernel),
    ([kernel, group]) => {
      const dates = group.flatMap(({ plannedFor }) => plannedFor ?? []);
      const which = dates.length === group.length ? ', and' : `. ${dates.length} of them`;
      const goForward = group.every(({ name }) => isGoingForward(view.observed.get(name)?.seen.answer));
      const aim = goForward ? 'get its correction' : 'be back';
      const when = dates.length === 0 ? '' : `${which} should ${aim} ${nameTime(Math.max(...dates))}`;
      return `${countMachines(group)} still ${group.length === 1 ? 'runs' : 'run'} the rejected kernel ${kernel}${when}.`;
    },
  );
  const waiting = machines.filter(awaitsCorrectedKernel);
  const names = new Set(waiting.map(({ name }) => name));
  const dueAt = Math.min(...view.dueMachines.filter(({ name }) => names.has(name)).map((due) => due.dueAt));
  const more = left.length === 0 ? '' : `, and ${left.length} more will need it after going back`;
  const due = Number.isFinite(dueAt)
    ? ` Your deadline for patching is still ${formatDay(dueAt, view.zone, view.now)}.`
    : '';
  if (waiting.length > 0)
    sentences.push(
      `${countMachines(waiting)} ${waiting.length === 1 ? 'is' : 'are'} waiting for a corrected kernel${more}.${due}`,
    );
  const { breakers = {} } = view.observed.values().next().value ?? {};
  if (sentences.length > 0)
    sentences.push(...listRejectedKernels(breakers).map((kernel) => describeRejection(kernel, breakers)));
  const pinned = [...view.observed].flatMap(([name, facts]) => (hasPinToLift(facts) ? name : []));
  if (pinned.length > 0)
    sentences.push(
      `The way back is called off. The next campaign lifts the pin of ${formatList(pinned, 5)}, but skips a claimed host.`,
    );
  return sentences.join(' ') || undefined;
}

/** What `why` adds for a hypervisor that a rejection concerns, or has left pinned. */
export function explainWayBack(status: MachineStatus, facts: StoredFacts): string | undefined {
  const { seen, claim, breakers = {} } = facts;
  if (hasPinToLift(facts))
    return `It is still pinned to kernel ${seen.pin!.kernel}, which a reboot would start. The ${claim ? 'first campaign after the claim' : 'next campaign'} lifts that pin.`;
  const updates = findLatestUpdates(facts);
  const kernel =
    status.stoppedKernel?.kernel ?? (updates?.kind === 'pending' ? updates.avoidedKernel : undefined);
  if (kernel === undefined || !isRejected(breakers, kernel)) return undefined;
  return `${describeRejection(kernel, breakers)}${status.stoppedKernel?.isRunning ? ` ${status.name} is still running it.` : ''}`;
}

function hasPinToLift({ seen: { pin }, breakers = {} }: StoredFacts): boolean {
  return pin !== undefined && listClearedKernels(breakers).includes(pin.insteadOf);
}

/** Only for a kernel that is rejected. */
export function describeRejection(kernel: string, breakers: Breakers): string {
  const { by, reason } = breakers[kernelBreaker(kernel)]!.rejected!;
  return `${quoteReason(`Kernel ${kernel} was rejected by ${by}`, reason)}.`;
}

/** `today`, `tonight` or `on Thu 14 Jan`. */
export function nameNight(at: EpochMs, { now, zone }: Present): string {
  const today = localDay(now, zone);
  const isBeforeEvening = localDay(at + 6 * HOUR_MS, zone) === today;
  if (isBeforeEvening) return 'today';
  return nightOf(at, zone) === today ? 'tonight' : `on ${formatDay(at, zone, now)}`;
}
