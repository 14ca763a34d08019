/** Asks machines over SSH for their boot, and tells a dead machine from one that only Nightshift cannot reach. */

import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { CallError } from '../../../../../common/errors.ts';
import type { Clients } from '../../../../../core/context.ts';
import { parseBootTime } from '../../../machine/probes/host-boot.ts';
import { readBoot } from '../../../machine/probes/steps/ask-host.ts';
import type { BootAnswer } from '../judge-machines.ts';

export interface MachineAskOptions {
  readonly signal: AbortSignal;
  /** Waits before a silent controller is asked again. */
  readonly pause: (ms: number) => Promise<void>;
}

const AT_ONCE = 32;
const SECOND_TRY_MS = 30_000;
const MOST_WITNESSES = 5;

export async function askMachines(
  clients: Clients,
  names: readonly string[],
  signal: AbortSignal,
): Promise<Map<string, BootAnswer>> {
  const ask = async (name: string): Promise<BootAnswer> => {
    try {
      const boot = await readBoot(clients, name, signal);
      if (boot === undefined) return { kind: 'unknown' };
      return { kind: 'answered', boot, bootedAt: parseBootTime(boot) };
    } catch (error) {
      signal.throwIfAborted();
      // A refused login or a wrong host key is not retryable.
      return { kind: error instanceof CallError && error.retryable ? 'silent' : 'unknown' };
    }
  };
  return new Map(await mapWithLimit(names, AT_ONCE, async (name) => [name, await ask(name)] as const));
}

/**
 * Nova does not report on controllers. One counts as silent only if it misses a second try while one of `others` answers,
 * because otherwise the network or the jump host may have failed.
 */
export async function askControllers(
  clients: Clients,
  { names, others }: { readonly names: readonly string[]; readonly others: readonly string[] },
  { signal, pause }: MachineAskOptions,
): Promise<Map<string, BootAnswer>> {
  const answers = await askMachines(clients, names, signal);
  const silent = names.filter((name) => answers.get(name)?.kind === 'silent');
  if (silent.length === 0) return answers;
  await pause(SECOND_TRY_MS);
  const witnesses = others.filter((name) => !silent.includes(name)).slice(0, MOST_WITNESSES);
  const again = await askMachines(clients, [...silent, ...witnesses], signal);
  const isCutOff = again.size > 1 && !again.values().some(({ kind }) => kind === 'answered');
  for (const name of silent) answers.set(name, isCutOff ? { kind: 'unknown' } : again.get(name)!);
  return answers;
}
