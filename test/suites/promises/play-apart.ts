/** Plays a story in a process of its own. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import type { Mutant } from '../mutations/mutant.ts';
import type { Outcome } from './play.ts';
import type { Story } from './story.ts';

export interface Order {
  readonly story: Story;
  /** See `PlayOptions`. */
  readonly untilBroken?: number;
  /** The file that gets every event, mail and command. */
  readonly traceTo?: string;
  /** A bug to put into the product as it is loaded. */
  readonly mutant?: Pick<Mutant, 'file' | 'from' | 'to'>;
}

/** Ends a story that hangs. The longest take two minutes on a busy machine. */
const TIME_LIMIT_MS = 15 * 60_000;

/** Rejects if the story could not be played to its end. */
export async function playApart(order: Order): Promise<Outcome> {
  const child = fork(join(import.meta.dirname, 'play-process.ts'), {
    execArgv: ['--disable-warning=ExperimentalWarning'],
    stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
    timeout: TIME_LIMIT_MS,
    killSignal: 'SIGKILL',
  });
  let outcome: Outcome | undefined;
  let errors = '';
  child.on('message', (message: Outcome) => (outcome = message));
  child.stderr!.on('data', (text: Buffer) => (errors += text.toString()));
  child.send(order);
  const [code, signal] = await once(child, 'close');
  if (outcome === undefined)
    throw new Error(`The story ended with ${signal ?? `exit code ${code}`}.\n${errors}`);
  return outcome;
}
