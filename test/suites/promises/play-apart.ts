/** Plays stories in other processes, one at a time in each. */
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
/** Fewer collections of short-lived objects. */
const V8_FLAGS = ['--min-semi-space-size=32', '--max-semi-space-size=64'];

type Player = ReturnType<typeof startPlayer>;

/** A process is used again, because loading and compiling the product costs more than a short story. */
const idlePlayers: Player[] = [];

/** Rejects if the story could not be played to its end. Call `endPlayers` after the last one. */
export async function playApart(order: Order): Promise<Outcome> {
  const { mutant } = order;
  const player = mutant ? startPlayer(mutant) : (idlePlayers.pop() ?? startPlayer());
  const outcome = await player.play(order);
  if (mutant) await player.end();
  else idlePlayers.push(player);
  return outcome;
}

export async function endPlayers(): Promise<void> {
  await Promise.all(idlePlayers.splice(0).map((player) => player.end()));
}

function startPlayer(mutant?: Order['mutant']) {
  const child = fork(join(import.meta.dirname, 'play-process.ts'), {
    execArgv: ['--disable-warning=ExperimentalWarning', ...V8_FLAGS],
    env: { ...process.env, NODE_COMPILE_CACHE: COMPILE_CACHE_FOLDER, ...environmentFor(mutant) },
    stdio: ['ignore', 'inherit', 'pipe', 'ipc'],
  });
  let errors = '';
  child.stderr!.on('data', (text: Buffer) => (errors += text.toString()));
  const closed = once(child, 'close');

  return {
    async play(order: Order): Promise<Outcome> {
      const timer = setTimeout(() => child.kill('SIGKILL'), TIME_LIMIT_MS);
      const failure = closed.then(([code, signal]) => {
        throw new Error(`The story ended with ${signal ?? `exit code ${code}`}.\n${errors}`);
      });
      child.send(order);
      const [outcome] = await Promise.race([once(child, 'message'), failure]).finally(() =>
        clearTimeout(timer),
      );
      return outcome as Outcome;
    },
    async end(): Promise<void> {
      child.kill();
      await closed;
    },
  };
}

function environmentFor(mutant: Order['mutant']): NodeJS.ProcessEnv | undefined {
  const loader = new URL('load-mutant.ts', import.meta.url);
  return mutant && { NODE_OPTIONS: `--import ${loader.href}`, PROMISE_MUTANT: JSON.stringify(mutant) };
}
