/** What the stored breakers say about kernels. */

import { byName } from '../../../../common/names.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker, Breakers } from '../../../../core/breakers/breakers.ts';
import { kernelToBoot, type RebootNeed } from '../../tables/reboot-need.ts';
import type { RebootRecord } from '../../tables/reboots.ts';
import { failureCause, kernelFailureCause, withoutCause } from './causes.ts';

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
