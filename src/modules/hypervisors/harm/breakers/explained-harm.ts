/** Whoever rejects a kernel has named the cause of the harm on it. That harm then stops nothing but this kernel. */

import { HOUR_MS } from '../../../../common/time/duration.ts';
import type { EpochMs } from '../../../../common/time/instant.ts';
import type { Breaker } from '../../../../core/breakers/breakers.ts';
import { isRejected, listRejectedKernels } from '../../tables/bad-kernels.ts';
import type { RebootRecord } from '../../tables/reboots.ts';
import type { WatchedMachines } from '../../tables/watched-machines.ts';
import { isHostFailure, type LostServer, type WatchedServer } from '../../tables/watched-servers.ts';
import { missingSignsCause } from '../signs/suspects.ts';
import { errorCause, failureCause, withoutCause } from './causes.ts';

interface RecordedHarm {
  readonly reboots: ReadonlyMap<string, Pick<RebootRecord, 'kernel' | 'requestedAt'>>;
  readonly watched: readonly WatchedServer[];
  readonly lost: readonly LostServer[];
  readonly now: EpochMs;
  readonly by: string;
}

/** The stop of all reboots, without what has happened on this kernel. */
export function withoutHarmOf(
  kernel: string,
  stop: Breaker,
  { reboots, watched, lost, now, by }: RecordedHarm,
): Breaker {
  if (stop.state !== 'open') return stop;
  if (stop.causes === undefined) {
    // Only lost servers open it without causes, in the step that notices them.
    const losses = lost.filter(
      (loss) =>
        loss.isBlamed &&
        !isHostFailure(loss) &&
        !loss.stopsOnlyUpdate &&
        loss.noticedAt > stop.since - HOUR_MS,
    );
    const isExplained = losses.length > 0 && losses.every((loss) => loss.kernel === kernel);
    return isExplained ? { state: 'closed', since: now, why: `its cause was kernel ${kernel}`, by } : stop;
  }
  const hosts = [...reboots].flatMap(([name, reboot]) =>
    reboot.kernel === kernel && reboot.requestedAt !== undefined ? name : [],
  );
  const causes = [
    ...hosts.map(failureCause),
    ...watched.filter(({ hypervisor }) => hosts.includes(hypervisor)).map(missingSignsCause),
    ...lost
      .filter(({ stillRuns }) => hosts.includes(stillRuns?.target ?? ''))
      .map(({ id }) => errorCause(id)),
  ];
  return causes.reduce((rest, cause) => withoutCause(rest, cause, now), stop);
}

/** The machines that Nightshift has rebooted into a rejected kernel, and that have not left it since. */
export function listOnRejectedKernels(
  machines: WatchedMachines,
  breakers: ReadonlyMap<string, Breaker>,
): string[] {
  const rejected = listRejectedKernels(breakers);
  return Object.entries(machines).flatMap(([name, { boot }]) =>
    boot && boot.endedAt === undefined && rejected.includes(boot.kernel) ? name : [],
  );
}

/** A loss on a rejected kernel is reported as any other, but must not keep the other guests on that kernel. */
export function withExplanation(loss: LostServer, breakers: ReadonlyMap<string, Breaker>): LostServer {
  return isRejected(breakers, loss.kernel) && !isHostFailure(loss)
    ? { ...loss, isBlamed: true, stopsOnlyUpdate: true }
    : loss;
}
