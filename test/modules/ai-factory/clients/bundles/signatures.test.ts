/** File signatures are good only for the pinned key and the signed file. Damaged ones never throw. */
import { createReadStream, readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { readSignature } from 'openpgp';
import { beforeAll, describe, expect, it } from 'vitest';
import {
  type PinnedKeys,
  verifySignature,
} from '../../../../../src/modules/ai-factory/clients/bundles/signatures.ts';
import { signedText } from '../../../../../src/modules/ai-factory/clients/bundles/signed.ts';
import { readChannel } from '../../../../../src/modules/ai-factory/clients/read-channel.ts';
import { makeSigners, type Signers } from '../../support/signers.ts';

const SAMPLES = join(import.meta.dirname, '../../../../samples/bundles');
const sample = (name: string) => readFileSync(join(SAMPLES, name));

let signers: Signers;
let shipped: PinnedKeys;
beforeAll(async () => {
  [signers, shipped] = await Promise.all([makeSigners(), readChannel()]);
});

const list = sample('SHA256SUMS-2.4.0');
const over = (bytes: Buffer) => signedText('SHA256SUMS', bytes);

describe('checking the signature of a file', () => {
  it.each([
    ['PGP', 'asc', 'PGP C43DDEB8AFDA547B24614FED6F402FEAA743A941'],
    ['minisign', 'minisig', 'minisign 2898123F586C3701'],
  ])('accepts a release signature from the trusted key (%s)', async (_, end, by) => {
    const signature = sample(`SHA256SUMS-2.4.0.${end}`);

    expect(await verifySignature(signature, over(list), shipped)).toEqual({ state: 'good', by });
  });

  it.each(['pgp', 'minisign'] as const)(
    'rejects a valid signature from an untrusted key (%s)',
    async (how) => {
      const signature = await signers.stranger[how](list);

      expect(await verifySignature(signature, over(list), signers.pinned)).toMatchObject({
        state: 'stranger',
      });
    },
  );

  it.each(['pgp', 'minisign'] as const)(
    'rejects a signature that was made for a different file (%s)',
    async (how) => {
      const signature = await signers.team[how](list);

      expect(await verifySignature(signature, over(Buffer.from('other')), signers.pinned)).toMatchObject({
        state: 'bad',
      });
    },
  );

  it.each(['pgp', 'minisign'] as const)(
    'reports the signer as untrusted if the signing key is not listed as trusted (%s)',
    async (how) => {
      const nobody: PinnedKeys = { pgp: { fingerprints: [], keys: '' }, minisign: [] };

      expect(await verifySignature(await signers.team[how](list), over(list), nobody)).toMatchObject({
        state: 'stranger',
      });
    },
  );

  it('rejects a minisign signature whose trusted comment was modified', async () => {
    const forged = signers.team
      .minisign(list)
      .toString()
      .replace('timestamp:1790000000', 'timestamp:1890000000');

    expect(await verifySignature(Buffer.from(forged), over(list), signers.pinned)).toEqual({
      state: 'bad',
      why: 'the minisign signature of SHA256SUMS is not valid, because its "trusted comment" line was modified',
    });
  });

  it('rejects a signature with a modified byte, without throwing', async () => {
    const good = ['asc', 'minisig'].map((end) => sample(`SHA256SUMS-2.4.0.${end}`));
    await fc.assert(
      fc.property(
        fc.constantFrom(...good),
        fc.nat(),
        fc.integer({ min: 1, max: 255 }),
        async (signature, at, flip) => {
          const changed = Buffer.from(signature);
          changed[at % changed.length]! ^= flip;
          const { state } = await verifySignature(changed, over(list), shipped);
          // Comments and line ends are not part of the signature.
          if (state === 'good') expect(await signedPart(changed)).toEqual(await signedPart(signature));
        },
      ),
      { numRuns: 200 },
    );
  });

  it('returns a verdict instead of throwing when any byte of the signature packet is modified', async () => {
    const packet = (await readPgp(sample('SHA256SUMS-2.4.0.asc'))).write() as Uint8Array;
    const verdicts = await Promise.all(
      [...packet.keys()].map((at) =>
        verifySignature(Buffer.from(packet.with(at, packet[at]! ^ 0xff)), over(list), shipped),
      ),
    );

    expect(verdicts).toContainEqual({
      state: 'bad',
      why: 'the PGP signature of SHA256SUMS cannot be checked: Error verifying signed message: Invalid enum value',
    });
  });

  it('rejects a signature and gives the reason if the trusted keys are damaged', async () => {
    const { fingerprints, keys } = signers.pinned.pgp;
    const damaged = {
      ...signers.pinned,
      pgp: { fingerprints, keys: keys.replaceAll(/^x[^]{20}/gm, 'AAAA') },
    };

    expect(await verifySignature(await signers.team.pgp(list), over(list), damaged)).toMatchObject({
      state: 'bad',
      why: expect.stringMatching(/^the PGP signature of SHA256SUMS cannot be checked: ./),
    });
  });

  it.each(['pgp', 'minisign'] as const)(
    'throws an error instead of returning a verdict if the signed file cannot be read (%s)',
    async (how) => {
      const gone = {
        name: 'gone',
        bytes: 1,
        read: () => createReadStream(join(SAMPLES, 'no-such-file')) as AsyncIterable<Buffer>,
      };

      await expect(verifySignature(await signers.team[how](list), gone, signers.pinned)).rejects.toThrow(
        'ENOENT',
      );
    },
  );

  it('rejects a signature file that does not contain a signature', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), async (bytes) => {
        const { state } = await verifySignature(Buffer.from(bytes), over(list), signers.pinned);
        expect(state).not.toBe('good');
      }),
    );
  });
});

const readPgp = (armored: Buffer) => readSignature({ armoredSignature: armored.toString() });

/** The signature without comments, line ends and padding. */
async function signedPart(signature: Buffer): Promise<unknown> {
  const lines = signature.toString('latin1').split(/\r?\n/);
  if (!lines[0]!.includes('PGP'))
    return [lines[1], lines[3]].map((line) => Buffer.from(line ?? '', 'base64').toString('hex'));
  const [packet] = (await readPgp(signature)).packets;
  const { signatureData, params } = packet as unknown as { signatureData: Uint8Array; params: unknown };
  return { signatureData, params };
}
