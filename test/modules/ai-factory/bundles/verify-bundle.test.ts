/** A bundle is verified only by a pinned key, a signed mail or a person, and refused on any contradiction. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  type SignatureVerdict,
  type VerificationInput,
  verifyBundle,
} from '../../../../src/modules/ai-factory/bundles/verify-bundle.ts';

const [sha256, other] = ['a'.repeat(64), 'b'.repeat(64)];
const good: SignatureVerdict = { state: 'good', by: 'PGP C43D' };
const bad: SignatureVerdict = { state: 'bad', why: 'the PGP signature does not fit' };
const stranger: SignatureVerdict = { state: 'stranger', why: 'the PGP key A89D is not pinned' };

const verdict = fc.constantFrom(good, bad, stranger);
const hash = fc.constantFrom(sha256, other);
const evidence: fc.Arbitrary<VerificationInput> = fc
  .record({
    said: fc.option(
      fc.record({ sha256: hash, by: fc.constantFrom('signed mail', 'unsigned mail', 'notes', 'person') }),
      { nil: undefined },
    ),
    sums: fc.option(
      fc.record({
        file: fc.constant('SHA256SUMS'),
        sha256: fc.option(hash, { nil: undefined }),
        signatures: fc.array(verdict, { maxLength: 2 }),
      }),
      { nil: undefined },
    ),
    signatures: fc.array(verdict, { maxLength: 2 }),
  })
  .map(({ said, sums, signatures }) => ({
    sha256,
    signatures,
    ...(said && { said }),
    ...(sums && { sums }),
  }));

const all = ({ sums, signatures }: VerificationInput) => [...(sums?.signatures ?? []), ...signatures];

describe('verifying a bundle', () => {
  it.each<[string, Omit<VerificationInput, 'sha256'>, string, string]>([
    [
      'a signed list that contains it',
      { sums: { file: 'SHA256SUMS', sha256, signatures: [good] }, signatures: [] },
      'verified',
      'SHA256SUMS lists the checksum of the bundle and is signed by PGP C43D',
    ],
    [
      'an unsigned checksum from a host that the site accepts',
      { sums: { file: 'x.sha256', sha256, signatures: [], trustedHost: 'files.example' }, signatures: [] },
      'verified',
      'the checksum of the bundle matches the one from files.example. This is not a signature: it shows that the download is complete, but not who made the bundle',
    ],
    ['a signature of its own', { signatures: [good] }, 'verified', 'the bundle is signed by PGP C43D'],
    [
      'a signed mail',
      { said: { sha256, by: 'signed mail' }, signatures: [] },
      'verified',
      'the checksum of the bundle matches the one from the signed mail',
    ],
    [
      'an unsigned mail',
      { said: { sha256, by: 'unsigned mail' }, signatures: [] },
      'unverified',
      'the checksum of the bundle matches the one from the mail, but no trusted signature confirms it',
    ],
    [
      'release notes',
      { said: { sha256, by: 'notes' }, signatures: [] },
      'unverified',
      'the checksum of the bundle matches the one from the release notes, but no trusted signature confirms it',
    ],
    [
      'a signed list that does not contain it',
      { sums: { file: 'SHA256SUMS', sha256: undefined, signatures: [good] }, signatures: [] },
      'unverified',
      'SHA256SUMS is signed, but does not list the bundle',
    ],
    ['nothing', { signatures: [] }, 'unverified', 'no checksum or signature was found for the bundle'],
    ['an unknown signer', { signatures: [stranger] }, 'refused', 'the PGP key A89D is not pinned'],
    [
      'an unknown signer besides a pinned one',
      { signatures: [stranger, good] },
      'verified',
      'the bundle is signed by PGP C43D',
    ],
    [
      'an invalid signature besides a valid one',
      { signatures: [good, bad] },
      'refused',
      'the PGP signature does not fit',
    ],
    [
      'a mail that disagrees with the signed list',
      {
        said: { sha256: other, by: 'unsigned mail' },
        sums: { file: 'SHA256SUMS', sha256, signatures: [good] },
        signatures: [],
      },
      'refused',
      `the SHA-256 of the bundle is ${sha256}, but according to the mail it should be ${other}`,
    ],
  ])('gives the correct verdict and reason for a bundle with %s', (_, given, state, why) => {
    expect(verifyBundle({ sha256, ...given })).toMatchObject({ state, why });
  });

  it('refuses a bundle if and only if a checksum or signature contradicts it', async () => {
    await fc.assert(
      fc.property(evidence, (evidence) => {
        const { said, sums } = evidence;
        const states = all(evidence).map(({ state }) => state);
        const disagrees =
          said?.sha256 === other ||
          sums?.sha256 === other ||
          states.includes('bad') ||
          (states.includes('stranger') && !states.includes('good'));
        expect(verifyBundle(evidence).state === 'refused').toBe(disagrees);
      }),
      { numRuns: 2000 },
    );
  });

  it("marks a bundle as verified only on the basis of a trusted key, a signed mail or an operator's checksum", async () => {
    await fc.assert(
      fc.property(evidence, (evidence) => {
        const { said, sums, signatures } = evidence;
        const isProved =
          signatures.includes(good) ||
          (sums?.sha256 === sha256 && sums.signatures.includes(good)) ||
          said?.by === 'signed mail' ||
          said?.by === 'person';
        if (verifyBundle(evidence).state === 'verified') expect(isProved).toBe(true);
      }),
      { numRuns: 2000 },
    );
  });
});

it('a host that the site accepts only verifies a bundle that its checksum matches and nothing contradicts', async () => {
  await fc.assert(
    fc.property(evidence, (given) => {
      const sums = given.sums && { ...given.sums, trustedHost: 'files.example' };
      const { state } = verifyBundle(given);
      const isAccepted = state === 'unverified' && sums?.sha256 === sha256;

      expect(verifyBundle({ ...given, sums }).state).toBe(isAccepted ? 'verified' : state);
    }),
  );
});

it('notes that a bundle is missing from the checksum file, even if its own signature verifies it', () => {
  const sums = { file: 'SHA256SUMS', sha256: undefined, signatures: [] };
  expect(verifyBundle({ sha256, sums, signatures: [good] }).why).toBe(
    'the bundle is signed by PGP C43D; SHA256SUMS does not list the bundle',
  );
});
