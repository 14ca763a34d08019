/** Parser for the mails in a bounce mailbox: delivery reports (RFC 3464) and complaints (RFC 5965). */
import {
  fieldBlocks,
  type HeaderFields,
  type MimePart,
  mimeTree,
  parameter,
  unicodeFields,
} from '../../../core/mail/mime.ts';
import { classifyStatus, isSenderLimit, quoteReply } from '../../../core/mail/smtp-status.ts';
import { readerIn } from '../../../core/mail/verp.ts';
import { type AddressProblem, stateFor } from '../../openstack/owners/undeliverable-addresses.ts';

export interface BounceMailbox {
  /** The envelope sender; `bounceAddress` encodes the recipient in it. */
  readonly address: string;
  /** Domain of our Message-IDs, or a parent domain of it. */
  readonly host: string;
}

export interface ReceivedBounce {
  readonly raw: Uint8Array;
  readonly receivedAt: Date;
}

export type ReturnedMail = Pick<AddressProblem, 'address' | 'at' | 'why' | 'mail'>;

/** `seen`: what the mail reports about recipients; `ignored`: why it says nothing about an address. */
export type BounceReading =
  | { readonly seen: readonly AddressProblem[] }
  | { readonly ignored: string; readonly returned?: readonly ReturnedMail[] };

/** RFC 5965 feedback types that mean that the recipient does not want the mail. */
const COMPLAINTS = new Set(['abuse', 'fraud', 'opt-out', 'opt-out-list']);
/** More recipients than any of our mails has. */
const MAX_RECIPIENTS = 50;
const MAX_ADDRESS_LENGTH = 254;
const MAX_FIELD_LENGTH = 4096;

/**
 * Reads a delivery report or a complaint. The recipient is the one encoded in the envelope sender, else the original
 * recipient, else the final one, which may be a forwarding target. Only failures count, not delays. Anybody
 * may write to this mailbox, so a report counts only if it names one of our mails or was sent to an envelope sender
 * that encodes a recipient. Runs in linear time on any input.
 */
export function readBounce({ raw, receivedAt }: ReceivedBounce, mailbox: BounceMailbox): BounceReading {
  const whole = mimeTree(
    Buffer.from(raw)
      .toString('latin1')
      .replace(/^\xef\xbb\xbf/, ''),
  );
  const { parts } = whole;
  const kind = parameter(whole.fields.get('content-type')?.[0] ?? '', 'report-type')?.toLowerCase();
  const mail = originalId(parts, mailbox);
  const reader = readerOf(unicodeFields(whole), mailbox);
  const context = { mail, reader, at: dateOf(whole, receivedAt) };
  if (whole.type !== 'multipart/report') return { ignored: 'the mail is not a delivery report' };
  if (mail === undefined && reader === undefined)
    return { ignored: 'the report does not refer to a mail from Nightshift' };
  if (kind === 'delivery-status') return readReport(parts, context);
  if (kind === 'feedback-report') return readComplaint(parts, context, mailbox);
  return { ignored: `the report has an unsupported type (${quoteReply(kind ?? 'none')})` };
}

interface BounceContext {
  /** Message-ID of our mail. */
  readonly mail: string | undefined;
  readonly reader: string | undefined;
  readonly at: string;
}

function readReport(parts: readonly MimePart[], { mail, reader, at }: BounceContext): BounceReading {
  const status = parts.find(({ type }) => /^message\/(global-)?delivery-status$/.test(type));
  if (status === undefined) return { ignored: 'the report has no delivery status' };
  const [, ...blocks] = fieldBlocks(status, MAX_RECIPIENTS + 1);
  const failed = blocks.filter((block) => is(block, 'action', 'failed'));
  if (failed.length === 0) {
    const actions = new Set(blocks.map((block) => quoteReply(first(block, 'action')).toLowerCase()));
    return {
      ignored: `no delivery failed (${[...actions].slice(0, 3).join(', ') || 'the report names no recipient'})`,
    };
  }
  const seen: AddressProblem[] = [];
  const passing: ReturnedMail[] = [];
  for (const block of failed) {
    const address = (failed.length === 1 && reader) || recipientOf(block);
    if (address === undefined) continue;
    const diagnostic = first(block, 'diagnostic-code').replace(/^[\w-]+;\s*/, '');
    const code = first(block, 'status');
    const why = quoteReply(`${code} ${diagnostic === '' ? 'the mail bounced' : diagnostic}`.trim());
    const returned = { address, at, why, ...(mail !== undefined && { mail }) };
    // A failure that may pass is doubtful too, so that it is noticed if it lasts.
    const state = stateFor(classifyStatus(code, diagnostic)) ?? 'doubtful';
    if ([code, diagnostic].some(isSenderLimit)) passing.push(returned);
    else seen.push({ ...returned, state, source: 'bounce' });
  }
  if (seen.length > 0) return { seen };
  if (passing.length > 0) return { ignored: 'the failure may be temporary', returned: passing };
  return { ignored: 'the report names no recipient' };
}

