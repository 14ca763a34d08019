/** Opens SSH connections, directly or through jump hosts. Always verifies host keys. */

import net from 'node:net';
import type { Duplex } from 'node:stream';
import ssh2, { type AgentAuthMethod, type Client, type ParsedKey, type PublicKeyAuthMethod } from 'ssh2';
import { CallError, type CallFailure } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { within } from '../../engine/within.ts';
import {
  describeHostKey,
  explainRefusal,
  hostKeyAlgorithms,
  keyFingerprint,
  lookupNames,
  type NewHostKey,
  verifyHostKey,
} from './known-hosts.ts';
import { readLinesAbout } from './known-hosts-files.ts';
import type { SharedConnections } from './shared-connections.ts';

const CLOSE_MS = 1000;
const PING_MS = 2000;
/** Reason code for a refused channel (RFC 4254, 5.1). */
const ADMINISTRATIVELY_PROHIBITED = 1;

/** A command could not be run, or its outcome is unknown. */
export class SshError extends CallError {
  override readonly name = 'SshError';
  /** The key, if the connection was refused only because it is unknown. */
  readonly newKey?: NewHostKey;
  /** Set if the host itself, and not a jump host, has presented another key than the listed one. */
  readonly changedKey?: NewHostKey;

  constructor(
    message: string,
    how: Omit<CallFailure, 'sent'> & { sent?: boolean; newKey?: NewHostKey; changedKey?: NewHostKey },
  ) {
    super(message, { sent: false, ...how });
    if (how.newKey !== undefined) this.newKey = how.newKey;
    if (how.changedKey !== undefined) this.changedKey = how.changedKey;
  }
}

/** How to log in, the same for every host. */
export interface SshLogin {
  readonly key?: ParsedKey;
  /** Path of an ssh-agent's socket. */
  readonly agent?: string;
  /** Paths, read at each connection. Messages suggest adding keys to the first. */
  readonly knownHosts: readonly [string, ...string[]];
  /** Timeout for connecting, and again for logging in. */
  readonly connectTimeoutMs: number;
  /** Interval of keepalives. After three without a reply, the connection counts as lost. */
  readonly keepaliveMs: number;
  readonly jumpHosts: SharedConnections<SshConnection>;
}

/** The private key that an inventory names for a host. */
export type InventoryKey =
  { readonly kind: 'usable'; readonly key: ParsedKey } | { readonly kind: 'unusable'; readonly why: string };

export interface SshEndpoint {
  /** Name for messages. */
  readonly name: string;
  readonly user: string;
  readonly host: string;
  readonly port: number;
  /** See `HostAccess.keyName`. */
  readonly keyName?: string;
  readonly inventoryKey?: InventoryKey;
  /** It is a jump host, so its errors affect all hosts and name it. */
  readonly isJump?: true;
  /** A sentence to add if the host cannot be reached. */
  readonly hint?: string;
}

export interface SshRoute {
  readonly jumps: readonly SshEndpoint[];
  readonly to: SshEndpoint;
}

export interface SshConnection {
  readonly to: SshEndpoint;
  readonly client: Client;
  /** Why the connection was lost; undefined while it is open. */
  readonly lost: Error | undefined;
  /** Closes this connection, by force after one second, and stops using its jump host. Idempotent. */
  end(): void;
}

/**
 * Connects and logs in. Faults that an operator has to fix (an unknown or changed host key, a refused user, a name that
 * does not resolve) are permanent SshErrors. If `signal` aborts, throws its reason.
 */
export async function connect(
  login: SshLogin,
  { jumps, to }: SshRoute,
  signal: AbortSignal,
): Promise<SshConnection> {
  const via = await useJumpHost(login, jumps, signal);
  try {
    return await connectHop(login, to, signal, via);
  } catch (error) {
    via?.end();
    if (error instanceof SshError && to.hint) error.message = `${to.hint} ${error.message}`;
    throw error;
  }
}

/**
 * A host that has been reset leaves its connections open, and the outcome of a command that is sent on one would be
 * unknown. ssh2 has no public way to send a keepalive and to wait for the answer.
 */
