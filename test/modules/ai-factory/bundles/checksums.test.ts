/** Finding a file's checksum in free text. Two different ones count as disputed. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { checksumIn } from '../../../../src/modules/ai-factory/bundles/checksums.ts';

const file = 'ai-factory-2.4.0.tar.gz';
const isFile = (name: string) => name === file;
const [ours, other] = ['a1'.repeat(32), 'b2'.repeat(32)];

describe('finding the checksum of a file in a text', () => {
  it.each([
    ['after a label', `SHA256: ${ours}`],
    ['alone', ours],
    ['in capitals', `SHA-256 ${ours.toUpperCase()}.`],
    ['in GNU format', `${ours}  ${file}\n${other}  other.tar.gz`],
    ['in GNU format for binary files', `${other} *other.tar.gz\n${ours} *${file}`],
    ['with a folder before it', `${ours}  ./releases/${file}`],
    ['in BSD format', `SHA256 (other.tar.gz) = ${other}\r\nSHA256 (${file}) = ${ours}\r\n`],
    ['next to the file name, in preference to a bare checksum', `${other}\n${ours}  ${file}`],
    ['twice', `${ours}\n${ours.toUpperCase()}`],
  ])('finds a checksum that is written %s', (_, text) => {
    expect(checksumIn(text, isFile)).toEqual({ state: 'given', sha256: ours });
  });

  it.each([
    ['longer', `${ours}ab`],
    ['a SHA-512', ours + ours],
    ['for a different file', `${ours}  other.tar.gz`],
    ['part of a longer word', `x${ours}`],
    ['nothing', ''],
  ])('ignores a checksum that is %s', (_, text) => {
    expect(checksumIn(text, isFile)).toEqual({ state: 'none' });
  });

  it('reports a conflict if a text gives two different checksums for one file', () => {
    expect(checksumIn(`${ours}\n${other}`, isFile)).toEqual({ state: 'disputed', all: [ours, other] });
    expect(checksumIn(`${ours}  ${file}\n${other}  ${file}`, isFile)).toMatchObject({ state: 'disputed' });
  });

  it('only ever returns a checksum of 64 hexadecimal digits that appears in the text', async () => {
    const piece = fc.oneof(
      fc.string(),
      fc.constantFrom(ours, other, file, 'SHA256 (', ') = ', '  ', '\n', '*'),
    );

    await fc.assert(
      fc.property(fc.array(piece), (pieces) => {
        const given = checksumIn(pieces.join(''), isFile);
        if (given.state === 'given') {
          expect(given.sha256).toMatch(/^[0-9a-f]{64}$/);
          expect(pieces.join('').toLowerCase()).toContain(given.sha256);
        }
      }),
    );
  });
});
