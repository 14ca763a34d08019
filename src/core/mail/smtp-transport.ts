/** Mail transport over SMTP. Its errors say whether a retry may help. */

import { isIP } from 'node:net';
import { hostname } from 'node:os';
import { buffer } from 'node:stream/consumers';
import { domainToASCII } from 'node:url';
import Dkim from 'nodemailer/lib/dkim';
import type { NodemailerError as SmtpError } from 'nodemailer/lib/errors';
import { splitMailbox } from '../../common/text/mail-address.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { secureContextOf } from '../http-client/tls.ts';
import {
  type ComposedMail,
  composeMail,
  MailError,
  type MailHeaders,
  type MailTransport,
} from './mail-message.ts';
import type { AccessToken } from './oauth2.ts';
import {
  abortError,
  ConnectionPool,
  type Envelope,
  type PooledConnection,
  type Relay,
} from './smtp-connections.ts';
import {
  blamesAddressOrMail,
  blamesTransmittedMail,
  isSenderLimit,
  quoteReply,
  showsMisconfiguredRelay,
} from './smtp-status.ts';
import { bounceAddress } from './verp.ts';

export { mailFolder } from './mail-folder.ts';
export type { MailMessage, MailTransport } from './mail-message.ts';

export interface SmtpSettings extends MailHeaders {
  /** `smtps://host[:465]`, or `smtp://host[:25]` with STARTTLS. Without user and password. */
  readonly url: string;
  readonly user?: string;
  readonly password?: string;
  /** In place of the password. */
  readonly accessToken?: AccessToken;
  /** CA certificates (PEM) to trust instead of the system's. Certificates are always verified. */
  readonly ca?: string;
  /**
   * Plain text instead of STARTTLS, for `smtp:` URLs. Default: true on the loopback interface, where certificates rarely
   * match the name; false elsewhere.
   */
  readonly insecure?: boolean;
  /** Envelope sender, to which bounces go. With `verp` it encodes the recipient. */
  readonly bounces?: { readonly address: string; readonly verp: boolean };
  /** Signs every mail; an RSA key in PEM. */
  readonly dkim?: { readonly domain: string; readonly selector: string; readonly key: string };
  /**
   * Timeout for a whole mail, including the relay's scan. Default 100 s, which is less than the two minutes for which the
   * outbox reserves a mail for one sender.
   */
  readonly timeoutMs?: number;
}

const CONNECT_MS = 30_000;
/** nodemailer's codes for failed and broken connections. */
const BROKEN = new Set(['ECONNECTION', 'ETIMEDOUT', 'ESOCKET', 'EDNS', 'ETLS', 'EABORT']);

/**
 * Keeps connections open for some seconds for the next mails. A connection that turns out to be closed before a mail was
 * transmitted is replaced. Wrong settings, and 5xx replies about an address or the mail, are not retryable.
 *
 * @throws MailError if the settings are invalid.
 */
export function smtpTransport(settings: SmtpSettings): MailTransport {
  const relay = relayOf(settings);
  const { bounces, timeoutMs = 100_000 } = settings;
  const connections = new ConnectionPool(relay);
  const sign = signerOf(settings);

  /** Sends to all recipients of the envelope, and returns those that the relay refused. */
  async function sendEnvelope(
    envelope: Envelope,
    bytes: Buffer,
    sending: Sending,
  ): Promise<readonly SmtpError[]> {
    for (let fresh = false; ; fresh = true) {
      const lent = connections.lend({ fresh });
      sending.lent = lent;
      // The timeout expired between two connections.
      if (sending.late !== undefined) lent.breakOff(sending.late);
      try {
        const refused = await lent.send(envelope, bytes);
        lent.giveBack();
        return refused;
      } catch (error) {
        const stale = lent.reused && !lent.handedOver && isBroken(error as SmtpError);
        lent.breakOff(error as Error);
        if (!stale || fresh || sending.late !== undefined) throw error;
      }
    }
  }

  return {
    async send(mail, done = []) {
      const message = await composeMail(mail, settings);
      const to = message.to.filter((address) => !done.includes(address));
      if (to.length === 0) return;
      const bytes = await sign(message.bytes);
      const tally: Tally = { message, relay: relay.name, to, has: [], refused: [] };
      const sending: Sending = {};
      const timer = setTimeout(() => {
        sending.late = abortError(`sending took longer than ${timeoutMs / 1000} s`, 'ECONNECTION');
        sending.lent?.breakOff(sending.late);
      }, timeoutMs);
      try {
        for (const envelope of envelopesOf({ ...message, to }, bounces)) {
          const refused = await sendEnvelope(envelope, bytes, sending);
          const without = refused.map(({ recipient }) => recipient);
          tally.refused.push(...refused);
          tally.has.push(...envelope.to.filter((address) => !without.includes(address)));
        }
      } catch (error) {
        throw failure(error as SmtpError, tally, sending.lent);
      } finally {
        clearTimeout(timer);
      }
      if (tally.refused.length > 0) throw refusal(tally);
    },
    async verify() {
      const lent = connections.lend({ fresh: true });
      await lent.open().catch((error: Error) => {
        lent.breakOff(error);
        throw error;
      });
      lent.giveBack();
    },
    close() {
      connections.close();
    },
  };
}

