/** What both SSH transports do for a command: limit its time, collect its output, and say what became of it. */
import { randomBytes } from 'node:crypto';
import { joinClauses } from '../../../common/text/sentence.ts';
import { timeoutSignal } from '../../engine/timer.ts';
import type { CommandOptions, CommandResult } from '../host.ts';
import { type LoginCheck, loginCommand } from './login-command.ts';
import { MarkedOutput } from './marked-output.ts';
import { type SshEndpoint, SshError } from './ssh-connection.ts';

/** One try to send a command. */
export interface CommandTry {
  /** A random word that makes the markers around the output unique. */
  readonly mark: string;
  /** For the login shell. */
  readonly line: string;
  readonly stdout: MarkedOutput;
  readonly stderr: MarkedOutput;
}

export class SshCommand {
  readonly argv: readonly string[];
  readonly input: string | undefined;
  /** Aborts when the command times out or is no longer wanted. */
  readonly stop: AbortSignal;
  #try!: CommandTry;
  readonly #onLine: CommandOptions['onLine'];
  readonly #to: SshEndpoint;
  readonly #timeoutMs: number;
  readonly #timeout: AbortSignal;

  /** @throws SshError if no shell could run `argv`. */
  constructor(to: SshEndpoint, argv: readonly string[], options: CommandOptions, closing: AbortSignal) {
    if (argv.length === 0 || argv.some((word) => word.includes('\0')))
      throw new SshError(`${to.name}: ${JSON.stringify(argv)} is not a valid command`, { retryable: false });
    const { timeoutMs, signal, onLine, input } = options;
    this.argv = argv;
    this.input = input;
    this.#to = to;
    this.#timeoutMs = timeoutMs;
    this.#timeout = timeoutSignal(timeoutMs);
    this.stop = AbortSignal.any([this.#timeout, closing, ...(signal ? [signal] : [])]);
    this.#onLine = onLine;
  }

  /** Must be called before each session, so that nothing counts which the host has printed in an earlier one. */
  newTry(check?: LoginCheck): CommandTry {
    const mark = randomBytes(8).toString('hex');
    const output = (stream: 'stdout' | 'stderr') =>
      new MarkedOutput(mark, stream, (line) => this.#onLine?.(stream, line));
    const line = loginCommand(this.argv, this.input !== undefined, mark, check);
    this.#try = { mark, line, stdout: output('stdout'), stderr: output('stderr') };
    return this.#try;
  }

  /** See `LoginCheck`. Undefined until the command has ended, and if the host cannot compute it. */
  get loginChecksum(): string | undefined {
    return this.#try.stdout.loginChecksum;
  }

  /** Quotes what the host has printed instead of running the command. */
  get loginAnswer(): string {
    const text = toShortLine([this.#try.stdout.loginText, this.#try.stderr.loginText]).trim();
    return text === '' ? 'The host printed nothing' : `The host printed "${text}"`;
  }

  /**
   * To be called when the session has ended in order. Undefined if no marker has arrived, so that either the login was
   * refused or the output went elsewhere.
   */
  result(): CommandResult | undefined {
    const { stdout, stderr } = this.#try;
    if (stdout.isLoginOutdated) throw this.notSent('the login is out of date', undefined);
    const printed = { stdout: stdout.end(), stderr: stderr.end() };
    if (stdout.exit !== undefined) return { exit: stdout.exit, ...printed };
    if (stdout.hasCommandBegun || stderr.hasCommandBegun)
      throw this.outcomeUnknown('the session ended without the exit code of the command');
    return undefined;
  }

  /** Turns any error into one that says whether the command may have run. */
  explain(error: unknown, { mayBeSent }: { readonly mayBeSent: boolean }): SshError {
    if (error instanceof SshError) return error;
    const cause = this.stop.aborted ? 'the command was aborted' : String(error);
    const why = this.#timeout.aborted ? `timed out after ${this.#timeoutMs / 1000} s` : cause;
    return mayBeSent ? this.outcomeUnknown(why, error) : this.notSent(why, error);
  }

  sessionRefused(): SshError {
    const { name, user } = this.#to;
    return new SshError(
      joinClauses(
        `${name} accepted the login of ${user}, but ended the session before the command`,
        this.loginAnswer,
        'Check the login shell of that user, whether its password has expired, and any forced command',
      ),
      { retryable: false },
    );
  }

  commandRefused(): SshError {
    const { name, user } = this.#to;
    return new SshError(
      joinClauses(
        `${name} accepted the login of ${user}, but refused to run \`${toShortLine(this.argv)}\``,
        'Check that its SSH server allows that user to run commands',
      ),
      { retryable: false },
    );
  }

  notSent(why: string, cause: unknown): SshError {
    return new SshError(joinClauses(`\`${toShortLine(this.argv)}\` was not sent to ${this.#to.name}`, why), {
      retryable: true,
      why,
      cause,
    });
  }

  describeUnexpectedOutput(): SshError {
    return this.outcomeUnknown(joinClauses('the answer was not understood', this.loginAnswer));
  }

  /** The error is retryable, because "not retryable" would mean that nothing happened. */
  outcomeUnknown(why: string, cause?: unknown): SshError {
    return new SshError(
      joinClauses(
        `\`${toShortLine(this.argv)}\` was sent to ${this.#to.name}, but its outcome is unknown`,
        why,
        'The command may still be running.',
      ),
      { retryable: true, sent: true, why, cause },
    );
  }
}

/** Joins the parts into one line for messages, and cuts it if it is long. */
function toShortLine(parts: readonly string[]): string {
  const words = parts.join(' ').replaceAll(/\s+/g, ' ');
  return words.length > 200 ? `${words.slice(0, 200)}…` : words;
}
