/** SSH servers of the simulated hypervisors. Each listens on its own port while the machine is on. */
import { once } from 'node:events';
import net from 'node:net';
import ssh2, { type AuthContext, type Connection, type ServerChannel } from 'ssh2';
import { decodeLoginCommand } from '../../../core/hosts/ssh/login-command.ts';
import { SimulatedDetached } from '../../job-testing/simulated-detached.ts';
import type { SimulatedHypervisor } from '../state.ts';
import type { World } from '../world.ts';
import { machineOf } from './machine.ts';
import type { ShellSession } from './program.ts';
import { runShell } from './shell.ts';

/** One key for all hosts, and one for the user. */
export interface SshKeys {
  /** Private, in OpenSSH's format. */
  readonly host: string;
  readonly user: string;
}

export interface SshAccess {
  readonly user: string;
  /** The user's private key, in OpenSSH's format. */
  readonly key: string;
  /** The text of a known_hosts file. */
  readonly knownHosts: string;
  /** Hypervisor name → `host:port`. */
  readonly addresses: Readonly<Record<string, string>>;
}

export interface Hosts {
  readonly face: SshAccess;
  /** Opens and closes listeners according to the power state of the machines. */
  settle(): void;
  close(): Promise<void>;
}

/** An unprivileged user with `sudo -n` for everything. */
export const USER = { name: 'nightshift', id: 1000 };
const RETRY_MS = 50;
/** Abort reason when the client has disconnected. */
const GONE = Symbol('gone');

export function makeSshKeys(): SshKeys {
  return { host: makeKey(), user: makeKey() };
}

function makeKey(): string {
  return ssh2.utils.generateKeyPairSync('ed25519').private;
}

/**
 * Uses one loopback port per hypervisor instead of one address, because only Linux has addresses other than 127.0.0.1.
 * Listeners are plain sockets; an SSH server is created per connection.
 */
export async function openHosts(
  world: World,
  keys: SshKeys,
  { before, after }: { before: () => void; after: () => void },
): Promise<Hosts> {
  const hypervisors = [...Object.values(world.state.hypervisors), ...(world.state.otherMachines ?? [])];
  const listeners = new Map(
    hypervisors.map((each) => [each.host, new Listener(world, each, { keys, before, after })]),
  );
  await Promise.all([...listeners.values()].map((listener) => listener.open()));
  const publicKey = publicOf(keys.host);
  const ports = hypervisors.map(({ host, name }) => [name, listeners.get(host)?.port ?? 0] as const);
  const settle = () => {
    for (const listener of listeners.values()) listener.settle();
  };
  settle();

  return {
    face: {
      user: USER.name,
      key: keys.user,
      knownHosts: ports.map(([, port]) => `[127.0.0.1]:${port} ${publicKey}\n`).join(''),
      addresses: Object.fromEntries(ports.map(([name, port]) => [name, `127.0.0.1:${port}`])),
    },
    settle,
    async close() {
      await Promise.all([...listeners.values()].map((listener) => listener.close()));
    },
  };
}

interface SshHooks {
  readonly keys: SshKeys;
  /** Called before and after each command. */
  readonly before: () => void;
  readonly after: () => void;
}

/** Listens for one hypervisor while its machine is on; otherwise connections are refused. */
class Listener {
  readonly #world: World;
  readonly #hypervisor: SimulatedHypervisor;
  readonly #hooks: SshHooks;
  readonly #sockets = new Set<net.Socket>();
  readonly #detached: SimulatedDetached;
  #server: net.Server | undefined;
  #ending = false;
  port = 0;

  constructor(world: World, hypervisor: SimulatedHypervisor, hooks: SshHooks) {
    this.#world = world;
    this.#hypervisor = hypervisor;
    this.#hooks = hooks;
    this.#detached = new SimulatedDetached(world);
  }

