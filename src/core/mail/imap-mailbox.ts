/** IMAP client that reads and watches a mailbox. Implements the `Mailbox` port. */

import { setTimeout as pause } from 'node:timers/promises';
import { type FetchMessageObject, type FetchQueryObject, ImapFlow, type ImapFlowError } from 'imapflow';
import { isRetryable, messageOf } from '../../common/errors.ts';
import { formatDuration } from '../../common/format.ts';
import { joinClauses } from '../../common/text/sentence.ts';
import { type Backoff, backoffMs } from '../../common/time/backoff.ts';
import { HOUR_MS } from '../../common/time/duration.ts';
import { secureContextOf } from '../http-client/tls.ts';
import type { Mailbox, MailboxCursor, MailboxPage, MailboxWatcher, PageLimits } from './mailbox.ts';
import type { AccessToken } from './oauth2.ts';
import { quoteReply } from './smtp-status.ts';

export interface MailboxSettings {
  /** Name in the configuration, for messages. */
  readonly name: string;
  /** `imaps://host[:993]`, or `imap://host[:143]` with STARTTLS; never without TLS. */
  readonly url: string;
  readonly user: string;
  /** A function is called before each login, so that a long `watch` survives a change of the password. */
  readonly password?: string | (() => Promise<string>);
  /** In place of the password. */
  readonly accessToken?: AccessToken;
  /** Default: INBOX. */
  readonly folder?: string;
  /** CA certificates (PEM) to trust instead of the system's. Certificates are always verified. */
  readonly ca?: string;
  /** How often to poll in addition to IDLE, in ms. Default: 5 minutes. Must be less than 29 minutes, the limit for IDLE. */
  readonly pollMs?: number;
  /** Exponential backoff. Default: 1 s to 5 minutes after a broken connection, 5 minutes to 6 hours after a refused login. */
  readonly pauses?: { readonly broken: Backoff; readonly login: Backoff };
}

const POLL_MS = 5 * 60_000;
const CONNECT_MS = 30_000;
const PAUSES = {
  broken: { firstMs: 1000, maxMs: 5 * 60_000 },
  // Some servers lock an account after a few wrong passwords.
  login: { firstMs: 5 * 60_000, maxMs: 6 * HOUR_MS },
};
/** Limits the memory that a faulty server can use. */
const MOST_RESPONSE = 64 * 1024 * 1024;

/** What `markOf` needs. */
const MARK = { internalDate: true, envelope: true };

/** A mailbox that could not be read. */
class MailboxError extends Error {
  override readonly name = 'MailboxError';
  readonly retryable: boolean;

  constructor(message: string, how: { readonly retryable: boolean; readonly cause?: unknown }) {
    super(message, { cause: how.cause });
    this.retryable = how.retryable;
  }
}

/** @throws MailboxError if the settings are invalid. */
export function imapMailbox(settings: MailboxSettings): Mailbox {
  const connection = new ImapConnection(settings);
  const { folder = 'INBOX', pollMs = POLL_MS, pauses = PAUSES } = settings;

  /** Opens the folder, runs `work`, and turns all errors into `MailboxError`. */
  async function withFolder<T>(signal: AbortSignal, work: (client: ImapFlow) => Promise<T>): Promise<T> {
    const client = await connection.open(signal);
    const leave = (): void => client.close();
    signal.addEventListener('abort', leave);
    try {
      await client.mailboxOpen(folder, { readOnly: true });
      return await work(client);
    } catch (error) {
      signal.throwIfAborted();
      throw connection.failure(error as ImapFlowError);
    } finally {
      signal.removeEventListener('abort', leave);
      client.close();
    }
  }

  return {
    read: (after, limits) => withFolder(limits.signal, (client) => readPage(client, after, limits)),

    async watch(watcher: MailboxWatcher) {
      const { signal } = watcher;
      let failures = 0;
      while (!signal.aborted) {
        try {
          await withFolder(signal, async (client) => {
            failures = 0;
            watcher.tell();
            await listen(client, watcher, { name: settings.name, pollMs });
          });
        } catch (error) {
          if (signal.aborted) return;
          watcher.troubled(error as Error);
        }
        failures += 1;
        await pause(backoffMs(pauses.broken, failures), undefined, { signal }).catch(() => {});
      }
    },
  };
}

