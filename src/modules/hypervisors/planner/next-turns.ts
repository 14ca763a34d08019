/** Which hypervisor of a night's queue goes next. Real and projected nights both ask this rule. */

import type { PlannedReboot } from './reboot-plan.ts';

type Turn = Pick<
  PlannedReboot,
  'name' | 'after' | 'awaitsBootOf' | 'couldLoseRoom' | 'cpuFeatures' | 'ramMb' | 'keepsDate'
>;

/**
 * Yields the hypervisors that may start now, in the order of the queue. One that does not fit into the window is passed
 * over. It holds back only those that need its reboot, and older CPUs that could fill its short pool, unless owners have
 * a date for them. `passedOverBefore` are those that earlier queues of the night have left.
 */
export function* findStartable<Host extends Turn>(
  queue: Iterable<Host>,
  fitsWindow: (host: Host) => boolean,
  passedOverBefore: readonly Turn[] = [],
): Generator<Host> {
  const passedOver = new Set<string | undefined>();
  let featuresOfShortPool = 0;
  const passOver = ({ name, couldLoseRoom, cpuFeatures = 0 }: Turn): void => {
    passedOver.add(name);
    if (couldLoseRoom) featuresOfShortPool = Math.max(featuresOfShortPool, cpuFeatures);
  };
  passedOverBefore.forEach(passOver);

  for (const host of queue) {
    const { after, awaitsBootOf, cpuFeatures = 0, ramMb, keepsDate } = host;
    const needsPassedOver = passedOver.has(after) || passedOver.has(awaitsBootOf);
    const couldFillShortPool = ramMb > 0 && cpuFeatures < featuresOfShortPool && !keepsDate;
    if (!needsPassedOver && !couldFillShortPool && fitsWindow(host)) yield host;
    else passOver(host);
  }
}

/** The first batch that has any of the next turns, without its other members. Empty if there is no such batch. */
export function findNextBatch<Host extends Turn>(
  batches: readonly (readonly Host[])[],
  turns: Iterable<Host>,
): Host[] {
  const next: Host[] = [];
  let batch: readonly Host[] | undefined;
  for (const host of turns) {
    batch ??= batches.find((members) => members.includes(host))!;
    if (batch.includes(host)) next.push(host);
    if (!batch.includes(host) || host === batch.at(-1)) break;
  }
  return next;
}
