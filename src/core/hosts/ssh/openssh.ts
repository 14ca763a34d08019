/**
 * Runs commands on hosts with OpenSSH's client, for sites that need certificates, Kerberos or a ProxyCommand.
 *
 * A command is never an argument of ssh. The host runs a fixed program, which says that it is ready and then reads the
 * command from its standard input. Whatever goes wrong before that has certainly not started the command.
 */
import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { codeOf, messageOf } from '../../../common/errors.ts';
import { assertMayAct } from '../../../common/step-guard.ts';
import { toSingleLine } from '../../../common/text/strip-control-chars.ts';
import { IdleLogins, type Login } from '../../engine/one-login.ts';
import { within } from '../../engine/within.ts';
import type { CommandResult } from '../host.ts';
import type { LoginCheck } from './login-command.ts';
import { explainLoginFailure, NOT_INSTALLED } from './openssh-failures.ts';
import {
  argumentsFor,
  aroundSiteConfig,
  canHoldSockets,
  offerLoginAt,
  sharedConnectionsIn,
  useLoginAt,
} from './openssh-options.ts';
import type { SshHosts } from './ssh.ts';
import { type CommandTry, SshCommand } from './ssh-command.ts';
import { type SshEndpoint, SshError, unlessAborted } from './ssh-connection.ts';
import { readInTurns } from './ssh-output.ts';
import { type RouteSettings, routeTo } from './ssh-route.ts';

/**
 * `$1` is the mark. ssh cannot send signals, so a further line stops a command that has no input (`$2`). The end of the
 * input does not, because a command outlives a lost connection. Like `loginCommand`, it suits every login shell.
 */
const READ_COMMAND = [
  'printf "<%s ready>" "$1"',
  'IFS= read -r nightshift_line || exit 1',
  'exec 4<&0',
  'if [ "$2" ]; then (read -r _ <&4 && trap "" TERM && kill -TERM -$$ && sleep 1 && kill -KILL -$$) >/dev/null 2>&1 & fi',
  'exec 4<&-',
  'eval "$nightshift_line"',
].join('; ');

/** The exit code of ssh for its own errors. */
const SSH_FAILED = 255;
/** What ssh itself adds to the error output when the connection breaks. */
const LOST_CONNECTION =
  /^(Connection to \S+ closed by remote host|Read from remote host |client_loop: |Timeout, server )/;
/** How long an aborted command has to end before its connection is closed. */
const GRACE_MS = 2000;
/** How long the first of several logins goes ahead, so that the others can share its connection to a jump host. */
const HEAD_START_MS = 2000;
/** How long a kept connection has to open a session. ssh itself takes half a minute to notice that its host is gone. */
const KEPT_READY_MS = 5000;

/** A session that gets no command, and keeps a connection open for those of a run. See `one-login.ts`. */
interface SharedConnection {
  readonly socket: string;
  end(): void;
}