async function readPage(
  client: ImapFlow,
  after: MailboxCursor | undefined,
  { most, maxBytes }: PageLimits,
): Promise<MailboxPage> {
  if (!client.mailbox) throw new Error('the folder could not be opened');
  const { uidValidity, exists } = client.mailbox;
  const same = after?.uidValidity === String(uidValidity) && !(await isRestored(client, after));
  const from = same ? after.uid : 0;
  const found =
    exists === 0 ? [] : await client.search({ uid: `${from + 1}:*` }, { uid: true, strict: true });
  // For a refusal, imapflow returns false instead of throwing.
  if (!found) throw new Error('the search for new mails failed on the server');
  // `n:*` always matches the last mail of the mailbox, even if its UID is below n.
  const uids = found.filter((uid) => uid > from).toSorted((a, b) => a - b);
  const page = uids.slice(0, most);
  const mails: MailboxPage['mails'][number][] = [];
  // Exchange reports the size of a mail in its store, so only one more byte shows that a mail is cut.
  const query = { ...MARK, uid: true, source: { start: 0, maxLength: maxBytes + 1 } };
  const marks = new Map([[from, same ? after.mark : undefined]]);
  for (const mail of await fetchMails(client, page, query)) {
    const raw = mail.source ?? Buffer.alloc(0);
    const receivedAt = new Date(mail.internalDate ?? 0);
    marks.set(mail.uid, markOf(mail));
    mails.push({ uid: mail.uid, receivedAt, raw: raw.subarray(0, maxBytes), isCut: raw.length > maxBytes });
  }
  // Otherwise the cursor would pass unread mails.
  if (page.length > 0 && mails.length === 0) throw new Error('the server did not send the new mails');
  const uid = page.at(-1) ?? from;
  const mark = marks.get(uid);
  return {
    mails: mails.toSorted((a, b) => a.uid - b.uid),
    cursor: { uidValidity: String(uidValidity), uid, ...(mark !== undefined && { mark }) },
    more: uids.length > page.length,
    renumbered: after !== undefined && !same,
  };
}

/** A mailbox that is restored from a backup keeps its UIDVALIDITY, and gives the UIDs of the lost mails to new ones. */
async function isRestored(client: ImapFlow, { uid, mark }: MailboxCursor): Promise<boolean> {
  const { uidNext = Infinity, exists = 0 } = client.mailbox || {};
  if (uidNext <= uid) return true;
  if (mark === undefined || exists === 0) return false;
  const [last] = await fetchMails(client, [uid], MARK);
  // A stored mark may end in a size, which can change.
  return last !== undefined && !markOf(last).startsWith(mark.replace(/ \d+$/, ' '));
}

async function fetchMails(
  client: ImapFlow,
  uids: readonly number[],
  query: FetchQueryObject,
): Promise<FetchMessageObject[]> {
  if (uids.length === 0) return [];
  // `fetchAll`, because a `for await` over `fetch` that stops early would block the connection.
  const answers = await client.fetchAll(uids.join(), query, { uid: true });
  // The server also reports flags that another client has changed meanwhile.
  return answers.filter(({ internalDate, source }) => internalDate !== undefined || source !== undefined);
}

function markOf({ internalDate = '', envelope }: FetchMessageObject): string {
  return `${new Date(internalDate).getTime()} ${envelope?.messageId ?? ''}`;
}

/** Notifies the watcher of new mails until the connection breaks. */
async function listen(
  client: ImapFlow,
  watcher: MailboxWatcher,
  { name, pollMs }: Required<Pick<MailboxSettings, 'name' | 'pollMs'>>,
): Promise<void> {
  client.on('exists', ({ count, prevCount }) => {
    if (count > prevCount) watcher.tell();
  });
  const closed = new AbortController();
  client.once('close', () => closed.abort());
  const refusal = `the server of the mailbox ${name} has refused IDLE, so new mails may be noticed up to ${formatDuration(pollMs)} late`;
  const idle = async (): Promise<void> => {
    if ((await client.idle()) === false && client.usable)
      watcher.troubled(new MailboxError(refusal, { retryable: true }));
  };
  const poll = async (): Promise<void> => {
    await pause(pollMs, undefined, { signal: closed.signal });
    // NOOP ends the IDLE. This detects a dead connection and keeps within the limit for IDLE.
    await client.noop();
  };
  // However soon an IDLE ends, the next one waits for the poll.
  while (client.usable) await Promise.all([idle(), poll()]).catch(() => client.close());
  throw new Error('the connection was closed');
}

