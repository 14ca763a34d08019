/**
 * A command that runs on a host independently of the connection that started it, and of this process.
 *
 * It is never started while it is still running there. The owner of the run follows it to its end, reads both
 * of its streams as they are written, and can end it together with its children.
 *
 * Each request to the host runs the shell program of detached-script.ts, which keeps a *record* of the command in a
 * folder there. The first line that the script prints is its answer, such as `nightshift runs 1 SINCE STARTED`.
 */

import { CallError, isRetryable, messageOf, PermanentError } from '../../common/errors.ts';
import { fingerprint } from '../../common/fingerprint.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { asTyped, shellQuote } from '../../common/text/shell-quote.ts';
import type { Context, StepScope } from '../context.ts';
import type { CommandOptions, CommandResult } from '../hosts/host.ts';
import { ENDED, formatRequest, HELLO, RUN_REQUEST } from './detached-script.ts';
import { FollowedOutput, type OutputReceiver } from './followed-output.ts';
import { DEFAULT_OUTPUT_BYTES } from './output-log.ts';
import { poll } from './pause.ts';
import { takeSettledRecords } from './settled-records.ts';

export interface DetachedCommand {
  readonly host: string;
  readonly argv: readonly string[];
  /** Shown to people instead of `argv`, if part of that only serves to start the command. */
  readonly called?: string;
  /** Distinguishes the command from those of other installations whose runs have the same names. */
  readonly tag?: string;
  /** Whether stdout and stderr are kept apart; otherwise they form one stream, in order. */
  readonly streamsApart: boolean;
  /** A shell program for its standard input, which is never written to disk. Implies `streamsApart`. */
  readonly input?: string | undefined;
  /** The user that `argv` becomes with sudo, and as whom it has to be stopped. */
  readonly sudoUser?: string;
  /** The command is never started a second time, whatever its outcome, unless a person had the step repeated. */
  readonly onlyOnce?: boolean;
  /** Pause before an unresponsive host is tried again. */
  readonly pollMs: number;
}

export type CommandEnd =
  | ({ readonly state: 'ended'; readonly since?: number } & CommandResult)
  /**
   * `stopped`: it was ended from outside; `lost`: it disappeared without an exit code. `since` is that of
   * `CommandState`.
   */
  | { readonly state: 'stopped' | 'lost'; readonly since?: number }
  /** The host has no record of the command. */
  | { readonly state: 'none' }
  /** The command has timed out, and its outcome is unknown. */
  | { readonly state: 'late' }
  /** The command may have been started, but the host has no means to tell. */
  | { readonly state: 'plain' }
  /** The host has said that it cannot keep a record and has started nothing. Only this allows a direct run. */
  | { readonly state: 'unable'; readonly why: string };

export interface CommandState {
  readonly state: 'none' | 'runs' | 'ended' | 'unable';
  /**
   * When the step first began, in ms. Distinguishes the tries of this step from those before a person had it
   * repeated.
   */
  readonly since?: number;
  /** When this try started, in ms. */
  readonly startedMs?: number;
}

export interface FollowOptions extends OutputReceiver {
  /** In ms since the epoch, on the run's clock. */
  readonly untilMs: number;
  readonly signal: AbortSignal;
}

type ScriptRequest = 'look' | 'begin' | 'follow' | 'stop';

/** The answers that the script has to each request. */
const ANSWERS: Readonly<Record<ScriptRequest, readonly string[]>> = {
  look: ['unable', 'none', 'runs', 'ended'],
  begin: ['unable', 'none', 'follows', 'overtaken'],
  follow: ['unable', 'none', 'follows'],
  stop: ['unable', 'none', 'runs', 'ended'],
};

const NO_ARGUMENTS = ['', '', '', ''];
const FOLLOWS = `${HELLO}follows `;
const REQUEST_TIMEOUT_MS = 60_000;
const READ_TIMEOUT_MS = 30_000;
const STOP_WITHIN_MS = 2 * 60_000;
/** File systems allow no longer name. */
const MAX_FILE_NAME_LENGTH = 255;
const MAX_SHOWN_LENGTH = 200;
/** Number of characters by which a command is found among others. */
const SEARCH_LENGTH = 60;

/** The host could not be reached, so nothing was started. */
export class NotStarted extends Error {
  override readonly name = 'NotBegun';
  readonly retryable: boolean;
  constructor(cause: ConnectionError) {
    super(joinClauses('the command was not started', describeError(cause)), { cause });
    this.retryable = cause.retryable;
  }
}

export class Detached {
  readonly #ctx: Context<unknown>;
  readonly #command: DetachedCommand;
  readonly #scope: StepScope;
  /** Identifies this try, so that a repeated request starts it only once. */
  readonly #tryId: string;
  readonly #output = new FollowedOutput();