/** The mails that did not reach their readers, whether or not the address is at fault. */
export function returnedIn(reading: BounceReading): readonly ReturnedMail[] {
  return 'seen' in reading
    ? reading.seen.filter(({ source }) => source === 'bounce')
    : (reading.returned ?? []);
}

function readComplaint(
  parts: readonly MimePart[],
  { mail, reader, at }: BounceContext,
  { address: ours }: BounceMailbox,
): BounceReading {
  const feedback = parts.find(({ type }) => type === 'message/feedback-report');
  const report = feedback && fieldBlocks(feedback, 1)[0];
  if (report === undefined) return { ignored: 'the mail has no feedback report' };
  const kind = first(report, 'feedback-type').toLowerCase();
  if (!COMPLAINTS.has(kind))
    return { ignored: `the feedback report is not a complaint (${quoteReply(kind)})` };
  const named = [...(report.get('original-rcpt-to') ?? []), ...(report.get('removal-recipient') ?? [])];
  const from = readerIn(ours, addressIn(first(report, 'original-mail-from')) ?? '');
  const address = from ?? reader ?? named.map(addressIn).find((one) => one !== undefined);
  if (address === undefined) return { ignored: 'the report names no recipient' };
  const why = `a complaint (${quoteReply(kind)}) was received from ${quoteReply(first(report, 'user-agent') || 'a mail system')}`;
  return {
    seen: [
      { address, state: 'complained', at, why, source: 'complaint', ...(mail !== undefined && { mail }) },
    ],
  };
}

/**
 * The recipient encoded in our envelope sender, read from what the mail server recorded as the delivery address, else
 * from `To`.
 */
function readerOf(fields: HeaderFields, { address }: BounceMailbox): string | undefined {
  const given = ['delivered-to', 'x-original-to', 'envelope-to', 'to'].flatMap(
    (name) => fields.get(name) ?? [],
  );
  for (const one of given.slice(0, MAX_RECIPIENTS)) {
    const reader = readerIn(address, addressIn(one) ?? '');
    if (reader !== undefined && addressIn(reader) !== undefined) return reader;
  }
  return undefined;
}

/** The Message-ID of the reported mail, if it is one of ours. */
function originalId(parts: readonly MimePart[], { host }: BounceMailbox): string | undefined {
  const original = parts.findLast(({ type }) =>
    /^(message\/(rfc822|global)(-headers)?|text\/rfc822-headers)$/.test(type),
  );
  const block = original && fieldBlocks(original, 1)[0];
  const id = /^<[^\s<>]{1,250}>$/.exec(first(block, 'message-id'))?.[0];
  const at = id?.slice(id.lastIndexOf('@') + 1, -1).toLowerCase();
  return at === host.toLowerCase() || at?.endsWith(`.${host.toLowerCase()}`) ? id : undefined;
}

/** The original recipient that the report names, else the final one. */
function recipientOf(block: HeaderFields): string | undefined {
  return addressIn(first(block, 'original-recipient')) ?? addressIn(first(block, 'final-recipient'));
}

/** Reads `rfc822; ann@example.org`, `Ann <ann@example.org>` or `ann@example.org`. Undefined if there is no address. */
function addressIn(text: string): string | undefined {
  const bare = text
    .replace(/^(rfc822|utf-8);/i, '')
    .trim()
    .replace(/^[^<]*<([^<>]*)>$/, '$1');
  return bare.length <= MAX_ADDRESS_LENGTH &&
    /^[^\s@<>,;"\p{Cc}\p{Cf}]+@[^\s@<>,;"\p{Cc}\p{Cf}]+$/u.test(bare)
    ? bare
    : undefined;
}

/** The date of the mail, but no later than when it was received. */
function dateOf({ fields }: MimePart, receivedAt: Date): string {
  const sentAt = Date.parse(fields.get('date')?.[0] ?? '');
  return new Date(Math.min(receivedAt.getTime(), sentAt || Number.POSITIVE_INFINITY)).toISOString();
}

function first(fields: HeaderFields | undefined, name: string): string {
  return (fields?.get(name)?.[0] ?? '').slice(0, MAX_FIELD_LENGTH).replaceAll(/[ \t]+/g, ' ');
}

function is(fields: HeaderFields, name: string, value: string): boolean {
  return first(fields, name).toLowerCase() === value;
}
