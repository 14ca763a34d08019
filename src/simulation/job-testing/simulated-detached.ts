/** The host's side of detached commands, in memory. A contract test holds its replies equal to those of a real shell. */

import type { CommandResult } from '../../core/hosts/host.ts';
import { ENDED, HELLO } from '../../core/steps/detached-script.ts';

/** A simulated command, whose result is known from its start. */
export interface RunningCommand {
  readonly result: CommandResult;
  /** Simulated time, in ms. */
  readonly endsAt: number;
}

/** What a real host keeps in the command's folder. */
interface Folder {
  /** The try that started it: its number, when the step first began, and when the try did. */
  readonly begun: string;
  readonly streamsApart: boolean;
  readonly command: Promise<RunningCommand>;
  /** A program of a simulated machine knows its result only at its end. */
  isUnderWay: boolean;
  readonly stop: AbortController;
}

export class SimulatedDetached {
  readonly #folders = new Map<string, Folder>();
  readonly #clock: { readonly now: number };

  constructor(clock: { readonly now: number }) {
    this.#clock = clock;
  }

  /** Takes the words of a request. */
  async call(
    host: string,
    [action, name, begun = '', apart, once, , ...argv]: readonly string[],
    start: (argv: readonly string[], stopped: AbortSignal) => Promise<RunningCommand>,
  ): Promise<RunningCommand> {
    const path = `${host}/${name}`;
    if (action === 'begin' && (await this.#mayStart(this.#folders.get(path), begun, once !== ''))) {
      const stop = new AbortController();
      const command = start(argv, stop.signal);
      const started = { begun, streamsApart: apart !== '', command, isUnderWay: true, stop };
      this.#folders.set(path, started);
      // A host that cannot be reached keeps nothing.
      command.then(
        () => (started.isUnderWay = false),
        () => stop.signal.aborted || this.#folders.delete(path),
      );
    }
    if (action === 'stop' && begun !== '' && (await this.#forestall(path, begun))) return reply('none');
    const folder = this.#folders.get(path);
    if (folder === undefined) return reply('none');
    const runs = await this.#runs(folder);
    if (action === 'look') return reply(`${runs ? 'runs' : 'ended'} ${folder.begun}`);
    if (action !== 'stop') return follow(folder);
    if (runs) folder.stop.abort();
    return reply('ended');
  }

  /** Records a try that has not arrived as stopped. Resolves with whether it is the first try of its step. */
  async #forestall(path: string, begun: string): Promise<boolean> {
    const folder = this.#folders.get(path);
    if (!(await this.#mayStart(folder, begun, false))) return false;
    const command = Promise.resolve(reply('none'));
    const stop = new AbortController();
    stop.abort();
    this.#folders.set(path, { begun, streamsApart: false, command, isUnderWay: false, stop });
    return folder?.begun.split(' ')[1] !== begun.split(' ')[1];
  }

  async #mayStart(folder: Folder | undefined, begun: string, onlyOnce: boolean): Promise<boolean> {
    if (folder === undefined) return true;
    if (await this.#runs(folder)) return false;
    const [earlierTry, earlierSince] = folder.begun.split(' ');
    const [thisTry, since] = begun.split(' ');
    return since !== earlierSince || (thisTry !== earlierTry && !onlyOnce);
  }

  async #runs({ command, isUnderWay, stop }: Folder): Promise<boolean> {
    return !stop.signal.aborted && (isUnderWay || (await command).endsAt > this.#clock.now);
  }
}

function reply(state: string, { stdout = '', stderr = '', endsAt = 0 } = {}): RunningCommand {
  return { result: { exit: 0, stdout: `${HELLO}${state}\n${stdout}`, stderr }, endsAt };
}

async function follow({ begun, streamsApart, command, stop }: Folder): Promise<RunningCommand> {
  if (stop.signal.aborted) return reply(`follows ${begun}`, { stderr: `\n${ENDED}stopped\n` });
  const { result, endsAt } = await command;
  return reply(`follows ${begun}`, {
    stdout: streamsApart ? result.stdout : result.stdout + result.stderr,
    stderr: `${streamsApart ? result.stderr : ''}\n${ENDED}${result.exit}\n`,
    endsAt,
  });
}
