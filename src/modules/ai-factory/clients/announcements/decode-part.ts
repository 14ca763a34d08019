/** Decodes a mail's header and text parts with mailparser: charsets, encodings, flowed lines. */
import type { AddressObject, ParsedMail } from 'mailparser';
import { type MimePart, parameter } from '../../../../core/mail/mime.ts';

export interface MailHead {
  readonly subject: string;
  readonly from: readonly { readonly name: string; readonly address: string }[];
  readonly date?: Date;
}

const TEXT_ONLY = { skipHtmlToText: true, skipTextToHtml: true, skipImageLinks: true, skipTextLinks: true };
/** Headers that say how the text is encoded. */
const ENCODING_HEADERS = ['content-type', 'content-transfer-encoding'];

export async function decodeHead({ fields }: MimePart): Promise<MailHead> {
  const lines = ['subject', 'from'].map((name) => `${name}: ${fields.get(name)?.[0] ?? ''}`);
  const { subject, from } = await parsed(lines.join('\r\n'), '');
  const date = dateOf(fields.get('date')?.[0] ?? '');
  return { subject: (subject ?? '').slice(0, 1000), from: addressesOf(from), ...(date && { date }) };
}

/** The text of a text part. `asSigned` keeps the lines as they were sent, where flowed text would be joined. */
export async function decodeTextPart(part: MimePart, { asSigned = false } = {}): Promise<string> {
  const lines = ENCODING_HEADERS.flatMap((name) =>
    (part.fields.get(name) ?? []).slice(0, 1).map((value) => `${name}: ${value}`),
  );
  const head = lines.join('\r\n');
  const { text, html } = await parsed(
    asSigned ? head.replaceAll(/;\s*(?:format|delsp)\s*=\s*"?\w+"?/gi, '') : head,
    part.body,
  );
  return (part.type === 'text/html' ? html || text : text) ?? '';
}

/** The name of an attachment; empty if it has none. */
export async function fileName({ fields }: MimePart): Promise<string> {
  const [disposition = '', type = ''] = ['content-disposition', 'content-type'].map(
    (name) => fields.get(name)?.[0],
  );
  const { attachments } = await parsed(
    `content-disposition: ${disposition || 'attachment'}\r\ncontent-type: ${type || 'application/octet-stream'}`,
    '',
  );
  return attachments[0]?.filename ?? parameter(disposition, 'filename') ?? parameter(type, 'name') ?? '';
}

/** An RFC 5322 date, including obsolete forms: two-digit years and comments in brackets. */
function dateOf(field: string): Date | undefined {
  const instant = new Date(
    field
      .slice(0, 200)
      .replaceAll(/\([^()]*\)/g, '')
      .trim(),
  );
  return Number.isNaN(instant.getTime()) ? undefined : instant;
}

function addressesOf(from: AddressObject | undefined): MailHead['from'] {
  return (from?.value ?? []).flatMap(({ name, address, group }) =>
    [{ name, address }, ...(group ?? [])].flatMap((each) =>
      each.address ? [{ name: each.name ?? '', address: each.address }] : [],
    ),
  );
}

/** Empty if mailparser cannot read it. */
async function parsed(head: string, body: string): Promise<ParsedMail> {
  const { simpleParser } = await import('mailparser');
  return await simpleParser(Buffer.from(`${head}\r\n\r\n${body}`, 'latin1'), TEXT_ONLY).catch(
    () => ({ attachments: [], headers: new Map(), headerLines: [], html: false }) as unknown as ParsedMail,
  );
}
