/** Parses the raw bytes of a mailing list mail: header, text, attachments, digest, and proof of its sender. */
import { createHash } from 'node:crypto';
import {
  allParts,
  type MimePart,
  mimeTree,
  newPartBudget,
  type PartBudget,
  unicodeFields,
} from '../../../../core/mail/mime.ts';
import type { AnnouncementMail } from '../../announcements/announcement-mail.ts';
import type { Channel } from '../../announcements/channel.ts';
import { decodeHead, fileName } from './decode-part.ts';
import { authenticateMail, type DnsAnswers } from './mail-authentication.ts';
import { mailsOfDigest } from './read-mail-digest.ts';
import { isShownText, MOST_CHARACTERS, readShownText, withWrappedMail } from './shown-text.ts';

export interface MailReaderOptions {
  /** Looks up the public keys of DKIM. Default: the system's DNS. */
  readonly resolve?: DnsAnswers;
}

/** The bytes of a mail. `isCut`: its end is missing. */
export interface RawMail {
  readonly raw: Uint8Array;
  readonly isCut?: boolean;
}

/** Only attachments make a mail larger, and they come last. */
const MOST_BYTES = 32 * 1024 * 1024;
/** Maximum number of mails read from a digest. */
const MOST_MAILS = 200;
/** Printable characters only, because the id is shown unchanged. */
const MESSAGE_ID = /<[!-;=?-~]{1,500}>/;

/**
 * Returns a function that parses mails and may be called concurrently; the keys are read once. It accepts any bytes and
 * never throws because of a mail's content. Queries DNS if a mail has a DKIM signature or an ARC seal.
 */
export function mailReader(
  channel: Pick<Channel, 'pgp' | 'ownMx'>,
  reading: MailReaderOptions = {},
): (mail: RawMail) => Promise<AnnouncementMail> {
  const authenticate = authenticateMail(channel, reading.resolve);

  async function read(bytes: Buffer, how: ReadOptions): Promise<AnnouncementMail> {
    const { room } = how;
    const tree = await withWrappedMail(mimeTree(withoutEnvelope(bytes.toString('latin1')), { room }), room);
    const [head, shown, proof] = await Promise.all([decodeHead(tree), shownOf(tree), authenticate(tree)]);
    const messageId = MESSAGE_ID.exec(tree.fields.get('message-id')?.[0] ?? '')?.[0];
    const mails = how.inDigest
      ? undefined
      : mailsOfDigest(tree, head.subject, shown.text)?.slice(0, MOST_MAILS);
    const digest = mails && (await Promise.all(mails.map((mail) => read(mail, { ...how, inDigest: true }))));
    return {
      ...(messageId !== undefined && { messageId }),
      ...head,
      fields: unicodeFields(tree),
      text: shown.text.slice(0, MOST_CHARACTERS),
      html: shown.html.slice(0, MOST_CHARACTERS),
      body: shown.body,
      attachments: shown.attachments,
      // A signature inside a digest, good or bad, belongs to one of its mails.
      proof: digest === undefined ? proof : { ...proof, pgp: { state: 'none' } },
      fingerprint: fingerprintOf([
        head.from[0]?.address,
        head.date?.toISOString(),
        head.subject,
        shown.text,
        shown.html,
      ]),
      ...(digest && { digest }),
      isCut: how.isCut || Math.max(shown.text.length, shown.html.length) > MOST_CHARACTERS,
    };
  }

  return ({ raw, isCut = false }) => {
    const bytes = Buffer.from(raw.buffer, raw.byteOffset, Math.min(raw.byteLength, MOST_BYTES));
    const room = newPartBudget();
    return read(asSent(bytes), { isCut: isCut || raw.byteLength > MOST_BYTES, inDigest: false, room });
  };
}

interface ReadOptions {
  readonly isCut: boolean;
  readonly inDigest: boolean;
  readonly room: PartBudget;
}

/** Visible text and attachments. Attached mails count as attachments; those of a digest are parsed separately. */
async function shownOf(
  tree: MimePart,
): Promise<Pick<AnnouncementMail, 'text' | 'html' | 'body' | 'attachments'>> {
  const leaves = allParts(tree).filter(
    ({ type, parts }) => parts.length === 0 && !type.startsWith('multipart/'),
  );
  const files = leaves.filter((leaf) => !isShownText(leaf) && leaf.type !== 'application/pgp-signature');
  return {
    ...(await readShownText(tree)),
    attachments: await Promise.all(
      files.map(async (file) => ({ name: await fileName(file), type: file.type, bytes: bytesOf(file) })),
    ),
  };
}

function bytesOf({ body, fields }: MimePart): number {
  const isBase64 = /base64/i.test(fields.get('content-transfer-encoding')?.[0] ?? '');
  return isBase64 ? Buffer.byteLength(body.replaceAll(/\s/g, ''), 'base64') : body.length;
}

/** Undoes what some programs do when they save a mail: CR as the line end. */
function asSent(bytes: Buffer): Buffer {
  if (bytes.includes('\n') || !bytes.includes('\r')) return bytes;
  return Buffer.from(bytes.toString('latin1').replaceAll('\r', '\n'), 'latin1');
}

/** Removes a byte order mark and the `From ` line of an mbox. */
function withoutEnvelope(raw: string): string {
  return raw.replace(/^(?:\xef\xbb\xbf)?(?:>?From [^\n]*\n)?/, '');
}

function fingerprintOf(said: readonly (string | undefined)[]): string {
  const hash = createHash('sha256');
  for (const one of said) hash.update(`${one?.length} `).update(one ?? '');
  return hash.digest('hex');
}
