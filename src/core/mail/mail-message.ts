/** Composes outgoing mails: bytes and envelope. Throws an error that lists all faults of an invalid mail. */
import { createHash } from 'node:crypto';
import addressparser from 'nodemailer/lib/addressparser';
import MailComposer from 'nodemailer/lib/mail-composer';
import { isMailAddress, splitMailbox } from '../../common/text/mail-address.ts';

export interface MailMessage {
  /** With or without angle brackets. Identifies a mail that is delivered twice. */
  readonly messageId: string;
  /** Default: the sender of the transport. */
  readonly from?: string;
  /** One address each, `a@example.org` or `Ann <a@example.org>`. */
  readonly to: readonly string[];
  readonly subject: string;
  readonly text: string;
  readonly html?: string;
  readonly attachments?: readonly {
    readonly fileName: string;
    readonly type: string;
    readonly content: string;
  }[];
  /** Further headers. `Date` defaults to the time of sending. */
  readonly headers?: Readonly<Record<string, string>>;
}

/** Headers that all mails of a transport share. */
export interface MailHeaders {
  /** `Cloud patching <patching@example.org>` */
  readonly from: string;
  /** Lets recipients filter the mails: `Cloud patching <patching.example.org>`, RFC 2919. */
  readonly listId?: string;
}

/** Mail transport: SMTP or a folder. */
export interface MailTransport {
  /**
   * Resolves once the mail is accepted for all recipients, except those in `done`: an earlier try delivered it to them or
   * was refused permanently. Sending twice delivers two mails with the same Message-ID; a folder keeps one.
   *
   * @throws MailError
   */
  send(mail: MailMessage, done?: readonly string[]): Promise<void>;
  /** Connects to the relay and logs in, without sending. Absent if there is no relay. Errors have nodemailer's `code`. */
  verify?(): Promise<void>;
  /** Aborts mails that are being sent. */
  close(): void;
}

/** A mail was not sent, was sent to some recipients only, or its outcome is unknown. */
export class MailError extends Error {
  override readonly name = 'MailError';
  readonly retryable: boolean;
  /** `unknown`: the connection broke after the mail was transmitted and before the relay replied. */
  readonly outcome: 'not sent' | 'partly sent' | 'unknown';
  /** Any other mail would fail, too: the relay is down, or refuses the login. */
  readonly forAll: boolean;
  /** The try has failed before the relay saw a recipient or the text. */
  readonly isUnseen: boolean;
  /** Recipients for whom the relay accepted the mail in this try. */
  readonly taken: readonly string[];
  /** Recipients that the relay refused permanently, with its reply to RCPT. */
  readonly refused: readonly { readonly address: string; readonly reply: string }[];
  /** Recipients that the relay refused without blaming their address or the mail. They are tried again. */
  readonly blocked: readonly string[];

  constructor(
    message: string,
    how: Pick<MailError, 'retryable'> &
      Partial<Pick<MailError, 'outcome' | 'forAll' | 'isUnseen' | 'taken' | 'refused' | 'blocked' | 'cause'>>,
  ) {
    super(message, 'cause' in how ? { cause: how.cause } : {});
    this.retryable = how.retryable;
    this.outcome = how.outcome ?? 'not sent';
    this.forAll = how.forAll ?? false;
    this.isUnseen = how.isUnseen ?? false;
    this.taken = how.taken ?? [];
    this.refused = how.refused ?? [];
    this.blocked = how.blocked ?? [];
  }
}

export interface ComposedMail {
  /** Without angle brackets. */
  readonly id: string;
  readonly from: string;
  /** Bare addresses without duplicates. */
  readonly to: readonly string[];
  readonly bytes: Buffer;
}

/** Headers that are set from the mail's own fields, and cannot be set in `headers`. */
const RESERVED_HEADERS = new Set([
  'from',
  'sender',
  'to',
  'cc',
  'bcc',
  'subject',
  'message-id',
  'auto-submitted',
  'x-auto-response-suppress',
  'list-id',
  'mime-version',
]);
const CONTROL = /\p{Cc}/u;

/**
 * Composes a mail. The same mail with the same `Date` always gives the same bytes.
 *
 * @throws MailError, not retryable, that lists all faults.
 */
export async function composeMail(
  mail: MailMessage,
  { from: sender, listId }: MailHeaders,
): Promise<ComposedMail> {
  const from = mail.from ?? sender;
  const faults = faultsOf({ ...mail, from });
  if (faults.length > 0) {
    throw new MailError(`mail ${JSON.stringify(mail.messageId)} cannot be sent: ${faults.join('; ')}`, {
      retryable: false,
    });
  }
  const id = mail.messageId.replaceAll(/[<>]/g, '');
  const node = new MailComposer({
    messageId: `<${id}>`,
    // A name such as `Ops@Site` would need quotes, which the configuration does not ask for.
    from: isOneAddress(from) ? from : splitMailbox(from),
    to: [...mail.to],
    subject: mail.subject,
    text: withCrLf(mail.text),
    ...(mail.html !== undefined && { html: withCrLf(mail.html) }),
    attachments: mail.attachments?.map(({ fileName, type, content }) => ({
      filename: fileName,
      contentType: type,
      content,
    })),
    headers: {
      ...mail.headers,
      ...(listId !== undefined && { 'List-Id': listId }),
      // Prevents automatic replies: RFC 3834, and Exchange's own header.
      'Auto-Submitted': 'auto-generated',
      'X-Auto-Response-Suppress': 'OOF, AutoReply',
    },
    baseBoundary: createHash('sha256').update(id).digest('hex').slice(0, 16),
    disableFileAccess: true,
    disableUrlAccess: true,
  }).compile();
  const envelope = node.getEnvelope();
  return { id, from: envelope.from || '', to: envelope.to, bytes: await node.build() };
}

/** Converts line ends to CR LF at once; nodemailer would convert line by line. */
function withCrLf(text: string): string {
  return text.replaceAll(/\r?\n/g, '\r\n');
}

function faultsOf(mail: MailMessage & { from: string }): string[] {
  const headers = Object.entries(mail.headers ?? {});
  return [
    ...(/^(<[^\s<>@]+@[^\s<>@]+>|[^\s<>@]+@[^\s<>@]+)$/.test(mail.messageId)
      ? []
      : ['its Message-ID does not have the form id@host']),
    ...(isOneAddress(mail.from) || isMailAddress(splitMailbox(mail.from).address)
      ? []
      : [`the sender ${JSON.stringify(mail.from)} is not a single valid address`]),
    ...(mail.to.length > 0 ? [] : ['it has no recipient']),
    ...mail.to
      .filter((to) => !isOneAddress(to))
      .map((to) => `the recipient ${JSON.stringify(to)} is not a single valid address`),
    ...(CONTROL.test(mail.subject) ? ['its subject has a line break or another control character'] : []),
    ...headers.flatMap(([name, value]) => {
      if (!/^[!-9;-~]+$/.test(name)) return [`header ${JSON.stringify(name)} is not a valid header name`];
      if (RESERVED_HEADERS.has(name.toLowerCase()) || /^content-/i.test(name))
        return [`header ${name} cannot be set`];
      return CONTROL.test(value) ? [`header ${name} has a line break or another control character`] : [];
    }),
  ];
}

function isOneAddress(text: string): boolean {
  const [first, ...others] = CONTROL.test(text) ? [] : addressparser(text);
  return others.length === 0 && /^[^\s@]+@[^\s@]+$/.test(first?.address ?? '');
}
