/** Asks a host for the services on it that other hosts may depend on. */
import type { Clients } from '../../../../../core/context.ts';
import { SERVICE_PROBE } from '../../probes/service-probe.ts';
import { extractError } from '../ceph-state.ts';

const PROBE_MS = 30_000;

/** The output of `SERVICE_PROBE`. Throws if the probe fails. */
export async function askServices(ctx: Clients, name: string, signal: AbortSignal): Promise<string> {
  const answer = await ctx.host(name).run(['sh', '-c', SERVICE_PROBE], { timeoutMs: PROBE_MS, signal });
  if (answer.exit !== 0)
    throw new Error(`the processes on ${name} cannot be listed: ${extractError(answer)}`);
  return answer.stdout;
}
