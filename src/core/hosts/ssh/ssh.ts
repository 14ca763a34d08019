/** Runs commands on hosts over SSH. */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClientChannel } from 'ssh2';
import { assertMayAct } from '../../../common/step-guard.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import type { CommandOptions, CommandResult, Host, HostAccess } from '../host.ts';
import { loginCommand } from './login-command.ts';
import { MarkedOutput } from './marked-output.ts';
import { SharedConnections } from './shared-connections.ts';
import {
  connect,
  type SshConnection,
  type SshEndpoint,
  SshError,
  type SshLogin,
  type SshRoute,
  unlessAborted,
} from './ssh-connection.ts';
import { parsePrivateKey, readInventoryKey } from './ssh-key.ts';
import { jumpsOf, type RouteSettings, routeTo } from './ssh-route.ts';

export { SshError } from './ssh-connection.ts';

export interface SshSettings extends RouteSettings {
  /** Content of a private key (OpenSSH or PEM). Set this, `agent` or both; the key is tried first. */
  readonly key?: string | Buffer;
  readonly passphrase?: string;
  /** Path of an ssh-agent's socket. */
  readonly agent?: string;
  /** Paths of known_hosts files, read at each connection. Messages suggest adding keys to the first. */
  readonly knownHosts: readonly [string, ...string[]];
  /** Timeout for connecting to each jump host, and again to the hypervisor. Default 20 s. */
  readonly connectTimeoutMs?: number;
  /** Interval of keepalives. After three without a reply, the connection counts as lost. Default 10 s. */
  readonly keepaliveMs?: number;
}

export interface SshHost extends Host {
  /**
   * `onLine` must not throw, and receives very long lines in pieces. Keeps up to 1 Mi characters of each stream.
   * `exit` is 128 + the signal's number if a signal ended the command, as in a shell.
   *
   * @throws SshError. If its `sent` is true, the outcome is unknown, and the command may still be running.
   */
  run(argv: readonly string[], options: CommandOptions): Promise<CommandResult>;
}

export interface SshHosts {
  host(name: string, access?: HostAccess): SshHost;
  /** Aborts running commands. After two seconds, nothing keeps the process alive. */
  close(): void;
}

/** Time between SIGTERM and SIGKILL. */
const GRACE_MS = 500;

/**
 * Opens a new connection for each command: a login takes only 35 ms on a local network, and a pooled connection would be
 * dead after a reboot, just when it matters. Only the connections to jump hosts are shared.
 *
 * @throws SshError if the settings are invalid: no login method, or an unreadable key.
 */
export function sshHosts(settings: SshSettings): SshHosts {
  const login = loginOf(settings);
  // Reports an invalid jump host now, instead of once for each host.
  jumpsOf(settings);
  const closing = new AbortController();

  async function run(
    route: SshRoute,
    argv: readonly string[],
    options: CommandOptions,
  ): Promise<CommandResult> {
    const { to } = route;
    if (argv.length === 0 || argv.some((word) => word.includes('\0'))) {
      throw new SshError(`${to.name}: ${JSON.stringify(argv)} is not a valid command`, { retryable: false });
    }
    const { timeoutMs, signal, onLine, input } = options;
    const timeout = AbortSignal.timeout(timeoutMs);
    const stop = AbortSignal.any([timeout, closing.signal, ...(signal ? [signal] : [])]);
    const command: SshCommand = { argv, stop, input, onLine, mark: randomBytes(8).toString('hex') };
    let connection: SshConnection | undefined;
    try {
      connection = await connect(login, route, stop);
      return await execute(connection, command);
    } catch (error) {
      if (error instanceof SshError) throw error;
      const cause = stop.aborted ? 'the command was aborted' : String(error);
      const why = timeout.aborted ? `timed out after ${timeoutMs / 1000} s` : cause;
      throw connection === undefined ? notSent(to, argv, why, error) : outcomeUnknown(to, argv, why, error);
    } finally {
      connection?.end();
    }
  }

  return {
    host(name, access) {
      const route = routeTo(name, settings, access);
      return {
        async run(argv, options) {
          const to = { ...route.to, inventoryKey: await readInventoryKey(access) };
          return run({ ...route, to }, argv, options);
        },
      };
    },
    close: () => closing.abort(),
  };
}

interface SshCommand extends Pick<CommandOptions, 'onLine' | 'input'> {
  readonly argv: readonly string[];
  readonly stop: AbortSignal;
  /** A random word that makes the markers around the output unique. */
  readonly mark: string;
}

/**
 * The command runs inside a wrapper, which prints a marker before its output, and another with its exit code afterwards.
 * The wrapper itself exits with 0, so the exit code of the SSH session says only whether the wrapper has run.
 *
 * If `stop` aborts, terminates the command and throws the reason.
 */
