/** The configuration and the arguments with which OpenSSH's client is started. Pure functions. */
import type { HostAccess } from '../host.ts';
import { type SshEndpoint, SshError, type SshRoute } from './ssh-connection.ts';

/** It is the default of `ssh.port`, so the site's configuration for OpenSSH may name another. */
const DEFAULT_PORT = 22;
/** A socket's path has at most 107 bytes, of which ssh needs 58 for the name. */
const MAX_FOLDER_BYTES = 49;

export function isPortLeftToOpenSsh(
  { config }: { readonly config?: string | undefined },
  port: number,
): boolean {
  return config !== undefined && port === DEFAULT_PORT;
}

/**
 * Surrounds the site's configuration. The first value of each setting counts, so the site can change only those after
 * it. They are in a file because ssh passes no other options on to the ssh that reaches a jump host.
 */
export function aroundSiteConfig(file: string, defaults: readonly string[] = []): string[] {
  return [
    'Host *',
    'BatchMode yes',
    'StrictHostKeyChecking yes',
    'NoHostAuthenticationForLocalhost no',
    'LogLevel ERROR',
    `Include "${file}"`,
    'Host *',
    'ConnectTimeout 20',
    'ServerAliveInterval 10',
    ...defaults,
    '',
  ];
}

export function canHoldSockets(folder: string): boolean {
  return Buffer.byteLength(folder) <= MAX_FOLDER_BYTES;
}

/** Only jump hosts use them. A connection to any other host belongs to one run. */
export function sharedConnectionsIn(folder: string): string[] {
  if (!canHoldSockets(folder)) return [];
  return ['ControlMaster auto', `ControlPath "${folder}/%C"`, 'ControlPersist 5'];
}

/** ssh offers its connection at `socket`. With ControlPersist, it would discard the errors of a jump host. */
export function offerLoginAt(socket: string): string[] {
  return ['-S', socket, '-oControlMaster=yes', '-oControlPersist=no'];
}

/** ssh logs in by itself if there is no `socket`, or if it gets no session there. */
export function useLoginAt(socket = 'none'): string[] {
  return ['-S', socket, '-oControlMaster=no'];
}

/**
 * The arguments between the configuration file and the remote command.
 *
 * @throws SshError for a name that ssh, or the shell of a ProxyCommand, could take for anything but a name.
 */
export function argumentsFor({ jumps, to }: SshRoute, { jump, keyFile }: HostAccess = {}): string[] {
  return [
    ['-T', '-oRemoteCommand=none', '-oClearAllForwardings=yes'],
    ['-l', checked('user name', to.user)],
    to.port === DEFAULT_PORT ? [] : ['-p', String(to.port)],
    jump === undefined ? [] : ['-J', jumps.map(formatJump).join(',') || 'none'],
    to.keyName === undefined ? [] : [`-oHostKeyAlias=${checked('host name', to.keyName)}`],
    keyFile === undefined ? [] : ['-i', checked('key file', keyFile)],
    ['--', checked('host name', to.host)],
  ].flat();
}

function formatJump({ user, host, port }: SshEndpoint): string {
  const address = host.includes(':') ? `[${checked('host name', host)}]` : checked('host name', host);
  return `${checked('user name', user)}@${address}${port === DEFAULT_PORT ? '' : `:${port}`}`;
}

const PLAIN = {
  'host name': /^[\w:][\w.:-]*$/,
  'user name': /^\w[\w.@-]*$/,
  'key file': /^[\w/~.][\w/.@+-]*$/,
};

function checked(kind: keyof typeof PLAIN, text: string): string {
  if (PLAIN[kind].test(text)) return text;
  throw new SshError(
    `the ${kind} ${JSON.stringify(text)} cannot be used with ssh.config, because it has a character that OpenSSH or a shell could interpret`,
    { retryable: false },
  );
}
