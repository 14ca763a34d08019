/** Verifies a mail's PGP signature against pinned keys, and returns the text that it covers. */
import type { Message, PublicKey, VerifyMessageResult } from 'openpgp';
import { isSystemError } from '../../../../common/errors.ts';
import { allParts, type MimePart, mimeTree } from '../../../../core/mail/mime.ts';
import type { PgpProof } from '../../announcements/announcement-mail.ts';
import type { Channel } from '../../announcements/channel.ts';
import { decodeTextPart } from './decode-part.ts';
import { fingerprintOf, publicKeysIn } from './pgp-keys.ts';
import { readShownText, type ShownText } from './shown-text.ts';

const BEGIN = '-----BEGIN PGP SIGNED MESSAGE-----';
const END = '-----END PGP SIGNATURE-----';
const NONE: PgpProof = { state: 'none' };

interface Keys {
  readonly pinned: readonly PublicKey[];
  /** Other keys in the key file; their signatures do not count. */
  readonly others: readonly PublicKey[];
}

/** Reads the keys when the first signed mail comes. The result is `none` if no key is pinned. */
export function pgpReader(pgp: Channel['pgp']): (tree: MimePart) => Promise<PgpProof> {
  let keys: Promise<Keys> | undefined;
  return async (tree) => {
    if (pgp.fingerprints.length === 0) return NONE;
    const parts = allParts(tree);
    const signed = parts.find(
      ({ type, fields, parts }) =>
        type === 'multipart/signed' &&
        parts.length >= 2 &&
        /application\/pgp-signature/i.test(fields.get('content-type')?.[0] ?? ''),
    );
    const inline = signed ? undefined : parts.find(mayHoldInline);
    if (signed === undefined && inline === undefined) return NONE;
    keys ??= readKeys(pgp);
    return signed ? verifyParts(signed, await keys) : verifyInline(inline!, await keys);
  };
}

/** RFC 3156: the signature covers the unchanged first part, with CR LF line ends. */
async function verifyParts({ parts: [covered, signature] }: MimePart, keys: Keys): Promise<PgpProof> {
  const { createMessage, readSignature, verify } = await import('openpgp');
  const bytes = covered!.raw.replaceAll(/\r?\n/g, '\r\n');
  try {
    const message = await createMessage({ binary: Buffer.from(bytes, 'latin1') });
    const armored = await decodeTextPart(
      { ...signature!, type: 'text/plain', fields: asText(signature!) },
      { asSigned: true },
    );
    const detached = await readSignature({ armoredSignature: armored });
    const { signatures } = await verify({
      message: message as Message<Uint8Array>,
      signature: detached,
      verificationKeys: [...keys.pinned],
      format: 'binary',
    });
    return await verdictOf(signatures, keys, () => readShownText(mimeTree(covered!.raw)));
  } catch (error) {
    return unreadable(error);
  }
}

/** RFC 9580, 7: the cleartext signature framework. */
async function verifyInline(part: MimePart, keys: Keys): Promise<PgpProof> {
  const { readCleartextMessage, verify } = await import('openpgp');
  const text = await decodeTextPart(part, { asSigned: true });
  const start = text.indexOf(BEGIN);
  const end = text.indexOf(END, start);
  if (start === -1) return NONE;
  try {
    const message = await readCleartextMessage({ cleartextMessage: text.slice(start, end + END.length) });
    const { signatures, data } = await verify({
      message,
      verificationKeys: [...keys.pinned],
    });
    return await verdictOf(signatures, keys, async () => ({ text: data, html: '', body: data }));
  } catch (error) {
    return unreadable(error);
  }
}

/** @throws errors of this machine, such as a lack of memory, which say nothing about the mail */
function unreadable(error: unknown): PgpProof {
  if (isSystemError(error)) throw error;
  return { state: 'bad', why: 'the PGP signature of the mail cannot be read' };
}

/** One good signature by a pinned key is enough; other signatures do not matter. */
async function verdictOf(
  signatures: VerifyMessageResult['signatures'],
  { pinned, others }: Keys,
  covered: () => Promise<ShownText>,
): Promise<PgpProof> {
  let isPinned = false;
  for (const { keyID, verified } of signatures) {
    const key = pinned.find((each) => each.getKeys(keyID).length > 0);
    if (key === undefined) continue;
    isPinned = true;
    const good = await verified.catch(() => false);
    if (good) return { state: 'good', fingerprint: fingerprintOf(key), ...(await covered()) };
  }
  if (isPinned)
    return {
      state: 'bad',
      why: 'the PGP signature of the mail is not valid: the text was changed, or the key had expired',
    };
  const known = others.find((each) => signatures.some(({ keyID }) => each.getKeys(keyID).length > 0));
  const [first] = signatures;
  const id = known ? fingerprintOf(known) : (first?.keyID.toHex().toUpperCase() ?? 'unknown');
  return { state: 'stranger', why: `the mail is signed with the PGP key ${id}, which is not a trusted key` };
}

async function readKeys({ keys, fingerprints }: Channel['pgp']): Promise<Keys> {
  const all = await publicKeysIn(keys);
  const isPinned = (key: PublicKey) => fingerprints.includes(fingerprintOf(key));
  return { pinned: all.filter(isPinned), others: all.filter((key) => !isPinned(key)) };
}

function asText({ fields }: MimePart): MimePart['fields'] {
  return new Map([...fields, ['content-type', ['text/plain']]]);
}

/** Base64 has to be decoded to find the marker. */
function mayHoldInline({ type, parts, fields, body }: MimePart): boolean {
  if (type !== 'text/plain' || parts.length > 0) return false;
  const isBase64 = /base64/i.test(fields.get('content-transfer-encoding')?.[0] ?? '');
  return (isBase64 ? Buffer.from(body, 'base64').toString('latin1') : body).includes('PGP SIGNED');
}
