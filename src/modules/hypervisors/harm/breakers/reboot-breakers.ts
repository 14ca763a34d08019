/** The rules by which failed reboots open a circuit breaker, for all reboots or for those into one kernel. */

import { formatCount, formatDuration, formatList } from '../../../../common/format.ts';
import { byName } from '../../../../common/names.ts';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker, Breakers } from '../../../../core/breakers/breakers.ts';
import { ALL_REBOOTS } from '../../names/breakers.ts';
import { ONLY_SERVERS } from '../../names/reason.ts';
import { Verdict } from '../../names/verdict.ts';
import type { SiteRules } from '../../options/site-rules.ts';
import { kernelToBoot, type RebootNeed } from '../../tables/reboot-need.ts';
import type { RebootRecord, RebootRecords } from '../../tables/reboots.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';
import { isProven, isSinceLastReset } from '../crashed-machines/crashes.ts';
import { causedBy, failureCause, kernelFailureCause, withoutCause } from './causes.ts';

export interface BreakerRule {
  /** Number of hypervisors left disabled within `days` that opens the breaker for all reboots. */
  readonly failures: number;
  readonly days: number;
  /** Whether a single failure with a kernel opens the breaker for that kernel, until the kernel is proven. */
  readonly perKernel: boolean;
}

const NAMES_SHOWN = 5;
const KERNEL_PREFIX = 'kernel ';

export function kernelBreaker(kernel: string): string {
  return KERNEL_PREFIX + kernel;
}

/** The kernels whose breakers are open. */
export function listStoppedKernels(breakers: ReadonlyMap<string, Breaker>): string[] {
  return [...breakers]
    .filter(([name, { state }]) => state === 'open' && name.startsWith(KERNEL_PREFIX))
    .map(([name]) => name.slice(KERNEL_PREFIX.length));
}

/**
 * Whether no machine is running the kernel, and all of its series would boot a newer one. An older one is not enough,
 * because a machine that is pinned to it would boot this kernel as soon as it is unpinned.
 */
export function isSuperseded(kernel: string, answers: readonly (RebootNeed | undefined)[]): boolean {
  const known = answers.flatMap((answer) =>
    answer === undefined || answer.need === 'unclear' ? [] : [answer],
  );
  if (known.length < answers.length || known.some(({ running }) => running === kernel)) return false;
  const [major, minor] = kernel.split('.');
  const inSeries = known.map(kernelToBoot).filter((next) => next.startsWith(`${major}.${minor}.`));
  return inSeries.length > 0 && inSeries.every((next) => byName(next, kernel) > 0);
}

/** All open breakers: those stored as open, and those that failures since their last reset have opened. */
export function openBreakers(
  stored: Breakers,
  records: RebootRecords,
  {
    rule,
    machines,
    now,
  }: { readonly rule: BreakerRule; readonly machines: WatchedMachines; readonly now: EpochMs },
): Breakers {
  const failed = Object.entries(records).filter(([, { verdict }]) => verdict === Verdict.failed);
  const open = new Map(Object.entries(stored).filter(([, { state }]) => state === 'open'));
  const periodStart = now - rule.days * DAY_MS;
  const recent = failed.filter(([, { at }]) => at > periodStart && isSinceLastReset(stored[ALL_REBOOTS], at));
  if (recent.length >= rule.failures && !open.has(ALL_REBOOTS))
    open.set(ALL_REBOOTS, openForFailures(recent, rule));
  if (!rule.perKernel) return Object.fromEntries(open);
  for (const [name, record] of failed) {
    const breaker = kernelBreaker(record.kernel);
    if (!open.has(breaker) && stopsKernel(record, stored[breaker], machines))
      open.set(breaker, openForKernel(name, record));
  }
  return Object.fromEntries(open);
}

/** The breakers that would still be open if these failed hypervisors were back in service. */
export function withoutPassingFailures(
  breakers: Breakers,
  failures: ReadonlyMap<string, RebootRecord>,
  now: EpochMs,
): Breakers {
  const causes = [...failures].flatMap(([name, { kernel }]) => [
    failureCause(name),
    kernelFailureCause(name, kernel),
  ]);
  const staysOpen = (breaker: Breaker) =>
    causes.reduce((rest, cause) => withoutCause(rest, cause, now), breaker).state === 'open';
  return Object.fromEntries(Object.entries(breakers).filter(([, breaker]) => staysOpen(breaker)));
}

function stopsKernel(
  { kernel, at, reason, isKernelUntried }: RebootRecord,
  breaker: Breaker | undefined,
  machines: WatchedMachines,
): boolean {
  if (isKernelUntried || reason?.code === 'cloud-unavailable' || reason?.code === ONLY_SERVERS) return false;
  return isSinceLastReset(breaker, at) && !isProven(kernel, machines, at);
}

/** How the hypervisor has failed is told once, in its own item. */
function openForKernel(hypervisor: string, { at, kernel }: RebootRecord): Breaker {
  return {
    state: 'open',
    since: at,
    why: `${hypervisor} failed during its update to this kernel`,
    causes: causedBy([kernelFailureCause(hypervisor, kernel)]),
  };
}

function openForFailures(
  failed: readonly (readonly [string, RebootRecord])[],
  { failures, days }: BreakerRule,
): Breaker {
  const names = failed.map(([name]) => name).toSorted(byName);
  const since = Math.max(...failed.map(([, { at }]) => at));
  const summary = `${formatCount(names.length, 'hypervisor')} left disabled within ${formatDuration(days * DAY_MS)}`;
  return {
    state: 'open',
    since,
    why: `${summary}: ${formatList(names, NAMES_SHOWN)}`,
    causes: causedBy(names.map(failureCause), failures - 1),
  };
}

export function breakerRule({ breaker, rings }: SiteRules): BreakerRule {
  return { ...breaker, perKernel: rings.length > 0 };
}
