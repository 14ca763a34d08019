/** Says when a waiting hypervisor is rebooted, and what it gets then. */

import { formatDay } from '../../../../common/format.ts';
import type { EpochMs, Present } from '../../../../common/time/instant.ts';
import { describeGainOf, findNewSystem } from '../../names/update.ts';
import { formatDoneWith } from '../../names/work.ts';
import { isDaytime, nameNightOf, nightOf } from '../../tables/nights.ts';
import { type RebootNeed, updateOf } from '../../tables/reboot-need.ts';
import { type HypervisorStatus, isPlanned } from './hypervisor-status.ts';

/** `on Tuesday night`. Undefined unless the hypervisor has a date that is still to come. */
export function describeRebootDate(status: HypervisorStatus, present: Present): string | undefined {
  const { plannedFor } = status;
  if (plannedFor === undefined || plannedFor < present.now || !isPlanned(status)) return undefined;
  return describeDate(plannedFor, present);
}

function describeDate(at: EpochMs, present: Present): string {
  const { now, zone } = present;
  return `on ${isDaytime(at, zone) ? formatDay(at, zone, now) : nameNightOf(nightOf(at, zone), present)}`;
}

/** `get kernel 6.1.0-51`, or `be rebooted` if no new version is known. */
export function describeGain(need: RebootNeed | undefined): string {
  if (need?.need !== 'yes') return 'be rebooted';
  const system = findNewSystem(need);
  if (system !== undefined) return `be ${formatDoneWith(system)}`;
  const update = updateOf(need);
  const isNew = update.kernel !== need.running || (update.brings?.added.length ?? 0) > 0;
  const gain = isNew ? describeGainOf(update) : undefined;
  return gain === undefined ? 'be rebooted' : `get ${gain}`;
}
