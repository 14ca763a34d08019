/** Decides whether a bundle comes from the release team, by its checksums and signatures, and gives the reason. */
import type { BundleRequest, BundleState } from './bundle.ts';

/** `stranger`: made with a key that is not pinned. `bad`: invalid or unreadable. */
export type SignatureVerdict =
  | { readonly state: 'good'; readonly by: string }
  | { readonly state: 'bad' | 'stranger'; readonly why: string };

export interface VerificationInput {
  /** SHA-256 of the archive. */
  readonly sha256: string;
  /** Expected checksum, and who named it. */
  readonly said?: { readonly sha256: string; readonly by: BundleRequest['saidBy'] };
  /** A file with checksums. */
  readonly sums?: {
    /** Its name: `SHA256SUMS`. */
    readonly file: string;
    /** Its checksum for the archive; undefined if it is not listed, or the file cannot be read. */
    readonly sha256: string | undefined;
    readonly signatures: readonly SignatureVerdict[];
    /** The host that it came from, if the channel accepts its checksums without a signature. */
    readonly trustedHost?: string;
  };
  /** Signatures of the archive itself. */
  readonly signatures: readonly SignatureVerdict[];
}

export interface BundleVerdict {
  readonly state: BundleState;
  /** A sentence without a full stop. */
  readonly why: string;
  readonly reason?: 'checksum' | 'signature';
  readonly signedBy?: string;
}

const SAYS: Readonly<Record<BundleRequest['saidBy'], string>> = {
  'signed mail': 'the signed mail',
  'unsigned mail': 'the mail',
  notes: 'the release notes',
  person: 'the operator',
};

/**
 * The archive is verified by a signature with a pinned key, of the archive itself or of a list with its checksum, or by a
 * checksum from a signed mail, a person or a host that the site accepts. Any contradiction refuses it, even if other
 * evidence agrees: a person has to clarify that.
 */
export function verifyBundle(evidence: VerificationInput): BundleVerdict {
  return refusal(evidence) ?? proof(evidence) ?? doubt(evidence);
}

function refusal({ sha256, said, sums, signatures }: VerificationInput): BundleVerdict | undefined {
  const wrong = (who: string, expected: string): BundleVerdict => ({
    state: 'refused',
    reason: 'checksum',
    why: `the SHA-256 of the bundle is ${sha256}, but according to ${who} it should be ${expected}`,
  });
  const all = [...(sums?.signatures ?? []), ...signatures];
  const bad = all.find(({ state }) => state === 'bad');
  const strange = all.some(({ state }) => state === 'good')
    ? undefined
    : all.find(({ state }) => state === 'stranger');
  const unproved = bad ?? strange;
  if (unproved !== undefined && unproved.state !== 'good')
    return { state: 'refused', reason: 'signature', why: unproved.why };
  if (sums?.sha256 !== undefined && sums.sha256 !== sha256) return wrong(sums.file, sums.sha256);
  if (said !== undefined && said.sha256 !== sha256) return wrong(SAYS[said.by], said.sha256);
  return undefined;
}

function proof({ said, sums, signatures }: VerificationInput): BundleVerdict | undefined {
  const listed = sums?.sha256 === undefined ? undefined : sums.signatures.find(isGood);
  if (sums !== undefined && listed !== undefined)
    return {
      state: 'verified',
      signedBy: listed.by,
      why: `${sums.file} lists the checksum of the bundle and is signed by ${listed.by}`,
    };
  const unlisted =
    sums !== undefined && sums.sha256 === undefined ? `; ${sums.file} does not list the bundle` : '';
  const own = signatures.find(isGood);
  if (own !== undefined)
    return { state: 'verified', signedBy: own.by, why: `the bundle is signed by ${own.by}${unlisted}` };
  if (said?.by === 'signed mail' || said?.by === 'person')
    return {
      state: 'verified',
      why: `the checksum of the bundle matches the one from ${SAYS[said.by]}${unlisted}`,
    };
  if (sums?.sha256 !== undefined && sums.trustedHost !== undefined)
    return {
      state: 'verified',
      why: `the checksum of the bundle matches the one from ${sums.trustedHost}. This is not a signature: it shows that the download is complete, but not who made the bundle`,
    };
  return undefined;
}

function doubt({ said, sums }: VerificationInput): BundleVerdict {
  const who = sums?.sha256 !== undefined ? `${sums.file} (not signed)` : said && SAYS[said.by];
  const isSigned = sums?.signatures.some(isGood) === true;
  if (who !== undefined)
    return {
      state: 'unverified',
      why: `the checksum of the bundle matches the one from ${who}, but no trusted signature confirms it`,
    };
  if (isSigned) return { state: 'unverified', why: `${sums?.file} is signed, but does not list the bundle` };
  return { state: 'unverified', why: 'no checksum or signature was found for the bundle' };
}

function isGood(verdict: SignatureVerdict): verdict is Extract<SignatureVerdict, { state: 'good' }> {
  return verdict.state === 'good';
}
