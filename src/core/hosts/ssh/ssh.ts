/** Runs commands on hosts with the built-in SSH client, which is the default transport. */

import { once } from 'node:events';
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClientChannel } from 'ssh2';
import { assertMayAct } from '../../../common/step-guard.ts';
import { IdleLogins } from '../../engine/one-login.ts';
import type { CommandOptions, CommandResult, Host, HostAccess } from '../host.ts';
import { SharedConnections } from './shared-connections.ts';
import { type CommandTry, SshCommand } from './ssh-command.ts';
import {
  connect,
  type SshConnection,
  SshError,
  type SshLogin,
  type SshRoute,
  stillAnswers,
  unlessAborted,
} from './ssh-connection.ts';
import { parsePrivateKey, readInventoryKey } from './ssh-key.ts';
import { readInTurns } from './ssh-output.ts';
import { jumpsOf, type RouteSettings, routeTo } from './ssh-route.ts';

export { SshError } from './ssh-connection.ts';

export interface SshSettings extends RouteSettings {
  /** Path of the configuration for OpenSSH's client, if the site uses that instead. See `openssh.ts`. */
  readonly config?: string | undefined;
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

interface Target {
  readonly route: SshRoute;
  readonly access: HostAccess | undefined;
  /** Commands with the same key may share a login. */
  readonly key: string;
}

/** Time between SIGTERM and SIGKILL. */
const GRACE_MS = 500;
/** Dropbear ends the connection if a command line has over 9,000 bytes, so it gets that line on standard input. */
const READ_COMMAND_LINE = `exec /bin/sh -c 'IFS= read -r nightshift_line && eval "$nightshift_line"'`;

/**
 * The commands of a run share a login, as `one-login.ts` explains. Other commands log in by themselves, and share only
 * the connections to jump hosts.
 *
 * @param currentLogin is called before each login, and takes the place of the keys in `settings`
 * @throws SshError if the settings are invalid: no login method, or an unreadable key.
 */
export function sshHosts(settings: SshSettings, currentLogin = fixedLogin(settings)): SshHosts {
  // Reports an invalid jump host now, instead of once for each host.
  jumpsOf(settings);
  const closing = new AbortController();
  const idle = new IdleLogins<SshConnection>();

  async function run(target: Target, command: SshCommand): Promise<CommandResult> {
    const earlier = idle.take(target.key);
    const openedAt = earlier?.openedAt ?? performance.now();
    let connection = earlier?.connection;
    let mayBeSent = false;
    try {
      if (connection !== undefined && !(await stillAnswers(connection)))
        throw command.notSent('the connection was lost', connection.lost);
      connection ??= await logIn(target, command.stop);
      mayBeSent = true;
      const check = idle.mayKeep ? { expected: earlier?.checksum } : undefined;
      const result = await execute(connection, command, command.newTry(check));
      idle.keep(target.key, { connection, openedAt, checksum: command.loginChecksum });
      return result;
    } catch (error) {
      connection?.end();
      const failure = command.explain(error, { mayBeSent });
      // The earlier login may be lost or out of date, or the host may allow only one session for each.
      const needsOwnLogin = earlier !== undefined && failure.retryable && !failure.sent;
      if (needsOwnLogin) return run(target, command);
      throw failure;
    }
  }

  async function logIn({ route, access }: Target, signal: AbortSignal): Promise<SshConnection> {
    const to = { ...route.to, inventoryKey: await readInventoryKey(access) };
    return connect(await currentLogin(), { ...route, to }, signal);
  }

  return {
    host(name, access) {
      const route = routeTo(name, settings, access);
      const target = { route, access, key: JSON.stringify([name, access]) };
      return {
        run: async (argv, options) => run(target, new SshCommand(route.to, argv, options, closing.signal)),
      };
    },
    close() {
      closing.abort();
      idle.endAll();
    },
  };
}

function fixedLogin(settings: SshSettings): () => Promise<SshLogin> {
  const login = loginOf(settings);
  return async () => login;
}

/**
 * The command runs inside a wrapper, which prints a marker before its output, and another with its exit code afterwards.
 * The wrapper itself exits with 0, so the exit code of the SSH session says only whether the wrapper has run.
 *
 * If `stop` aborts, terminates the command and throws the reason.
 */
async function execute(
  connection: SshConnection,
  command: SshCommand,
  { line, stdout, stderr }: CommandTry,
): Promise<CommandResult> {
  const { stop, input } = command;
  const channel = await begin(connection, command, line);
  if (input !== undefined) channel.end(input);
  readInTurns(channel, (text) => stdout.push(text));
  readInTurns(channel.stderr, (text) => stderr.push(text));
  try {
    // `exit` comes before the end of the output, so wait until both streams have closed.
    const [[sessionExit]] = await Promise.all([
      once(channel, 'close', { signal: stop }),
      once(channel.stderr, 'close', { signal: stop }),
    ]);
    // If the connection broke, part of the output may be missing despite an exit code.
    if (connection.lost || sessionExit === undefined)
      throw command.outcomeUnknown('the connection was lost', connection.lost);
    const result = command.result();
    if (result !== undefined) return result;
    throw sessionExit > 0 ? command.sessionRefused() : command.describeUnexpectedOutput();
  } catch (error) {
    if (stop.aborted) await terminate(channel);
    throw error;
  }
}

async function begin(connection: SshConnection, command: SshCommand, line: string): Promise<ClientChannel> {
  const { stop } = command;
  assertMayAct();
  if (stop.aborted) throw command.explain(stop.reason, { mayBeSent: false });
  if (connection.lost) throw command.notSent('the connection was lost', connection.lost);
  const begun = Promise.withResolvers<ClientChannel>();
  const readsLine = isDropbear(connection);
  try {
    connection.client.exec(readsLine ? READ_COMMAND_LINE : line, (error, channel) => {
      if (error === undefined) begun.resolve(channel);
      else if ('reason' in error) begun.reject(command.notSent(error.message, error));
      else if (hasOpenSession(connection)) begun.reject(command.commandRefused());
      else begun.reject(command.outcomeUnknown('the connection was lost', connection.lost ?? error));
    });
  } catch (error) {
    throw command.notSent('the connection was lost', connection.lost ?? error);
  }
  const channel = await unlessAborted(stop, begun.promise);
  if (readsLine) channel.write(`${line}\n`);
  return channel;
}

/** ssh2 has no public way to read the name of the server. */
function isDropbear({ client }: SshConnection): boolean {
  return (client as { _remoteVer?: string })._remoteVer?.startsWith('dropbear') === true;
}

/**
 * ssh2 reports "Unable to exec" both for a refusal and for a session that has ended without an answer, in which the
 * command may have run. Only its private count of channels tells them apart. A connection runs one command at a time.
 */
function hasOpenSession({ client }: SshConnection): boolean {
  return (client as { _chanMgr?: { _count?: number } })._chanMgr?._count === 1;
}

/** OpenSSH before 9.8 passes signals on only for users other than root. */
async function terminate(channel: ClientChannel): Promise<void> {
  const closed = once(channel, 'close').then(() => true);
  channel.signal('TERM');
  if (await Promise.race([closed, sleep(GRACE_MS, false, { ref: false })])) return;
  channel.signal('KILL');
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
