/** Asks a machine that has booted whether somebody had shut it down. It changes nothing. */

import type { EpochMs } from '../../../../../common/time/instant.ts';
import type { Clients } from '../../../../../core/context.ts';
import { bootEndProbe, parseShutdown } from '../../../machine/probes/boot-end.ts';
import { PROBE_MS } from '../../../machine/probes/steps/ask-host.ts';

interface EndedBoot {
  readonly name: string;
  /** Absent if Nightshift has not rebooted the machine. */
  readonly bootId: string | undefined;
  /** Any time at which the machine was running in that boot. */
  readonly runningAt: EpochMs;
}

/** Returns the time of the shutdown. Undefined if there was none, or if the machine does not tell. */
export async function askShutdown(
  clients: Clients,
  { name, bootId, runningAt }: EndedBoot,
  signal: AbortSignal,
): Promise<EpochMs | undefined> {
  try {
    const answer = await clients.host(name).run(bootEndProbe(bootId), { timeoutMs: PROBE_MS, signal });
    return parseShutdown(answer, runningAt);
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}
