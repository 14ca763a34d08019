/** Verification of minisign signatures. Format: jedisct1.github.io/minisign */
import { createHash, createPublicKey, verify } from 'node:crypto';
import type { SignatureVerdict } from '../../bundles/verify-bundle.ts';
import type { SignedData } from './signed.ts';

const ID = { from: 2, to: 10 } as const;
const KEY_BYTES = 42;
const SIGNATURE_BYTES = 74;
const TRUSTED = 'trusted comment: ';
/** Legacy signatures cover the file itself instead of its hash, so the file has to fit into memory. */
const MOST_WHOLE = 16 * 1024 ** 2;

/** Whether the text is a minisign signature at all. */
export function isMinisign(text: string): boolean {
  return text.startsWith('untrusted comment:') && text.includes(`\n${TRUSTED}`);
}

/** Whether the text is a minisign public key (`RWQ…`). */
export function isMinisignKey(text: string): boolean {
  return keyIn(text) !== undefined;
}

/** Accepts only keys in `pinned` (`RWQ…`). Never throws because of the signature's content. */
export async function verifyMinisign(
  signature: string,
  signed: SignedData,
  pinned: readonly string[],
): Promise<SignatureVerdict> {
  const bad = (why: string): SignatureVerdict => ({
    state: 'bad',
    why: `the minisign signature of ${signed.name} ${why}`,
  });
  const [, encoded = '', comment = '', encodedGlobal = ''] = signature.split(/\r?\n/);
  const bytes = Buffer.from(encoded, 'base64');
  const global = Buffer.from(encodedGlobal, 'base64');
  const kind = bytes.toString('latin1', 0, ID.from);
  if (bytes.length !== SIGNATURE_BYTES || global.length !== 64 || !['ED', 'Ed'].includes(kind))
    return bad('cannot be read');
  const id = bytes.subarray(ID.from, ID.to);
  const key = pinned.map(keyIn).find((key) => key?.subarray(ID.from, ID.to).equals(id));
  if (key === undefined) {
    const why = `${signed.name} is signed with the minisign key ${formatId(id)}, which is not a trusted key`;
    return { state: 'stranger', why };
  }
  const publicKey = publicKeyOf(key.subarray(ID.to));
  const own = bytes.subarray(ID.to);
  const said = Buffer.from(comment.slice(TRUSTED.length));
  if (!verify(null, Buffer.concat([own, said]), publicKey, global))
    return bad('is not valid, because its "trusted comment" line was modified');
  if (kind === 'Ed' && signed.bytes > MOST_WHOLE)
    return bad('is in the legacy format, which is supported for small files only');
  const message = kind === 'ED' ? await digestOf(signed) : await wholeOf(signed);
  if (!verify(null, message, publicKey, own)) return bad('does not match the file');
  return { state: 'good', by: `minisign ${formatId(id)}` };
}

function keyIn(text: string): Buffer | undefined {
  const bytes = Buffer.from(text.trim(), 'base64');
  return bytes.length === KEY_BYTES && bytes.toString('latin1', 0, 2) === 'Ed' ? bytes : undefined;
}

function publicKeyOf(x: Buffer) {
  return createPublicKey({ key: { kty: 'OKP', crv: 'Ed25519', x: x.toString('base64url') }, format: 'jwk' });
}

/** As minisign prints key ids. */
function formatId(id: Buffer): string {
  return Buffer.from(id.toReversed()).toString('hex').toUpperCase();
}

async function digestOf(signed: SignedData): Promise<Buffer> {
  const hash = createHash('blake2b512');
  for await (const chunk of signed.read()) hash.update(chunk);
  return hash.digest();
}

async function wholeOf(signed: SignedData): Promise<Buffer> {
  return Buffer.concat(await Array.fromAsync(signed.read()));
}