async function execute(connection: SshConnection, command: SshCommand): Promise<CommandResult> {
  const { argv, stop, input } = command;
  const channel = await begin(connection, command);
  if (input !== undefined) channel.end(input);
  const stdout = collect(channel, 'stdout', command);
  const stderr = collect(channel.stderr, 'stderr', command);
  try {
    // `exit` comes before the end of the output, so wait until both streams have closed.
    const [[sessionExit]] = await Promise.all([
      once(channel, 'close', { signal: stop }),
      once(channel.stderr, 'close', { signal: stop }),
    ]);
    // If the connection broke, part of the output may be missing despite an exit code.
    if (connection.lost || sessionExit === undefined) {
      throw outcomeUnknown(connection.to, argv, 'the connection was lost', connection.lost);
    }
    const printed = { stdout: stdout.end(), stderr: stderr.end() };
    if (stdout.exit !== undefined) return { exit: stdout.exit, ...printed };
    if (stdout.hasCommandBegun || stderr.hasCommandBegun)
      throw outcomeUnknown(connection.to, argv, 'the session ended without the exit code of the command');
    // No marker has arrived, so either the login was refused or the output went elsewhere.
    const loginOutput = toShortLine([stdout.loginText, stderr.loginText]).trim();
    const answer = loginOutput === '' ? 'The host printed nothing' : `The host printed "${loginOutput}"`;
    if (sessionExit > 0) throw sessionRefused(connection.to, answer);
    throw outcomeUnknown(connection.to, argv, joinClauses('the answer was not understood', answer));
  } catch (error) {
    if (stop.aborted) await terminate(channel);
    throw error;
  }
}

async function begin(
  connection: SshConnection,
  { argv, stop, input, mark }: SshCommand,
): Promise<ClientChannel> {
  assertMayAct();
  const begun = Promise.withResolvers<ClientChannel>();
  try {
    connection.client.exec(loginCommand(argv, input !== undefined, mark), (error, channel) => {
      if (error === undefined) begun.resolve(channel);
      else if ('reason' in error) begun.reject(notSent(connection.to, argv, error.message, error));
      else
        begun.reject(
          outcomeUnknown(connection.to, argv, 'the connection was lost', connection.lost ?? error),
        );
    });
  } catch (error) {
    throw notSent(connection.to, argv, 'the connection was lost', connection.lost ?? error);
  }
  return unlessAborted(stop, begun.promise);
}

function collect(stream: Readable, name: 'stdout' | 'stderr', { mark, onLine }: SshCommand): MarkedOutput {
  const output = new MarkedOutput(mark, name, (line) => onLine?.(name, line));
  stream.setEncoding('utf8').on('data', (text: string) => output.push(text));
  return output;
}

/** OpenSSH before 9.8 passes signals on only for users other than root. */
async function terminate(channel: ClientChannel): Promise<void> {
  const closed = once(channel, 'close').then(() => true);
  channel.signal('TERM');
  if (await Promise.race([closed, sleep(GRACE_MS, false, { ref: false })])) return;
  channel.signal('KILL');
}

function sessionRefused({ name, user }: SshEndpoint, answer: string): SshError {
  return new SshError(
    joinClauses(
      `${name} accepted the login of ${user}, but ended the session before the command`,
      answer,
      'Check the login shell of that user, whether its password has expired, and any forced command',
    ),
    { retryable: false },
  );
}

function notSent(to: SshEndpoint, argv: readonly string[], why: string, cause: unknown): SshError {
  return new SshError(joinClauses(`\`${toShortLine(argv)}\` was not sent to ${to.name}`, why), {
    retryable: true,
    why,
    cause,
  });
}

/** Joins the parts into one line for messages, and cuts it if it is long. */
function toShortLine(parts: readonly string[]): string {
  const words = parts.join(' ').replaceAll(/\s+/g, ' ');
  return words.length > 200 ? `${words.slice(0, 200)}…` : words;
}

/** The error is retryable, because "not retryable" would mean that nothing happened. */
function outcomeUnknown(to: SshEndpoint, argv: readonly string[], why: string, cause?: unknown): SshError {
  return new SshError(
    joinClauses(
      `\`${toShortLine(argv)}\` was sent to ${to.name}, but its outcome is unknown`,
      why,
      'The command may still be running.',
    ),
    { retryable: true, sent: true, why, cause },
  );
}

/** Throws `SshError` if the settings have no login method, or an unreadable key. */
export function loginOf(settings: SshSettings): SshLogin {
  const { key, passphrase, agent, knownHosts, connectTimeoutMs = 20_000, keepaliveMs = 10_000 } = settings;
  if (key === undefined && agent === undefined) {
    throw new SshError('ssh has no login method. Set a private key, an agent, or both', {
      retryable: false,
    });
  }
  return {
    knownHosts,
    connectTimeoutMs,
    keepaliveMs,
    jumpHosts: new SharedConnections(),
    key: key === undefined ? undefined : parsePrivateKey(key, passphrase),
    agent,
  };
}
