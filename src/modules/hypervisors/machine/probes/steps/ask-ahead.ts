/** Saves commands in a check of the fleet, by sending the probes that are still to come together. */
import type { Clients } from '../../../../../core/context.ts';
import type { CommandResult, Host } from '../../../../../core/hosts/host.ts';
import { type Probe, parseSeveral, severalProbes } from '../several-probes.ts';
import { PROBE_MS } from './ask-host.ts';

interface AskingAhead {
  readonly clients: Clients;
  /** These probes go with the next command to the host. Each answer is handed out once, when its probe is run. */
  readonly askAhead: (probes: readonly Probe[]) => void;
}

/**
 * Only for one short check of the host `name`, all of whose commands are probes. No answer outlives that check, so the
 * checks just before a reboot ask the host themselves.
 */
export function askingAhead(ctx: Clients, name: string): AskingAhead {
  let answers = new Map<string, CommandResult>();
  let waiting: readonly Probe[] = [];

  const wrap = (host: Host): Host => ({
    async run(argv, options) {
      if (waiting.length > 0) answers = await askTogether(host, [argv, ...waiting], options.signal);
      waiting = [];
      const answer = answers.get(keyOf(argv));
      answers.delete(keyOf(argv));
      return answer ?? host.run(argv, options);
    },
  });
  return {
    clients: {
      ...ctx,
      host: (other, ...rest) => (other === name ? wrap(ctx.host(other, ...rest)) : ctx.host(other, ...rest)),
    },
    askAhead(probes) {
      waiting = probes;
    },
  };
}

/**
 * Returns no answers if that fails or is slow, as it is if libvirt hangs. The probes then run one by one, each with its
 * own time limit, and that shows the cause.
 */
async function askTogether(
  host: Host,
  probes: readonly Probe[],
  signal: AbortSignal | undefined,
): Promise<Map<string, CommandResult>> {
  const distinct = [...new Map(probes.map((probe) => [keyOf(probe), probe])).values()];
  const result = await host
    .run(severalProbes(distinct), { signal, timeoutMs: PROBE_MS })
    .catch(() => signal?.throwIfAborted());
  const answers = result ? parseSeveral(result, distinct.length) : undefined;
  return new Map(answers?.map((answer, i) => [keyOf(distinct[i]!), answer]));
}

function keyOf(probe: Probe): string {
  return probe.join('\0');
}
