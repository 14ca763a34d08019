/** Tells a dead controller from one that only Nightshift cannot reach. */

import type { Clients } from '../../../../../core/context.ts';
import type { MachineReading } from '../../../machine/probes/reach.ts';
import { probeMachines } from '../../../machine/probes/steps/probe-machines.ts';

export interface MachineAskOptions {
  readonly signal: AbortSignal;
  /** Waits before a silent controller is asked again. */
  readonly pause: (ms: number) => Promise<void>;
}

const SECOND_TRY_MS = 30_000;
const MOST_WITNESSES = 5;

/**
 * Nova does not report on controllers. One counts as silent only if it misses a second try while one of `others` answers,
 * because otherwise the network or the jump host may have failed.
 */
export async function askControllers(
  clients: Clients,
  { names, others }: { readonly names: readonly string[]; readonly others: readonly string[] },
  { signal, pause }: MachineAskOptions,
): Promise<Map<string, MachineReading>> {
  const answers = await probeMachines(clients, names, { signal });
  const silent = names.filter((name) => answers.get(name)?.answer.kind === 'silent');
  if (silent.length === 0) return answers;
  await pause(SECOND_TRY_MS);
  const witnesses = others.filter((name) => !silent.includes(name)).slice(0, MOST_WITNESSES);
  const again = await probeMachines(clients, [...silent, ...witnesses], { signal });
  const isCutOff = again.size > 1 && !again.values().some(({ answer }) => answer.kind === 'answered');
  for (const name of silent) answers.set(name, isCutOff ? { answer: { kind: 'unknown' } } : again.get(name)!);
  return answers;
}
