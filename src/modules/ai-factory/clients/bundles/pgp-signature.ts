/** Verification of detached PGP signatures. */
import { Readable } from 'node:stream';
import type * as openpgpTypes from 'openpgp';
import type { PublicKey, Signature } from 'openpgp';
import { isSystemError, messageOf } from '../../../../common/errors.ts';
import type { Channel } from '../../announcements/channel.ts';
import type { SignatureVerdict } from '../../bundles/verify-bundle.ts';
import { fingerprintOf, publicKeysIn } from '../announcements/pgp-keys.ts';
import type { SignedData } from './signed.ts';

/** Pinned fingerprints and a key file. Other keys in the file do not count. */
export type PinnedPgp = Channel['pgp'];

type OpenPgp = Pick<typeof openpgpTypes, 'createMessage' | 'readSignature' | 'verify'>;

/** Whether the bytes are a PGP signature, armoured or binary. */
export function isPgpSignature(bytes: Buffer): boolean {
  return bytes.includes('-----BEGIN PGP SIGNATURE-----') || isBinary(bytes);
}

/**
 * Accepts only keys with a pinned fingerprint, whatever their user ids. One good signature is enough, unless another by a
 * pinned key is bad. Throws only errors of this machine (files, memory); a faulty signature or key gives a verdict.
 */
export async function verifyPgp(
  signature: Buffer,
  signed: SignedData,
  pinned: PinnedPgp,
): Promise<SignatureVerdict> {
  const openpgp = await import('openpgp');
  const badFor = (what: string) => (error: unknown) => bad(signed, `${what}: ${faultIn(error)}`);
  const read = await readSignature(openpgp, signature).catch(badFor('cannot be read'));
  if ('state' in read) return read;
  return verdictOf(openpgp, read, signed, pinned).catch(badFor('cannot be checked'));
}

function readSignature(openpgp: OpenPgp, bytes: Buffer): Promise<Signature> {
  return isBinary(bytes)
    ? openpgp.readSignature({ binarySignature: new Uint8Array(bytes) })
    : openpgp.readSignature({ armoredSignature: bytes.toString('utf8') });
}

async function verdictOf(
  { createMessage, verify }: OpenPgp,
  signature: Signature,
  signed: SignedData,
  pinned: PinnedPgp,
): Promise<SignatureVerdict> {
  const keys = await pinnedKeys(pinned);
  const source = Readable.from(readLazily(signed));
  try {
    const message = await createMessage({ binary: Readable.toWeb(source) as never });
    const { data, signatures } = await verify({
      message,
      signature,
      verificationKeys: keys,
      format: 'binary',
    });
    await readThrough(data);
    let verdict: SignatureVerdict | undefined;
    for (const { keyID, verified } of signatures) {
      const key = keys.find((key) => key.getKeys(keyID).length > 0);
      if (key === undefined) {
        const why = `${signed.name} is signed with the PGP key ${keyID.toHex().toUpperCase()}, which is not a trusted key`;
        verdict ??= { state: 'stranger', why };
        continue;
      }
      const fault = await verified.then(
        () => undefined,
        (error: unknown) => faultIn(error),
      );
      if (fault !== undefined) return bad(signed, `does not match: ${fault}`);
      verdict = { state: 'good', by: `PGP ${fingerprintOf(key)}` };
    }
    return verdict ?? bad(signed, 'contains no signature');
  } finally {
    source.destroy(); // openpgp may have refused the signature before the end of the file
  }
}

function bad({ name }: SignedData, why: string): SignatureVerdict {
  return { state: 'bad', why: `the PGP signature of ${name} ${why}` };
}

/** openpgp's reason for rejecting a signature or a key. @throws errors of this machine */
function faultIn(error: unknown): string {
  if (isSystemError(error)) throw error;
  return messageOf(error).replace(/\.$/, '');
}

/** Opens the file only when the first byte is read, so that an unread stream leaves no open file. */
async function* readLazily(signed: SignedData): AsyncGenerator<Buffer> {
  yield* signed.read();
}

/** Reading the stream computes the hash. Needs `getReader`: openpgp overrides that, but not the async iterator. */
async function readThrough(data: ReadableStream<Uint8Array>): Promise<void> {
  const reader = data.getReader();
  while (!(await reader.read()).done);
}

async function pinnedKeys({ fingerprints, keys }: PinnedPgp): Promise<PublicKey[]> {
  const pinned = new Set(fingerprints.map((one) => one.replaceAll(/\s/g, '').toUpperCase()));
  return (await publicKeysIn(keys)).filter((key) => pinned.has(fingerprintOf(key)));
}

/** Whether the first byte starts a signature packet (type 2; RFC 9580, 4.2). */
function isBinary([first = 0]: Buffer): boolean {
  return (first & 0xfc) === 0x88 || first === 0xc2;
}