/** A mail that is being sent: its current connection, and the error once its timeout has expired. */
interface Sending {
  lent?: PooledConnection;
  late?: SmtpError;
}

/** Replies of the relay so far. */
interface Tally {
  readonly message: ComposedMail;
  readonly relay: string;
  /** Recipients of this try. */
  readonly to: readonly string[];
  readonly has: string[];
  readonly refused: SmtpError[];
}

/** With VERP, one envelope per recipient. */
function envelopesOf({ from, to }: ComposedMail, bounces: SmtpSettings['bounces']): readonly Envelope[] {
  if (bounces === undefined) return [{ from, to }];
  if (!bounces.verp) return [{ from: bounces.address, to }];
  return to.map((reader) => ({ from: bounceAddress(bounces.address, reader), to: [reader] }));
}

function signerOf({ dkim }: SmtpSettings): (bytes: Buffer) => Promise<Buffer> {
  if (dkim === undefined) return (bytes) => Promise.resolve(bytes);
  const options = { domainName: dkim.domain, keySelector: dkim.selector, privateKey: dkim.key };
  return async (bytes) => {
    const signed = await buffer(new Dkim(options).sign(bytes));
    // nodemailer silently skips a key that cannot sign.
    if (signed.length > bytes.length) return signed;
    throw new MailError('mail.dkim: signing failed; the key must be an RSA key in PEM format', {
      retryable: false,
      forAll: true,
    });
  };
}

function relayOf({ url, from, user, password, accessToken, ca, insecure, timeoutMs }: SmtpSettings): Relay {
  const parsed = URL.parse(url);
  if (!parsed || !/^smtps?:$/.test(parsed.protocol) || parsed.hostname === '') {
    throw wrong('the URL must have the form smtps://host or smtp://host:port');
  }
  if (parsed.username || parsed.password)
    throw wrong('set user and password with their own keys, not in the URL');
  if ((user === undefined) !== ((password ?? accessToken) === undefined))
    throw wrong('set both user and password, or neither');
  const secure = parsed.protocol === 'smtps:';
  const host = parsed.hostname.replaceAll(/[[\]]/g, '');
  const port = Number(parsed.port || (secure ? 465 : 25));
  const loopback = /^(localhost|127(\.\d+){3}|::1)$/.test(host);
  const plain = !secure && (insecure ?? loopback);
  return {
    name: `${parsed.hostname}:${port}`,
    ...(user !== undefined && password !== undefined && { login: { user, password } }),
    ...(user !== undefined && accessToken !== undefined && { login: { user, accessToken } }),
    options: {
      name: greetingName(hostname(), from),
      host,
      port,
      secure,
      ignoreTLS: plain,
      requireTLS: !secure && !plain,
      ...(!plain && { tls: ca === undefined ? { secureContext: secureContextOf({}) } : { ca } }),
      allowInternalNetworkInterfaces: loopback,
      connectionTimeout: CONNECT_MS,
      greetingTimeout: CONNECT_MS,
      ...(timeoutMs !== undefined && { socketTimeout: timeoutMs }),
    },
  };
}

/** On a machine without a domain, nodemailer would greet with `[127.0.0.1]`, which some relays refuse. */
export function greetingName(machine: string, from: string): string {
  const hasDomain = machine.includes('.') && isIP(machine) === 0;
  const senderDomain = splitMailbox(from).address.split('@').at(-1) ?? '';
  return hasDomain ? machine : domainToASCII(senderDomain);
}

function wrong(what: string): MailError {
  return new MailError(`mail.smtp: ${what}`, { retryable: false });
}

