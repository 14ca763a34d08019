/** Asks a machine that has booted whether somebody had shut it down. It changes nothing. */

import type { Clients } from '../../../../../core/context.ts';
import {
  type BootEnd,
  bootEndProbe,
  type EndedBoot,
  parseBootEnd,
} from '../../../machine/probes/boot-end.ts';
import { PROBE_MS } from '../../../machine/probes/steps/ask-host.ts';

export async function askShutdown(
  clients: Clients,
  { name, ...boot }: EndedBoot & { readonly name: string },
  signal: AbortSignal,
): Promise<BootEnd> {
  try {
    const answer = await clients.host(name).run(bootEndProbe(boot.bootId), { timeoutMs: PROBE_MS, signal });
    return parseBootEnd(answer, boot);
  } catch {
    signal.throwIfAborted();
    return { kind: 'unknown' };
  }
}
