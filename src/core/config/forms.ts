/**
 * Validates the format of settings. Each `…Fault` function returns the error, or undefined if the text is
 * valid.
 */
import { createHash, createPrivateKey } from 'node:crypto';
import { isIPv4 } from 'node:net';
import { isAbsolute } from 'node:path';
import { isMailAddress, splitMailbox } from '../../common/text/mail-address.ts';
import { quoteValue } from '../../common/validation-messages.ts';

export { daysFault, parseDays, timeFault, zoneFault } from '../../common/time/time-forms.ts';

export function addressFault(address: string): string | undefined {
  return isMailAddress(address) ? undefined : `${quoteValue(address)} is not a valid mail address`;
}

/** A mail address, optionally with a name before it. */
export function mailboxFault(mailbox: string): string | undefined {
  if (isMailAddress(splitMailbox(mailbox).address)) return undefined;
  return `${quoteValue(mailbox)} is not a valid sender (Name <name@example.org>)`;
}

/** Tokens from examples, and those that are easily guessed. The empty one results from an unset variable. */
const KNOWN_TOKENS = ['', 'test', 'token', 'secret', 'password', 'changeme', 'admin', 'nightshift', '123456'];

export function digestFault(digest: string): string | undefined {
  if (!/^[0-9a-f]{64}$/.test(digest))
    return 'is not a valid SHA-256 digest of a token (64 characters, 0–9 and a–f)';
  const known = KNOWN_TOKENS.find((token) => createHash('sha256').update(token).digest('hex') === digest);
  if (known === undefined) return undefined;
  return `is the digest of ${known === '' ? 'an empty string' : `"${known}"`}, which is easy to guess; create a secure token with \`nightshift token NAME\``;
}

export function listenFault(listen: string): string | undefined {
  const { host, port } = parseListen(listen);
  return host !== '' && port <= 65_535
    ? undefined
    : `${quoteValue(listen)} is not a valid address:port (127.0.0.1:7460)`;
}

/** `[::1]:7460` is host `::1`; the host is empty if the text is invalid. */
export function parseListen(listen: string): { readonly host: string; readonly port: number } {
  const [, bracketed, plain, port] = /^(?:\[([^\]]+)\]|([^:]+)):(\d{1,5})$/.exec(listen) ?? [];
  return { host: bracketed ?? plain ?? '', port: Number(port) };
}

/** True if the address can be reached only from this machine. */
export function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || (isIPv4(host) && host.startsWith('127.'));
}

/** A URL without a password, or the path of a socket. */
export function redisFault(url: string): string | undefined {
  return isAbsolute(url) ? undefined : urlFault(url, ['redis:', 'rediss:']);
}

export function isRedis(url: string): boolean {
  return isAbsolute(url) || ['redis:', 'rediss:'].includes(URL.parse(url)?.protocol ?? '');
}

export function smtpFault(url: string): string | undefined {
  return urlFault(url, ['smtp:', 'smtps:']);
}

export function imapFault(url: string): string | undefined {
  const fault = urlFault(url, ['imap:', 'imaps:']);
  if (fault !== undefined || URL.parse(url)?.username === '') return fault;
  return 'must not contain a user name; set `user` and `password` instead';
}

/** A domain name, or a part of one. */
export function hostFault(host: string): string | undefined {
  const isHost = host.length <= 253 && /^[\w-]{1,63}(\.[\w-]{1,63})*$/.test(host);
  return isHost ? undefined : `${quoteValue(host)} is not a valid domain name (example.org)`;
}

/** A List-Id as in RFC 2919, optionally with a description. */
export function listIdFault(given: string): string | undefined {
  const isListId = /^[^<>\p{Cc}]{0,100}<[\w-]+(\.[\w-]+)+>$/u.test(given);
  return isListId
    ? undefined
    : `${quoteValue(given)} is not a valid List-Id (Cloud patching <patching.example.org>)`;
}

/** A key for signing mails. */
export function rsaKeyFault(pem: string): string | undefined {
  try {
    const type = createPrivateKey(pem).asymmetricKeyType;
    return type === 'rsa'
      ? undefined
      : `refers to a key of type ${type}, but signing mails requires an RSA key`;
  } catch {
    return 'does not refer to a private key in PEM format';
  }
}

/** A URL that is encrypted, or on this machine. */
export function webFault(given: string): string | undefined {
  const url = URL.parse(given);
  if (!url || !['http:', 'https:'].includes(url.protocol)) return urlFault(given, ['https:']);
  if (url.username !== '' || url.password !== '')
    return 'must not contain a user name; put a token in the path or query instead';
  const isOpen = url.protocol === 'http:' && !isLoopback(url.hostname.replaceAll(/[[\]]/g, ''));
  return isOpen
    ? `${quoteValue(given)} is not encrypted; use https://, because http:// is allowed only for localhost`
    : undefined;
}

/** The address under which people open the daemon's pages. Links are made by appending a path to it. */
export function publicUrlFault(given: string): string | undefined {
  const url = URL.parse(given);
  if (url && (url.username !== '' || url.password !== '' || /[?#]/.test(given)))
    return 'must not contain a user, a query or a fragment (https://nightshift.example.org)';
  return webFault(given);
}

/** A URL without a secret, which may be unencrypted. */
export function httpFault(given: string): string | undefined {
  const fault = urlFault(given, ['http:', 'https:']);
  if (fault !== undefined || URL.parse(given)?.username === '') return fault;
  return 'must not contain a user name; set `user` and `password` instead';
}

function urlFault(given: string, protocols: readonly string[]): string | undefined {
  const url = URL.parse(given);
  const forms = protocols.map((protocol) => `${protocol}//…`).join(' or ');
  if (!url || !protocols.includes(url.protocol))
    return `${quoteValue(given)} is not a valid URL of the form ${forms}`;
  const hasPassword = url.password !== '' || url.searchParams.has('sentinel_password');
  return hasPassword ? 'contains a password, which must not be written in this file' : undefined;
}
