/**
 * Connection pool for an SMTP relay that knows how far a mail got when its connection broke.
 *
 * nodemailer's pool reports the same error whether the connection broke at EHLO, at RCPT or after the final dot.
 * The outbox must tell these apart: it pauses all mail in the first case, retries freely in the second, and sends at most
 * one more copy in the third.
 */
import { Readable } from 'node:stream';
import { callbackify } from 'node:util';
import type { NodemailerError as SmtpError } from 'nodemailer/lib/errors';
import SMTPConnection, {
  type SMTPConnectionOptions,
  type SMTPConnectionSendInfo,
} from 'nodemailer/lib/smtp-connection';
import XOAuth2 from 'nodemailer/lib/xoauth2';
import type { AccessToken } from './oauth2.ts';

export interface Relay {
  /** `relay.example.org:465` */
  readonly name: string;
  readonly options: SMTPConnectionOptions;
  readonly login?: { readonly user: string } & (
    | { readonly password: string }
    | { readonly accessToken: AccessToken }
  );
}

export interface Envelope {
  readonly from: string;
  readonly to: readonly string[];
}

/** A connection that carries one mail at a time. */
export interface PooledConnection {
  /** It has sent mails before, so the relay may have closed it by now. */
  readonly reused: boolean;
  /**
   * Resolves with the errors for recipients that the relay refused. Rejects with other errors of the relay or the network;
   * `handedOver` then says whether the relay may have the mail.
   */
  send(envelope: Envelope, bytes: Buffer): Promise<readonly SmtpError[]>;
  /** Connects and logs in without sending a mail. */
  open(): Promise<void>;
  /** The whole mail was transmitted after DATA. */
  readonly handedOver: boolean;
  /** Connected, and logged in if a user is configured. */
  readonly entered: boolean;
  /** Aborts the current mail and closes the connection. */
  breakOff(why: Error): void;
  /** Returns the connection to the pool if it is still usable. */
  giveBack(): void;
}

/** Relays close idle connections, and limit the number of mails per connection. */
const IDLE_MS = 5000;
const MOST_MAILS = 100;

/** Connection pool. Reuses idle connections before it opens new ones. */
export class ConnectionPool {
  readonly #relay: Relay;
  readonly #idle: RelayConnection[] = [];
  readonly #lent = new Set<RelayConnection>();

  constructor(relay: Relay) {
    this.#relay = relay;
  }

  /** An idle connection, or a new one, which connects at its first use. `fresh` closes all idle ones, which proved stale. */
  lend({ fresh = false }: { readonly fresh?: boolean } = {}): PooledConnection {
    if (fresh) for (const kept of this.#idle.splice(0)) kept.close();
    const connection = this.#idle.pop() ?? new RelayConnection(this.#relay, (one) => this.#settle(one));
    connection.leaveIdle();
    this.#lent.add(connection);
    return connection;
  }

  close(): void {
    for (const kept of this.#idle.splice(0)) kept.close();
    for (const lent of this.#lent) lent.breakOff(abortError('sending was aborted', 'EABORT'));
  }

  /** Adds a returned connection to the idle ones; removes a closed one. */
  #settle(connection: RelayConnection): void {
    this.#lent.delete(connection);
    const at = this.#idle.indexOf(connection);
    if (connection.usable && at === -1) this.#idle.push(connection);
    if (!connection.usable && at !== -1) this.#idle.splice(at, 1);
  }
}

class RelayConnection implements PooledConnection {
  readonly #relay: Relay;
  readonly #smtp: SMTPConnection;
  readonly #settled: (connection: RelayConnection) => void;
  readonly #broken = Promise.withResolvers<never>();
  #mails = 0;
  #open = false;
  #closed = false;
  #body: Readable | undefined;
  #idle: NodeJS.Timeout | undefined;

  constructor(relay: Relay, settled: (connection: RelayConnection) => void) {
    this.#relay = relay;
    this.#settled = settled;
    this.#smtp = new SMTPConnection(relay.options);
    // Prevents an unhandled rejection if it breaks while idle.
    this.#broken.promise.catch(() => {});
    this.#smtp.on('error', (error) => this.breakOff(error));
    this.#smtp.once('end', () => this.close());
  }

  get usable(): boolean {
    return !this.#closed && this.#mails < MOST_MAILS;
  }
  get reused(): boolean {
    return this.#mails > 0;
  }
  get entered(): boolean {
    return this.#open;
  }
  get handedOver(): boolean {
    return this.#body?.readableEnded ?? false;
  }

  async send({ from, to }: Envelope, bytes: Buffer): Promise<readonly SmtpError[]> {
    const body = new Readable({
      read() {
        this.push(bytes);
        this.push(null);
      },
    });
    this.#body = body;
    const transmit = async (): Promise<readonly SmtpError[]> => {
      if (!this.#open) await this.#begin();
      const envelope = { from, to: [...to], size: bytes.length };
      const info = await answer<SMTPConnectionSendInfo>((done) => this.#smtp.send(envelope, body, done));
      return info?.rejectedErrors ?? [];
    };
    try {
      return await Promise.race([this.#broken.promise, transmit()]);
    } catch (error) {
      const refused = (error as SmtpError).rejectedErrors;
      if (refused === undefined) throw error;
      // The transaction is still open, so reset it before the next mail.
      await Promise.race([this.#broken.promise, answer((done) => this.#smtp.reset(done))]).catch(() =>
        this.close(),
      );
      return refused;
    } finally {
      this.#mails += 1;
    }
  }

  open(): Promise<void> {
    return Promise.race([this.#broken.promise, this.#begin()]);
  }

  async #begin(): Promise<void> {
    const { login } = this.#relay;
    await answer((done) => this.#smtp.connect(done));
    if (login !== undefined) {
      if (!this.#smtp.allowsAuth) {
        throw Object.assign(new Error('the relay does not offer authentication, but a user is configured'), {
          code: 'EAUTH',
        });
      }
      await answer((done) => this.#smtp.login(credentialsOf(login), done));
    }
    this.#open = true;
  }

  breakOff(why: Error): void {
    this.#broken.reject(why);
    this.close();
  }

  giveBack(): void {
    if (!this.usable) return this.close();
    this.#idle = setTimeout(() => this.close(), IDLE_MS);
    // Idle connections must not keep the process alive.
    this.#idle.unref();
    this.#settled(this);
  }

  leaveIdle(): void {
    clearTimeout(this.#idle);
  }

  close(): void {
    if (this.#closed) return;
    this.leaveIdle();
    this.#closed = true;
    this.#smtp.close();
    this.#settled(this);
  }
}

/** If the relay refuses a token, nodemailer asks for a new one and tries once more. */
function credentialsOf({ user, ...login }: NonNullable<Relay['login']>) {
  if ('password' in login) return { user, pass: login.password };
  const provisionCallback = callbackify((_user: string, renew: boolean) => login.accessToken(renew));
  const oauth2 = new XOAuth2({ user, provisionCallback });
  return { user, oauth2 };
}

/** Error for a connection that we close ourselves. `EABORT`: the transport is closing. */
export function abortError(why: string, code: 'ECONNECTION' | 'EABORT'): SmtpError {
  return Object.assign(new Error(why), { code });
}

function answer<T>(ask: (done: (error?: Error | null, value?: T) => void) => void): Promise<T | undefined> {
  const { promise, resolve, reject } = Promise.withResolvers<T | undefined>();
  ask((error, value) => (error ? reject(error) : resolve(value)));
  return promise;
}