function failure(error: SmtpError, tally: Tally, lent: PooledConnection | undefined): MailError {
  const { message, relay, to, has } = tally;
  const said = error.responseCode !== undefined;
  const knownOutcome = has.length > 0 ? 'partly sent' : 'not sent';
  const failed = (
    why: string,
    how: { retryable: boolean; unknown?: true; forAll?: boolean; isUnseen?: boolean; blocked?: string[] },
  ) =>
    new MailError(
      joinClauses(`sending the mail ${message.id} to ${to.join(', ')} through ${relay} failed`, why),
      {
        ...how,
        outcome: how.unknown ? 'unknown' : knownOutcome,
        taken: has,
        refused: permanentRefusals(tally.refused),
        cause: error,
      },
    );
  if (lent?.handedOver && !said)
    return failed(`the connection broke before the relay confirmed the mail (${error.message})`, {
      retryable: true,
      unknown: true,
    });
  // The relay refused the session, so other mails would fail in the same way.
  const forAll = lent?.entered === false && error.code !== 'EABORT';
  if (error.code === 'ETLS' && said && !isTemporary(error)) {
    return failed(
      `the relay refused STARTTLS (${replyOf(error)}). Enable STARTTLS on the relay, or use smtps://`,
      {
        retryable: false,
        forAll,
        isUnseen: forAll,
      },
    );
  }
  if (/CERT|ISSUER|SIGNATURE/.test(error.originalCode ?? '')) {
    return failed(`its certificate is not trusted: ${error.message}`, {
      retryable: false,
      forAll,
      isUnseen: forAll,
    });
  }
  const isBlocked = !forAll && isUnexplained(error);
  // The relay has not seen a recipient yet, so only the size can be a fault of this mail.
  const refusesSender = said && error.command === 'MAIL FROM' && error.responseCode !== 552;
  return failed(said ? `the relay answered "${replyOf(error)}"` : replyOf(error), {
    retryable: said ? isTemporary(error) || isBlocked || refusesSender : isBroken(error),
    forAll: forAll || refusesSender || isOverLimit(error) || error.responseCode === 421,
    isUnseen: forAll || refusesSender,
    blocked: isBlocked ? to.filter((address) => !has.includes(address)) : [],
  });
}

/** The relay replied for all recipients, and refused at least one. */
function refusal({ message, relay, has, refused }: Tally): MailError {
  const why =
    has.length === 0
      ? `${relay} refused the mail ${message.id} for ${listed(refused)}`
      : `${relay} accepted the mail ${message.id} for ${has.join(', ')}, but not for ${listed(refused)}`;
  return new MailError(why, {
    retryable: !refused.every(isFinal),
    forAll: refused.some(isOverLimit),
    outcome: has.length > 0 ? 'partly sent' : 'not sent',
    taken: has,
    refused: permanentRefusals(refused),
    blocked: refused.filter(isUnexplained).map(({ recipient = '' }) => recipient),
  });
}

function permanentRefusals(refused: readonly SmtpError[]): MailError['refused'] {
  return refused
    .filter(isFinal)
    .map((error) => ({ address: error.recipient ?? '', reply: quoteReply(replyOf(error)) }));
}

function isBroken(error: SmtpError): boolean {
  return error.responseCode === 421 || (error.responseCode === undefined && BROKEN.has(error.code ?? ''));
}

/** RFC 5321, 4.2.1: 4xx replies are temporary, 5xx replies permanent. A sender's quota passes, whatever its code. */
function isTemporary(error: SmtpError): boolean {
  return (error.responseCode !== undefined && error.responseCode < 500) || isOverLimit(error);
}

/** A refusal that blames neither the address nor the mail. The relay may be giving it to everybody. */
function isUnexplained(error: SmtpError): boolean {
  if (error.responseCode === undefined) return false;
  const reply = replyOf(error);
  if (isTemporary(error)) return showsMisconfiguredRelay(reply);
  return !(error.command === 'DATA' ? blamesTransmittedMail(reply) : blamesAddressOrMail(reply));
}

function isFinal(error: SmtpError): boolean {
  return !isTemporary(error) && !isUnexplained(error);
}

function isOverLimit({ response = '' }: SmtpError): boolean {
  return isSenderLimit(response);
}

function listed(refused: readonly SmtpError[]): string {
  return refused.map((error) => `${error.recipient} (${replyOf(error)})`).join(', ');
}

/** The relay's reply on one line, or the error message if there was none. */
function replyOf(error: SmtpError): string {
  return (error.response ?? error.message).replaceAll(/\s+/g, ' ').trim();
}
