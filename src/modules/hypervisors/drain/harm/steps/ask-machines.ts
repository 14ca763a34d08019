/** Asks machines over SSH for their boot, and tells a dead machine from one that only Nightshift cannot reach. */
import { mapWithLimit } from '../../../../../common/concurrency-limit.ts';
import { CallError } from '../../../../../common/errors.ts';
import type { Clients } from '../../../../../core/context.ts';
import { readBoot } from '../../../probe/steps/ask-host.ts';
import { type BootAnswer, hasAnswered } from '../judge-machines.ts';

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
      return (await readBoot(clients, name, signal)) ?? 'unknown';
    } catch (error) {
      signal.throwIfAborted();
      // A refused login or a wrong host key is not retryable.
      return error instanceof CallError && error.retryable ? 'silent' : 'unknown';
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
  const silent = names.filter((name) => answers.get(name) === 'silent');
  if (silent.length === 0) return answers;
  await pause(SECOND_TRY_MS);
  const witnesses = others.filter((name) => !silent.includes(name)).slice(0, MOST_WITNESSES);
  const again = await askMachines(clients, [...silent, ...witnesses], signal);
  const isCutOff = again.size > 1 && !again.values().some(hasAnswered);
  for (const name of silent) answers.set(name, isCutOff ? 'unknown' : again.get(name)!);
  return answers;
}
