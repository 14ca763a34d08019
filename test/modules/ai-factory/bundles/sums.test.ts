/** Checksum files are parsed in every supported format, and no content makes the parser throw. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { parseSums, sumOf } from '../../../../src/modules/ai-factory/bundles/sums.ts';

const [a, b] = ['a'.repeat(64), 'b'.repeat(64)];

describe('parsing a checksum file', () => {
  it.each<[string, string, { name?: string; sha256: string }[]]>([
    ['in GNU text format', `${a}  x.tar.gz\n`, [{ name: 'x.tar.gz', sha256: a }]],
    ['in GNU binary format', `${a} *x.tar.gz\n`, [{ name: 'x.tar.gz', sha256: a }]],
    ['in BSD format', `SHA256 (x.tar.gz) = ${a}\n`, [{ name: 'x.tar.gz', sha256: a }]],
    ['in OpenSSL format', `SHA256(x.tar.gz)= ${a}\n`, [{ name: 'x.tar.gz', sha256: a }]],
    ['with a bare hash and no trailing newline', a.toUpperCase(), [{ sha256: a }]],
    [
      'with ./ before the names, CRLF line endings and comments',
      `# all\r\n${a}  ./x\r\n\r\n${b}  d/y\r\n`,
      [
        { name: 'x', sha256: a },
        { name: 'd/y', sha256: b },
      ],
    ],
    ['with other algorithms', `SHA512 (x) = ${a}${a}\nSHA256 (x) = ${a}\n`, [{ name: 'x', sha256: a }]],
    [
      'with a duplicate line',
      `${a}  x\n${a}  x\n`,
      [
        { name: 'x', sha256: a },
        { name: 'x', sha256: a },
      ],
    ],
    ['with spaces in a name', `${a}  x y\n`, [{ name: 'x y', sha256: a }]],
  ])('parses a checksum file %s', (_, text, sums) => {
    expect(parseSums(text)).toEqual(sums);
  });

  it.each([
    ['nothing', ''],
    ['words', 'not found\n'],
    ['an invalid line', `${a}  x\nplease see our site\n`],
    ['two hashes for a name', `${a}  x\n${b}  x\n`],
    ['a bare hash among others', `${a}\n${b}  x\n`],
    ['a hash that is too short', `${a.slice(1)}  x\n`],
    ['an escaped name', `\\${a}  x\\ny\n`],
  ])('rejects a checksum file with %s', (_, text) => {
    expect(parseSums(text)).toBeUndefined();
  });

  it('looks up a checksum by file name or from a bare hash, and returns none if two entries conflict', () => {
    expect(sumOf(parseSums(`${a}  d/x\n${b}  y\n`)!, 'x')).toBe(a);
    expect(sumOf(parseSums(a)!, 'x')).toBe(a);
    expect(sumOf(parseSums(`${b}  y\n`)!, 'x')).toBeUndefined();
    expect(sumOf(parseSums(`${a}  d/x\n${b}  e/x\n`)!, 'x')).toBeUndefined();
  });

  it('parses generated checksum files correctly in every supported format', async () => {
    const name = fc.stringMatching(/^[A-Za-z0-9_][A-Za-z0-9_.+/-]{0,40}$/);
    const hash = fc.stringMatching(/^[0-9a-f]{64}$/);
    const kinds = [
      (sha256: string, name: string) => `${sha256}  ${name}`,
      (sha256: string, name: string) => `${sha256} *${name}`,
      (sha256: string, name: string) => `SHA256 (${name}) = ${sha256}`,
    ];
    const entry = fc.record({ name, sha256: hash, kind: fc.constantFrom(...kinds) });
    await fc.assert(
      fc.property(fc.uniqueArray(entry, { selector: ({ name }) => name, minLength: 1 }), (entries) => {
        const text = entries.map(({ name, sha256, kind }) => `${kind(sha256, name)}\n`).join('');
        expect(parseSums(text)).toEqual(entries.map(({ name, sha256 }) => ({ name, sha256 })));
      }),
    );
  });

  it('the checksum file parser never throws, whatever the input', async () => {
    await fc.assert(
      fc.property(fc.string({ unit: 'binary', maxLength: 300 }), (text) => void parseSums(text)),
    );
  });
});
