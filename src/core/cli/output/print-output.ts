/** `log --output`: prints what the commands of a run have printed, unchanged, so that it can be piped. */
import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import { OutputReader, type OutputSelection } from '../../actions/run-output.ts';
import type { RedisContext } from '../command-context.ts';
import { codeOfState, EXIT } from '../exit-codes.ts';
import { interruptSignal } from '../exit-handling.ts';
import { isSettled } from '../follow.ts';

const POLL_MS = 500;

export async function printOutput(
  { engine, terminal, common }: RedisContext,
  id: string,
  { follow, ...selection }: OutputSelection & { readonly follow?: true | undefined },
): Promise<number> {
  if (common.json === true) {
    terminal.warn('--output prints text, so it cannot be combined with --json. Leave out one of them.');
    return EXIT.badInput;
  }
  const reader = new OutputReader(engine, id, selection);
  const signal = follow && interruptSignal();
  let [isEmpty, mayGrow] = [true, false];
  for (;;) {
    // The state is read before the log, so that the last lines are not missed.
    const run = await engine.runs.get(id);
    if (run === undefined) throw new Error(`run ${id} no longer exists`);
    const isLast = signal === undefined || signal.aborted || isSettled(run);
    mayGrow ||= !isLast;
    for await (const text of reader.read({ mayGrow })) {
      isEmpty = false;
      if (!process.stdout.write(text)) await once(process.stdout, 'drain');
    }
    if (isLast) {
      const isFiltered = (selection.host ?? selection.step) !== undefined;
      if (isEmpty)
        terminal.warn(`The log of ${id} has no output${isFiltered ? ' for that host or step' : ''}.`);
      return follow ? codeOfState(run.state) : EXIT.done;
    }
    await sleep(POLL_MS, undefined, { signal }).catch(() => {});
  }
}