export function openSshHosts(settings: RouteSettings, siteConfig: string): SshHosts {
  const closing = new AbortController();
  const config = new ConfigFile(siteConfig);
  const idle = new IdleLogins<SharedConnection>();
  let runningCount = 0;
  let firstLogin = Promise.resolve();

  return {
    host: (name, access) => ({
      async run(argv, options) {
        const route = routeTo(name, settings, access);
        const args = argumentsFor(route, access);
        const command = new SshCommand(route.to, argv, options, closing.signal);
        const routeKey = JSON.stringify([name, access]);
        const isFirst = runningCount++ === 0;

        function start(sharing: readonly string[], check?: LoginCheck): Session {
          const started = new Session(['-F', config.path(), ...sharing, ...args], command, check);
          if (isFirst) firstLogin = atMost(HEAD_START_MS, started.loggedIn);
          return started;
        }

        async function send(earlier?: Login<SharedConnection>): Promise<CommandResult> {
          const openedAt = earlier?.openedAt ?? performance.now();
          let connection = earlier?.connection;
          let session: Session | undefined;
          try {
            if (!isFirst && earlier === undefined) await unlessAborted(command.stop, firstLogin);
            command.stop.throwIfAborted();
            const socket = connection === undefined && idle.mayKeep ? config.newSocket() : undefined;
            if (socket !== undefined) {
              const holder = start(offerLoginAt(socket));
              connection = { socket, end: () => void holder.end() };
              await holder.awaitReady(route.to);
            }
            session = start(useLoginAt(connection?.socket), connection && { expected: earlier?.checksum });
            if (earlier !== undefined) await session.awaitReady(route.to, KEPT_READY_MS);
            const result = await session.run(route.to);
            if (connection !== undefined)
              idle.keep(routeKey, { connection, openedAt, checksum: command.loginChecksum });
            connection = undefined;
            return result;
          } catch (error) {
            const failure = command.explain(error, { mayBeSent: session?.isSent === true });
            if (earlier === undefined || failure.sent || !failure.retryable) throw failure;
          } finally {
            await session?.end();
            connection?.end();
          }
          // The earlier login was lost or out of date.
          return send();
        }

        return send(idle.take(routeKey)).finally(() => (runningCount -= 1));
      },
    }),
    close() {
      closing.abort();
      idle.endAll();
      config.remove();
    },
  };
}

/** Why ssh cannot work with the site's configuration; undefined if it can. Opens no connection. */
export async function openSshFault(siteConfig: string): Promise<string | undefined> {
  const config = new ConfigFile(siteConfig);
  try {
    const args = ['-G', '-T', '-F', config.path(), 'nightshift.invalid'];
    await promisify(execFile)('ssh', args, { env: environment(), timeout: 30_000 });
    return undefined;
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return NOT_INSTALLED;
    const [complaint = ''] = ((error as { stderr?: string }).stderr || messageOf(error)).split('\n');
    return `ssh cannot use this file: ${toSingleLine(complaint)}`;
  } finally {
    config.remove();
  }
}

/** One process of ssh. */
class Session {
  /** Resolves when the host is ready for the command, or ssh has ended. */
  readonly loggedIn: Promise<unknown>;
  readonly #ssh: ChildProcessWithoutNullStreams;
  readonly #command: SshCommand;
  readonly #try: CommandTry;
  readonly #closed: Promise<number | null>;
  #isReady = false;
  #isSent = false;
  /** Error output that seems to be from ssh. It belongs to the command after all if more follows. */
  #ownMessages = '';