export async function stillAnswers(connection: SshConnection): Promise<boolean> {
  if (connection.lost) return false;
  const client = connection.client as Client & { _callbacks: (() => void)[]; _protocol: { ping(): void } };
  const answer = new Promise<true>((resolve) => {
    client._callbacks.push(() => resolve(true));
    client._protocol.ping();
  });
  // ssh2 also calls back when the connection closes.
  return (await within(PING_MS, answer).catch(() => false)) === true && !connection.lost;
}

/** One use of the shared connection to a jump host. Ending it leaves the other uses alone. */
type JumpHost = Omit<SshConnection, 'lost'>;

/** The last of the jump hosts, which is reached through the others. */
async function useJumpHost(
  login: SshLogin,
  jumps: readonly SshEndpoint[],
  signal: AbortSignal,
): Promise<JumpHost | undefined> {
  const to = jumps.at(-1);
  if (to === undefined) return undefined;
  const { opening, release } = login.jumpHosts.use(JSON.stringify(jumps), (closing) =>
    connect(login, { jumps: jumps.slice(0, -1), to }, closing),
  );
  try {
    const { client } = await unlessAborted(signal, opening);
    return { to, client, end: release };
  } catch (error) {
    release();
    throw error;
  }
}

/** What ssh2 has reported through its callbacks. It explains a failure afterwards. */
interface LoginEvents {
  hostKeyRefusal?: SshError;
  agentError?: Error;
  error?: Error;
  closed: boolean;
  /** The login methods that the host still accepted after the last attempt. */
  acceptedMethods?: readonly string[] | null;
}

async function connectHop(
  login: SshLogin,
  to: SshEndpoint,
  signal: AbortSignal,
  via?: JumpHost,
): Promise<SshConnection> {
  const { algorithms, checkHostKey } = await prepareHostKeyCheck(login, to);
  // Without noDelay, delayed ACKs slow the handshake down from 35 to 200 ms.
  const socket = via
    ? await forward(via, to, login.connectTimeoutMs, signal)
    : withJoinedWrites(net.connect({ host: to.host, port: to.port, noDelay: true }));

  const client = new ssh2.Client();
  const ready = Promise.withResolvers<void>();
  const seen: LoginEvents = { closed: false };
  const whyLost = () => seen.error ?? new Error('the connection was closed');
  client.once('ready', ready.resolve);
  // Keep this listener: a late error without one would end the process.
  client.on('error', (error: Error & { level?: string }) => {
    // If the agent fails, ssh2 tries the other methods, and reports an error only if all fail.
    if (error.level === 'agent') seen.agentError = error;
    else ready.reject((seen.error ??= error));
  });
  client.once('close', () => {
    seen.closed = true;
    ready.reject(whyLost());
  });
  const connection: SshConnection = {
    to,
    client,
    get lost() {
      return seen.closed ? whyLost() : undefined;
    },
    end() {
      if (!seen.closed) {
        client.end();
        // If the peer is dead, ssh2 would wait for TCP's own timeout.
        const timer = setTimeout(() => socket.destroy(), CLOSE_MS);
        client.once('close', () => clearTimeout(timer));
      }
      via?.end();
    },
  };

  const methods = listLoginMethods(login, to);
  client.connect({
    sock: socket,
    username: to.user,
    authHandler: (acceptedMethods) => {
      seen.acceptedMethods = acceptedMethods;
      return methods.shift() ?? false;
    },
    algorithms: { serverHostKey: algorithms },
    hostVerifier: (key: Buffer) => {
      seen.hostKeyRefusal = checkHostKey(key);
      return seen.hostKeyRefusal === undefined;
    },
    readyTimeout: login.connectTimeoutMs,
    keepaliveInterval: login.keepaliveMs,
    keepaliveCountMax: 3,
  });
  try {
    await unlessAborted(signal, ready.promise);
    return connection;
  } catch (error) {
    connection.end();
    if (signal.aborted) throw error;
    if (seen.hostKeyRefusal !== undefined) throw seen.hostKeyRefusal;
    throw explainFailure(error, to, login, seen);
  }
}