  async open(): Promise<void> {
    const server = net.createServer({ noDelay: true }, (socket) => this.#accept(socket));
    this.#server = server;
    server.listen(this.port, '127.0.0.1');
    await once(server, 'listening');
    this.port = (server.address() as net.AddressInfo).port;
  }

  settle(): void {
    const isOff = this.#hypervisor.power === 'off';
    if (isOff && this.#server !== undefined) this.#shut();
    if (!isOff && this.#server === undefined && !this.#ending) this.#openAgain();
  }

  async close(): Promise<void> {
    this.#ending = true;
    const server = this.#server;
    this.#shut();
    if (server?.listening) await once(server, 'close');
  }

  #shut(): void {
    this.#server?.close();
    this.#server = undefined;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Retries, because another process may briefly use the port. */
  #openAgain(): void {
    this.open().catch(() => {
      this.#server = undefined;
      setTimeout(() => this.settle(), RETRY_MS).unref();
    });
  }

  #accept(socket: net.Socket): void {
    this.#sockets.add(socket);
    socket.once('close', () => this.#sockets.delete(socket));
    const { keys } = this.#hooks;
    const server = new ssh2.Server({ hostKeys: [keys.host] }, (connection) => {
      connection.on('error', () => socket.destroy());
      connection.on('authentication', (attempt) => authenticate(attempt, keys.user));
      connection.on('ready', () => this.#handleSessions(connection));
    });
    server.injectSocket(socket);
  }

  #handleSessions(connection: Connection): void {
    const closing = new AbortController();
    connection.once('close', () => closing.abort(GONE));
    connection.on('session', (accept) => {
      const session = accept();
      const stop = new AbortController();
      const signal = AbortSignal.any([closing.signal, stop.signal]);
      session.on('signal', (allow, _, { name }) => {
        allow?.();
        stop.abort(name);
      });
      session.once('exec', (allow, _, { command }) => void this.#execute(allow(), command, signal));
    });
  }

  async #execute(channel: ServerChannel, line: string, signal: AbortSignal): Promise<void> {
    const { command, mark } = decodeLoginCommand(line);
    const { before, after } = this.#hooks;
    channel.on('error', () => undefined);
    // Only Nightshift's own client is sure to end its input.
    const hasInput = mark !== undefined && !command.endsWith('</dev/null');
    const input = hasInput ? await readInput(channel) : '';
    const session: ShellSession = {
      machine: machineOf(this.#world, this.#hypervisor),
      user: USER,
      detached: this.#detached,
      streams: { in: input, out: (text) => channel.write(text), err: (text) => channel.stderr.write(text) },
      args: ['sh'],
      signal,
    };
    before();
    // The client wraps each command in a script that prints markers around its output. They are imitated here.
    if (mark !== undefined) {
      channel.stderr.write(`<${mark} stderr>`);
      channel.write(`Authorised use only\n<${mark} stdout>`);
    }
    const exit = await runShell(session, command).catch((error: unknown) => {
      if (signal.aborted) return undefined;
      throw error;
    });
    after();
    if (signal.reason === GONE) return;
    const wasSignalled = exit === undefined;
    if (wasSignalled) channel.exit(String(signal.reason));
    else if (mark === undefined) channel.exit(exit);
    else {
      // Nothing that counts at login changes on a simulated host, so its checksum is always the same.
      channel.write(`</${mark} ${exit}><0 0>`);
      channel.exit(0);
    }
    channel.end();
  }
}

function readInput(channel: ServerChannel): Promise<string> {
  const chunks: Buffer[] = [];
  channel.on('data', (chunk: Buffer) => chunks.push(chunk));
  return new Promise((resolve) => channel.once('end', () => resolve(Buffer.concat(chunks).toString())));
}

function authenticate(attempt: AuthContext, userKey: string): void {
  const key = ssh2.utils.parseKey(userKey);
  if (attempt.method !== 'publickey' || attempt.username !== USER.name || key instanceof Error) {
    return attempt.reject(['publickey']);
  }
  const { blob, signature, hashAlgo } = attempt;
  const isUserKey = attempt.key.data.equals(key.getPublicSSH());
  // Despite its types, ssh2 returns an error, not false, if the signature cannot be checked at all.
  const verdict: unknown = blob && signature ? key.verify(blob, signature, hashAlgo) : false;
  // Without a signature, the client only asks whether the key would be accepted.
  const isVerified = signature === undefined || verdict === true;
  if (isUserKey && isVerified) attempt.accept();
  else attempt.reject(['publickey']);
}

/** `ssh-ed25519 AAAA…` */
function publicOf(privateKey: string): string {
  const key = ssh2.utils.parseKey(privateKey);
  if (key instanceof Error) throw key;
  return `${key.type} ${key.getPublicSSH().toString('base64')}`;
}
