/** Verifies a downloaded archive against its checksums and signatures. */
import type { BundleRequest } from '../../bundles/bundle.ts';
import { parseSums, sumOf } from '../../bundles/sums.ts';
import { type BundleVerdict, type SignatureVerdict, verifyBundle } from '../../bundles/verify-bundle.ts';
import { type PinnedKeys, signedName, verifySignature } from './signatures.ts';
import { type SignedData, signedFile, signedText } from './signed.ts';

/** A small file with its name. */
export interface NamedFile {
  readonly name: string;
  readonly bytes: Buffer;
}

/** Checksums and signatures of an archive. */
export interface ArchiveEvidence {
  readonly said?: { readonly sha256: string; readonly by: BundleRequest['saidBy'] };
  readonly sums?: NamedFile;
  /** The host of the channel that `sums` was downloaded from. */
  readonly sumsHost?: string;
  /** Their names say whether they sign the checksum list or the archive. If not, they sign the list, if there is one. */
  readonly signatures: readonly NamedFile[];
}

export interface Archive {
  readonly path: string;
  /** The published name, as in checksum lists. */
  readonly name: string;
  readonly sha256: string;
}

/** Reads the archive only if a signature covers the archive itself. */
export async function verifyArchive(
  archive: Archive,
  given: ArchiveEvidence,
  pinned: PinnedKeys & { readonly acceptUnsignedChecksum?: boolean },
): Promise<BundleVerdict> {
  const { said, sums } = given;
  const own = { ...(await signedFile(archive.path)), name: archive.name };
  const list = sums && signedText(sums.name, sums.bytes);
  const isOfSums = ({ name }: NamedFile): boolean => list !== undefined && signedName(name) !== archive.name;
  const check = (signatures: readonly NamedFile[], over: SignedData): Promise<SignatureVerdict[]> =>
    Promise.all(signatures.map(({ bytes }) => verifySignature(bytes, over, pinned)));
  const { ofSums = [], ofArchive = [] } = Object.groupBy(given.signatures, (signature) =>
    isOfSums(signature) ? 'ofSums' : 'ofArchive',
  );
  return verifyBundle({
    sha256: archive.sha256,
    ...(said && { said }),
    ...(sums &&
      list && {
        sums: {
          file: sums.name,
          sha256: listed(sums.bytes, archive.name),
          signatures: await check(ofSums, list),
          trustedHost: pinned.acceptUnsignedChecksum ? given.sumsHost : undefined,
        },
      }),
    // Each of these signatures reads the whole archive.
    signatures: await check(ofArchive, own),
  });
}

function listed(sums: Buffer, name: string): string | undefined {
  const read = parseSums(sums.toString('utf8'));
  return read && sumOf(read, name);
}