/** ssh2 writes each packet in up to four pieces, and each would be a system call and a TCP segment of its own. */
function withJoinedWrites(socket: net.Socket): net.Socket {
  const write = socket.write.bind(socket);
  socket.write = ((...args: Parameters<typeof write>): boolean => {
    socket.cork();
    process.nextTick(() => socket.uncork());
    return write(...args);
  }) as typeof write;
  return socket;
}

/** `checkHostKey` returns the error for a key that must be refused. */
async function prepareHostKeyCheck(login: SshLogin, to: SshEndpoint) {
  const names =
    to.keyName === undefined ? lookupNames([to.host, to.name], to.port) : lookupNames([to.keyName], 22);
  const known = await readLinesAbout(login.knownHosts, names).catch((cause: unknown) => {
    throw new SshError(`cannot read known_hosts: ${messageOf(cause)}`, { retryable: false, cause });
  });
  const host = { name: formatEndpoint(to), listAs: names.exact[0], file: login.knownHosts[0] };

  function checkHostKey(key: Buffer): SshError | undefined {
    const verdict = verifyHostKey(known, names, key);
    const refused = explainRefusal(verdict, host, key);
    if (refused === undefined) return undefined;
    if (verdict.verdict === 'changed' && !to.isJump)
      return new SshError(refused, { retryable: false, changedKey: describeHostKey(host, key) });
    if (verdict.verdict !== 'unknown') return new SshError(refused, { retryable: false });
    const fault = `the host key is unknown: ${host.file} has no key for this host. To compare and confirm new keys, run: nightshift hosts --trust`;
    return new SshError(refused, {
      retryable: false,
      fault: to.isJump ? undefined : fault,
      newKey: describeHostKey(host, key),
    });
  }
  return { algorithms: hostKeyAlgorithms(known, names), checkHostKey };
}

