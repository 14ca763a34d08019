/** Plays a story in a process of its own. */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { COMPILE_CACHE_FOLDER } from '../../support/compile-cache-folder.js';
import type { Mutant } from '../mutations/mutant.ts';
import type { Outcome } from './play.ts';
import type { Story } from './story.ts';

export interface Order {
  readonly story: Story;
  /** See `PlayOptions`. */
  readonly untilBroken?: number;
  readonly untilTime?: number;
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
    env: { ...process.env, NODE_COMPILE_CACHE: COMPILE_CACHE_FOLDER, ...environmentFor(order.mutant) },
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

function environmentFor(mutant: Order['mutant']): NodeJS.ProcessEnv | undefined {
  const loader = new URL('load-mutant.ts', import.meta.url);
  return mutant && { NODE_OPTIONS: `--import ${loader.href}`, PROMISE_MUTANT: JSON.stringify(mutant) };
}