  constructor(ctx: Context<unknown>, command: DetachedCommand, scope: StepScope) {
    this.#ctx = ctx;
    this.#command = command;
    this.#scope = scope;
    this.#tryId = `${scope.attempt} ${scope.since.getTime()} ${scope.now().getTime()}`;
  }

  /** The current state. Throws if the host does not respond. */
  async look(): Promise<CommandState> {
    const { state, words } = await this.#call('look', {
      timeoutMs: REQUEST_TIMEOUT_MS,
      signal: this.#scope.signal,
    });
    // The words identify the try, in the format of `#tryId`.
    const [, since, startedMs] = words;
    if (state !== 'runs' && state !== 'ended') return { state: state === 'none' ? 'none' : 'unable' };
    return {
      state,
      since: parseTime(since),
      startedMs: parseTime(startedMs),
    };
  }

  /**
   * Starts the command, unless it is running, and follows it. Keeps trying an unreachable host for `reachMs`. After a broken
   * connection it looks first. If the request has not arrived, `askAgain` is called before it is sent again, and may throw.
   *
   * @throws NotStarted if it was certainly not started.
   */
  begin(followOptions: FollowOptions, reachMs: number, askAgain?: () => Promise<void>): Promise<CommandEnd> {
    return this.#run('begin', followOptions, reachMs, askAgain);
  }

  /**
   * To be called before the command is run over the connection instead. The host's answer may change, for
   * example when its disk has room again, so the journal has to remember that the host has no record.
   */
  async giveUpRecord(why: string): Promise<void> {
    const { log, markUntraced } = this.#scope;
    await markUntraced();
    log.warn(
      'running the command directly over the connection; if this daemon dies, the outcome will be unknown',
      { why },
    );
  }

  follow(followOptions: FollowOptions): Promise<CommandEnd> {
    return this.#run('follow', followOptions, Infinity);
  }

  /**
   * Stops the command and its child processes. The results other than `ended` mean:
   * - `none`: The command was never started.
   * - `runs`: The command could not be stopped.
   * - `unseen`: The host is not responding.
   * - `plain`: The host keeps no record of the command.
   */
  async stop(): Promise<'ended' | 'none' | 'runs' | 'unseen' | 'plain'> {
    const { signal, timers, log } = this.#scope;
    const { host, pollMs: everyMs } = this.#command;
    const stopped = await poll(
      async () => {
        try {
          const { state } = await this.#call('stop', { timeoutMs: REQUEST_TIMEOUT_MS, signal });
          if (state === 'unable') return 'plain';
          return state === 'runs' || state === 'none' ? state : 'ended';
        } catch (error) {
          signal.throwIfAborted();
          if (!isConnectionError(error)) throw error;
          log.warn('could not stop the command yet', { host, why: describeError(error) });
          return undefined;
        }
      },
      { everyMs, withinMs: STOP_WITHIN_MS, signal, timers },
    );
    return stopped ?? 'unseen';
  }

  async #run(
    act: 'begin' | 'follow',
    followOptions: FollowOptions,
    reachMs: number,
    askAgain?: () => Promise<void>,
  ): Promise<CommandEnd> {
    const { timers, now, log } = this.#scope;
    const { host, pollMs } = this.#command;
    const { untilMs, signal } = followOptions;
    const reachUntilMs = Math.min(untilMs, now().getTime() + reachMs);
    let mayHaveBegun = act === 'follow';
    let request: 'begin' | 'look' | 'ask' | 'follow' = act;
    for (;;) {
      if (request === 'ask') {
        await askAgain?.();
        request = 'begin';
      }
      const leftMs = untilMs - now().getTime();
      const onLine = withoutMarkers(this.#output.readAgain(followOptions), (answer) => {
        if (!answer.startsWith(FOLLOWS)) return;
        const begun = answer.slice(FOLLOWS.length);
        // A try that joins a running command keeps the time of its start, and replaces the other words.
        const id = fingerprint(
          `${host} ${recordName(this.#command, this.#scope)} ${begun.split(' ').at(-1)}`,
        );
        followOptions.onCommand?.({ id, isNew: act === 'begin' && begun === this.#tryId });
      });
      try {
        if (request === 'look') {
          request = (await this.#hasArrived()) ? 'follow' : 'ask';
          continue;
        }
        if (leftMs <= 0 && request === 'follow' && (await this.look()).state === 'runs')
          return { state: 'late' };
        // The output of a command that has ended is read completely, even if its time is over.
        const timeoutMs = leftMs > 0 ? leftMs : READ_TIMEOUT_MS;
        const end = parseEnd(host, await this.#call(request, { timeoutMs, signal, onLine }));
        // `unable` says only that this request has started nothing. If an earlier request may have started the command,
        // its outcome is unknown.
        return end.state === 'unable' && mayHaveBegun ? { state: 'plain' } : end;
      } catch (error) {
        if (!isConnectionError(error)) throw error;
        mayHaveBegun ||= request !== 'look' && error.sent !== false;
        if (request === 'begin' && askAgain !== undefined) request = 'look';
        if (signal.aborted && !mayHaveBegun) throw new NotStarted(error);
        signal.throwIfAborted();
        const retryUntilMs = mayHaveBegun ? untilMs : reachUntilMs;
        const mustGiveUp = !error.retryable || now().getTime() >= retryUntilMs;
        if (mustGiveUp && mayHaveBegun) return { state: 'late' };
        if (mustGiveUp) throw new NotStarted(error);
        log.warn(
          mayHaveBegun
            ? 'lost contact with the command; retrying'
            : 'could not start the command yet; retrying',
          { host, why: describeError(error) },
        );
        await timers.pause(pollMs, signal).catch((reason: unknown) => {
          throw mayHaveBegun ? reason : new NotStarted(error);
        });
      }
    }
  }

  /** Whether the command is running, or this try of it has ended. */
  async #hasArrived(): Promise<boolean> {
    const { state, words } = await this.#call('look', {
      timeoutMs: REQUEST_TIMEOUT_MS,
      signal: this.#scope.signal,
    });
    // A try that has joined a running command keeps only the time of its start.
    return state === 'runs' || (state === 'ended' && this.#tryId.startsWith(`${words[0]} ${words[1]} `));
  }

  async #call(act: ScriptRequest, options: CommandOptions): Promise<HostReply> {
    if (this.#scope.untraced) return UNRECORDED;
    const { host, input } = this.#command;
    const words = [recordName(this.#command, this.#scope), ...this.#buildArguments(act)];
    return callScript(this.#ctx, { host, act, words, input: act === 'begin' ? input : undefined }, options);
  }

  /** Returns the words of the request that follow the name of the record. */
  #buildArguments(act: ScriptRequest): readonly string[] {
    const { host, argv, input, streamsApart, onlyOnce, sudoUser } = this.#command;
    const { outputBytes = DEFAULT_OUTPUT_BYTES } = this.#ctx;
    if (act === 'look' || act === 'follow') return NO_ARGUMENTS;
    if (act === 'stop') return [this.#tryId, '', '', '', sudoUser ?? ''];
    const streams = streamsApart || input ? 'apart' : '';
    const limitAndSettled = `${outputBytes} ${takeSettledRecords(host)}`;
    return [this.#tryId, streams, onlyOnce ? 'once' : '', limitAndSettled, ...argv];
  }
}

/** The state of the command that a step of any run has started. Throws if the host does not respond. */
export async function lookAtCommand(
  ctx: Pick<Context<unknown>, 'host'>,
  { host, idempotencyKey }: { readonly host: string; readonly idempotencyKey: string },
  signal: AbortSignal,
): Promise<CommandState['state']> {
  const words = [recordName({}, { idempotencyKey }), ...NO_ARGUMENTS];
  const { state } = await callScript(
    ctx,
    { host, act: 'look', words },
    { timeoutMs: REQUEST_TIMEOUT_MS, signal },
  );
  return state as CommandState['state'];
}

interface ScriptCall {
  readonly host: string;
  readonly act: ScriptRequest;
  readonly words: readonly string[];
  readonly input?: string | undefined;
}

/** Calls the script on the host and parses its first line; the rest is output of the command. */
async function callScript(
  ctx: Pick<Context<unknown>, 'host'>,
  { host, act, words: asked, input }: ScriptCall,
  options: CommandOptions,
): Promise<HostReply> {
  const result = await ctx
    .host(host)
    .run(RUN_REQUEST, { ...options, input: formatRequest([act, ...asked], input) });
  const [first = ''] = result.stdout.split('\n', 1);
  const hasEndedBeforeAnswer = first.trim() === HELLO.trim();
  if (hasEndedBeforeAnswer) throw connectionLost(host);
  const [state = '', ...words] = first.slice(HELLO.length).split(' ');
  if (!first.startsWith(HELLO) || !ANSWERS[act].includes(state)) throw describeUnexpectedOutput(host, result);
  return { state, words, result: { ...result, stdout: result.stdout.slice(first.length + 1) } };
}

interface HostReply {
  readonly state: string;
  readonly words: readonly string[];
  readonly result: CommandResult;
}

/** Stands in for the answer about a command that was run over the connection, of which the host knows nothing. */
const UNRECORDED: HostReply = {
  state: 'unable',
  words: ['the command was run without a record'],
  result: { exit: 0, stdout: '', stderr: '' },
};

/** Details in connection errors. */
type ConnectionError = Error & {
  readonly retryable: boolean;
  readonly sent?: boolean;
  readonly why?: string;
};

function isConnectionError(error: unknown): error is ConnectionError {
  return error instanceof Error && (error instanceof CallError || isRetryable(error));
}

function describeError(error: ConnectionError): string {
  return error.why ?? messageOf(error);
}

/** The process that followed the command on the host was stopped; this says nothing about the command. */
function connectionLost(host: string): Error {
  return new CallError(`${host} closed the connection`, { retryable: true, sent: true });
}

/** The error is not permanent, because that would mean that nothing has happened. */
function describeUnexpectedOutput(host: string, { exit, stdout, stderr }: CommandResult): Error {
  const [first = ''] = (stdout || stderr).split('\n', 1);
  return new Error(
    `the outcome of the command is unknown, because the answer of ${host} was not understood. It begins with "${first.slice(0, MAX_SHOWN_LENGTH)}", and has the exit code ${exit}`,
  );
}

/** Passes on only the lines of the command itself. */
function withoutMarkers(
  onLine: FollowOptions['onLine'],
  onAnswer: (line: string) => void,
): FollowOptions['onLine'] {
  let isAnswerLine = true;
  let pendingBlankLines = 0;
  return (stream, line) => {
    if (stream === 'stdout') {
      if (isAnswerLine) onAnswer(line);
      else onLine(stream, line);
      isAnswerLine = false;
    } else if (line === '') {
      // The end marker is preceded by an empty line of its own.
      pendingBlankLines += 1;
    } else {
      const isMarker = line.startsWith(ENDED);
      for (; pendingBlankLines > (isMarker ? 1 : 0); pendingBlankLines -= 1) onLine(stream, '');
      if (!isMarker) onLine(stream, line);
    }
  };
}

function parseEnd(host: string, { state, words, result }: HostReply): CommandEnd {
  if (state === 'unable') return { state, why: words.join(' ') };
  if (state === 'none') return { state };
  if (state === 'overtaken')
    throw new PermanentError('another daemon has taken over the run and continued this step');
  const at = result.stderr.lastIndexOf(`\n${ENDED}`);
  const end = result.stderr.slice(at + 1 + ENDED.length).trim();
  if (at < 0 || !/^(\d+|stopped|lost)$/.test(end)) throw connectionLost(host);
  const since = parseTime(words[1]);
  if (end === 'stopped' || end === 'lost') return { state: end, since };
  const { stdout, stderr } = result;
  return { state: 'ended', exit: Number(end), stdout, stderr: stderr.slice(0, at), since };
}

function parseTime(word: string | undefined): number | undefined {
  return word === undefined ? undefined : Number(word);
}

type NamedCommand = Pick<DetachedCommand, 'host' | 'argv' | 'called'>;

/** The command on one short line. */
export function commandText({ argv, called = asTyped(argv) }: NamedCommand): string {
  const words = called.replaceAll(/\s+/g, ' ');
  return words.length > MAX_SHOWN_LENGTH ? `${words.slice(0, MAX_SHOWN_LENGTH)}…` : words;
}

/** For people: `apt-get upgrade` on hv1. */
export function formatCommandOn(command: NamedCommand): string {
  return `\`${commandText(command)}\` on ${command.host}`;
}

/** Command with which a person can check whether it is running, if its host has a record of it. */
export function howToLook(
  command: Pick<DetachedCommand, 'host' | 'tag'>,
  scope: Pick<StepScope, 'idempotencyKey'>,
): string {
  const name = recordName(command, scope);
  const folder = `~/.nightshift/${/^[\w.~%-]+$/.test(name) ? name : shellQuote(name)}`;
  const look = `cd ${folder} && if flock -sn lock true; then echo it has ended; else echo it is running; fi`;
  return `ssh ${command.host} ${shellQuote(look)}`;
}

/** Command with which a person can find its possible processes. */
export function howToFind({ host, argv }: Pick<DetachedCommand, 'host' | 'argv'>): string {
  // The longest line is the least likely to occur in other commands.
  const lines = argv.join(' ').split('\n');
  const searchText = lines.reduce((a, b) => (b.length > a.length ? b : a)).trim();
  return `ssh ${host} ps -eo pid,etime,args | grep -F -- ${shellQuote(searchText.slice(0, SEARCH_LENGTH))}`;
}

/** Returns the name of the command's record on its host, which is the same for every try in every process. */
export function recordName(
  { tag }: Pick<DetachedCommand, 'tag'>,
  { idempotencyKey }: Pick<StepScope, 'idempotencyKey'>,
): string {
  const name = encodeURIComponent(idempotencyKey) + (tag === undefined ? '' : `.${tag}`);
  if (name.length <= MAX_FILE_NAME_LENGTH) return name;
  const digest = fingerprint(name);
  return `${name.slice(0, MAX_FILE_NAME_LENGTH - digest.length - 1)}-${digest}`;
}