/** Waits for `promise`, but throws the reason of `signal` if that aborts first. */
export async function unlessAborted<T>(signal: AbortSignal, promise: Promise<T>): Promise<T> {
  const aborted = Promise.withResolvers<never>();
  const onAbort = () => aborted.reject(signal.reason);
  if (signal.aborted) onAbort();
  signal.addEventListener('abort', onAbort, { once: true });
  try {
    return await Promise.race([aborted.promise, promise]);
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}

function listLoginMethods(
  { key, agent }: SshLogin,
  { user: username, inventoryKey }: SshEndpoint,
): (PublicKeyAuthMethod | AgentAuthMethod)[] {
  const methods: (PublicKeyAuthMethod | AgentAuthMethod)[] = [];
  if (key) methods.push({ type: 'publickey', username, key });
  if (inventoryKey?.kind === 'usable') methods.push({ type: 'publickey', username, key: inventoryKey.key });
  if (agent) methods.push({ type: 'agent', username, agent });
  return methods;
}

/** `hv01`, with address and port if they differ. */
function formatEndpoint({ name, host, port }: SshEndpoint): string {
  const place = port === 22 ? host : `${host}:${port}`;
  return name === host ? place : `${name} (${place})`;
}

/** Opens a channel through `via`, to use as the socket to `to`. */
async function forward(
  via: JumpHost,
  to: SshEndpoint,
  connectTimeoutMs: number,
  signal: AbortSignal,
): Promise<Duplex> {
  const timeout = AbortSignal.timeout(connectTimeoutMs);
  const channel = Promise.withResolvers<Duplex>();
  try {
    via.client.forwardOut('127.0.0.1', 0, to.host, to.port, (error, opened) => {
      if (error) return channel.reject(error);
      // Unlike a socket, the channel stays half open when the peer closes it, and ssh2 would wait forever.
      opened.once('end', () => opened.destroy());
      channel.resolve(opened);
    });
    return await unlessAborted(AbortSignal.any([signal, timeout]), channel.promise);
  } catch (cause) {
    // A channel that opens after all would stay for as long as the shared connection.
    channel.promise.then(
      (late) => late.destroy(),
      () => {},
    );
    if (signal.aborted) throw cause;
    const why = timeout.aborted ? `no response within ${connectTimeoutMs / 1000} s` : messageOf(cause);
    const prohibited =
      cause instanceof Error && 'reason' in cause && cause.reason === ADMINISTRATIVELY_PROHIBITED;
    throw new SshError(
      joinClauses(
        `${via.to.name} could not connect to ${formatEndpoint(to)}: ${why}`,
        prohibited
          ? 'The jump host must allow forwarding. Check AllowTcpForwarding and PermitOpen in its sshd configuration'
          : undefined,
      ),
      { retryable: !prohibited, cause, code: timeout.aborted ? 'ETIMEDOUT' : undefined },
    );
  }
}

/** Turns a connection error into an SshError that says what to fix. */
function explainFailure(
  error: unknown,
  to: SshEndpoint,
  login: SshLogin,
  { agentError, acceptedMethods }: LoginEvents,
): SshError {
  const level = error instanceof Error && 'level' in error ? error.level : undefined;
  const code = level === 'client-timeout' ? 'ETIMEDOUT' : undefined;
  const failed = (why: string, retryable: boolean, fault = `the host ${why}`) =>
    new SshError(`${formatEndpoint(to)} ${why}`, {
      retryable,
      code,
      fault: to.isJump ? undefined : fault,
      cause: error,
    });
  const why = messageOf(error);

  if (level === 'client-authentication' || /authentication failures/i.test(why)) {
    if (acceptedMethods?.length && !acceptedMethods.includes('publickey'))
      return failed(
        `requires a login of ${to.user} by ${acceptedMethods.join(' or ')}, which Nightshift does not support. Allow that user to log in with a public key alone`,
        false,
      );
    const unusedKey = to.inventoryKey?.kind === 'unusable' ? ` ${to.inventoryKey.why}` : '';
    const offeredKeys = [
      to.inventoryKey?.kind === 'usable' && 'the key that the inventory names',
      login.key && `the key ${keyFingerprint(login.key.getPublicSSH())}`,
      login.agent &&
        (agentError
          ? `the SSH agent at ${login.agent}, which failed with "${agentError.message}"`
          : `the keys of the SSH agent at ${login.agent}`),
    ];
    const keyTypes = [login.key?.type, to.inventoryKey?.kind === 'usable' && to.inventoryKey.key.type];
    const otherType = keyTypes.includes('ssh-ed25519')
      ? ' Hosts in FIPS mode refuse Ed25519 keys such as this one, and need an ECDSA or RSA key (ssh-keygen -t ecdsa).'
      : '';
    return failed(
      `refused the login of ${to.user} with ${offeredKeys.filter(Boolean).join(' or ')} ("${why}"). Check that the public key is in that user's authorized_keys file on the host.${otherType} User certificates need ssh.config.${unusedKey}`,
      false,
    );
  }
  if (level === 'client-timeout') {
    return failed(`did not complete the SSH login within ${login.connectTimeoutMs / 1000} s`, true);
  }
  if (level === 'handshake') return failed(`and Nightshift have no SSH algorithm in common: ${why}`, false);
  if (isCoded(error) && error.code === 'ENOTFOUND') {
    const remedy = to.isJump
      ? 'Correct ssh.jump'
      : 'Correct the name, or map it to an address in ssh.addresses';
    return failed(
      `has a name that does not resolve. ${remedy}. Aliases in ~/.ssh/config are not read`,
      false,
    );
  }
  return failed(`cannot be reached: ${why}`, true, describeUnreachable(error, to.port));
}

function describeUnreachable(error: unknown, port: number): string {
  if (isCoded(error) && error.code === 'EAI_AGAIN')
    return 'the name of the host could not be looked up in DNS. Check the name servers, or give the host an address in an inventory or in ssh.addresses';
  const code = isCoded(error) ? ` (${String(error.code)})` : '';
  return `the host cannot be reached on port ${port}${code}. Check that sshd is listening on that port, that no firewall blocks this machine, and that ssh.port, ssh.addresses and ssh.jump are correct`;
}

function isCoded(error: unknown): error is Error & { code: unknown } {
  return error instanceof Error && 'code' in error;
}

/** Falls back to the code: Node's error for several failed addresses has no message. */
function messageOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.message || (isCoded(error) ? String(error.code) : error.name);
}