  constructor(args: readonly string[], command: SshCommand, check: LoginCheck | undefined) {
    this.#try = command.newTry(check);
    const { mark, stdout, stderr } = this.#try;
    const { input } = command;
    const program = `exec /usr/bin/env /bin/sh -c '${READ_COMMAND}' sh ${mark} ${input === undefined ? 'stoppable' : ''}`;
    const ready = Promise.withResolvers<void>();
    this.#command = command;
    this.#ssh = spawn('ssh', [...args, program], { env: environment() });
    this.#closed = once(this.#ssh, 'close').then(([exit]) => exit as number | null);
    this.loggedIn = Promise.race([ready.promise, this.#closed.catch(() => {})]);
    // A command may end without reading its input.
    this.#ssh.stdin.on('error', () => {});
    readInTurns(this.#ssh.stdout, (text) => {
      stdout.push(text);
      this.#isReady ||= stdout.loginText.includes(`<${mark} ready>`);
      if (this.#isReady) ready.resolve();
    });
    readInTurns(this.#ssh.stderr, (text) => {
      this.#ownMessages += text;
      if (this.#isSent && LOST_CONNECTION.test(text) && text.endsWith('\r\n')) return;
      stderr.push(this.#ownMessages);
      this.#ownMessages = '';
    });
  }

  get isSent(): boolean {
    return this.#isSent;
  }

  async awaitReady(to: SshEndpoint, withinMs?: number): Promise<void> {
    const ready = this.loggedIn.then(() => true);
    const isInTime = await unlessAborted(
      this.#command.stop,
      withinMs === undefined ? ready : within(withinMs, ready),
    );
    if (!isInTime) throw this.#command.notSent('the connection was lost', undefined);
    if (!this.#isReady) throw await this.#whyNotReady(to);
  }

  async run(to: SshEndpoint): Promise<CommandResult> {
    const command = this.#command;
    const { input, stop } = command;
    await this.awaitReady(to);

    assertMayAct();
    this.#isSent = true;
    this.#ssh.stdin.write(`${this.#try.line}\n`);
    if (input !== undefined) this.#ssh.stdin.end(input);
    const exit = await unlessAborted(stop, this.#closed);
    // If the connection broke, part of the output may be missing despite an exit code.
    if (exit === SSH_FAILED || exit === null)
      throw command.outcomeUnknown('the connection was lost', this.#ownMessages || undefined);
    const result = command.result();
    if (result === undefined) throw command.describeUnexpectedOutput();
    return result;
  }

  /** Stops a command that is still running, and ends ssh. Never rejects. */
  async end(): Promise<void> {
    const { stdin, stdout, stderr, exitCode } = this.#ssh;
    if (this.#isSent && exitCode === null && stdin.writable) {
      stdin.write('stop\n');
      await atMost(GRACE_MS, this.#closed);
    }
    this.#ssh.kill();
    for (const stream of [stdin, stdout, stderr]) stream.destroy();
  }

  async #whyNotReady(to: SshEndpoint): Promise<SshError> {
    const exit = await this.#closed.catch((cause: unknown) => {
      throw codeOf(cause) === 'ENOENT' ? new SshError(NOT_INSTALLED, { retryable: false, cause }) : cause;
    });
    if (exit !== SSH_FAILED && exit !== null) return this.#command.sessionRefused();
    return explainLoginFailure(to, this.#try.stderr.loginText);
  }
}

/** Nightshift's configuration for ssh, in a private temporary folder that also has the sockets of shared connections. */
class ConfigFile {
  readonly #siteConfig: string;
  #folder: string | undefined;
  #socketCount = 0;

  constructor(siteConfig: string) {
    this.#siteConfig = siteConfig;
  }

  /** Writes the file again if it has been cleaned away, as happens to old temporary files. */
  path(): string {
    // ssh would skip a missing file without a word, and connect in another way than the site wants.
    if (!existsSync(this.#siteConfig))
      throw new SshError(`the file ${this.#siteConfig} in ssh.config does not exist`, { retryable: true });
    if (this.#folder === undefined || !existsSync(join(this.#folder, 'config'))) {
      this.#folder = mkdtempSync(join(tmpdir(), 'nightshift-'));
      const lines = aroundSiteConfig(this.#siteConfig, sharedConnectionsIn(this.#folder));
      writeFileSync(join(this.#folder, 'config'), lines.join('\n'));
    }
    return join(this.#folder, 'config');
  }

  /** A path that no other connection has had. Undefined if it would be too long for a socket. */
  newSocket(): string | undefined {
    const folder = dirname(this.path());
    return canHoldSockets(folder) ? join(folder, `login-${++this.#socketCount}`) : undefined;
  }

  remove(): void {
    if (this.#folder !== undefined) rmSync(this.#folder, { recursive: true, force: true });
  }
}

/** ssh starts a ProxyCommand and a jump with `$SHELL`, which is nologin for the user of the service. */
function environment(): NodeJS.ProcessEnv {
  return { ...process.env, SHELL: '/bin/sh' };
}

async function atMost(ms: number, promise: Promise<unknown>): Promise<void> {
  await Promise.race([promise.catch(() => {}), sleep(ms, undefined, { ref: false })]);
}