/** Connects and logs in. After a refused login, waits for the backoff or a new password before the next try. */
class ImapConnection {
  readonly #settings: MailboxSettings;
  readonly #at: string;
  readonly #login: Backoff;
  #refusals = 0;
  #notBefore = 0;
  #refusal = '';
  #secret = '';

  constructor(settings: MailboxSettings) {
    this.#settings = settings;
    this.#login = (settings.pauses ?? PAUSES).login;
    const url = URL.parse(settings.url);
    if (!url || !/^imaps?:$/.test(url.protocol) || url.hostname === '')
      throw this.#wrong('the URL must have the form imaps://host or imap://host:port');
    if (url.username || url.password)
      throw this.#wrong('set user and password with their own keys, not in the URL');
    this.#at = `the mailbox ${settings.name} (${url.hostname}${url.port === '' ? '' : `:${url.port}`}, ${settings.folder ?? 'INBOX'})`;
  }

  async open(signal: AbortSignal): Promise<ImapFlow> {
    const current = await this.#currentSecret();
    if (current !== this.#secret) this.#notBefore = 0;
    this.#secret = current;
    signal.throwIfAborted();
    const waitMs = this.#notBefore - Date.now();
    if (waitMs > 0) {
      const next = new Date(this.#notBefore).toISOString();
      throw new MailboxError(`${this.#at}: ${this.#refusal}; the next attempt will not be before ${next}`, {
        retryable: false,
      });
    }
    const client = this.#client();
    // Connection errors are thrown by the command that fails.
    client.on('error', () => {});
    const leave = (): void => client.close();
    signal.addEventListener('abort', leave);
    try {
      await client.connect();
      this.#refusals = 0;
      return client;
    } catch (error) {
      client.close();
      signal.throwIfAborted();
      throw this.failure(error as ImapFlowError);
    } finally {
      signal.removeEventListener('abort', leave);
    }
  }

  /** Describes what failed, and whether a retry may help. */
  failure(error: ImapFlowError): MailboxError {
    const said = quoteReply(error.responseText ?? error.message);
    const failed = (why: string, retryable: boolean) =>
      new MailboxError(joinClauses(`${this.#at} cannot be read`, why), { retryable, cause: error });
    if (error.authenticationFailed && error.serverResponseCode !== 'UNAVAILABLE') {
      this.#refusals += 1;
      this.#notBefore = Date.now() + backoffMs(this.#login, this.#refusals);
      this.#refusal = `the login of ${this.#settings.user} was refused (${said})`;
      return failed(this.#refusal, false);
    }
    if (/CERT|ISSUER|SIGNATURE/.test(error.code ?? '')) {
      return failed(`its certificate is not trusted: ${error.message}`, false);
    }
    if (error.mailboxMissing || error.serverResponseCode === 'NONEXISTENT') {
      return failed(`the folder does not exist (${said})`, false);
    }
    return failed(error.code === undefined ? said : `${said} (${error.code})`, true);
  }

  async #currentSecret(): Promise<string> {
    const { password = '', accessToken } = this.#settings;
    if (accessToken === undefined) return typeof password === 'string' ? password : password();
    const isRetryDue = this.#refusals > 0 && Date.now() >= this.#notBefore;
    return accessToken(isRetryDue).catch((error: unknown) => {
      throw new MailboxError(joinClauses(`${this.#at} cannot be read`, messageOf(error)), {
        retryable: isRetryable(error),
        cause: error,
      });
    });
  }

  #client(): ImapFlow {
    const { url, user, accessToken, ca } = this.#settings;
    const { protocol, hostname, port } = new URL(url);
    const secure = protocol === 'imaps:';
    return new ImapFlow({
      host: hostname.replaceAll(/[[\]]/g, ''),
      port: Number(port || (secure ? 993 : 143)),
      secure,
      ...(!secure && { doSTARTTLS: true }),
      auth: accessToken ? { user, accessToken: this.#secret } : { user, pass: this.#secret },
      tls: ca === undefined ? { secureContext: secureContextOf({}) } : { ca },
      logger: false,
      disableAutoIdle: true,
      connectionTimeout: CONNECT_MS,
      maxResponseSize: MOST_RESPONSE,
      maxLiteralSize: MOST_RESPONSE,
    });
  }

  #wrong(what: string): MailboxError {
    return new MailboxError(`mailboxes.${this.#settings.name}.imap: ${what}`, { retryable: false });
  }
}
