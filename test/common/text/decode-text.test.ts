/** Configuration text is UTF-8, with stray no-break spaces read as spaces. */
import { expect, it } from 'vitest';
import { readingFault } from '../../../src/common/errors.ts';
import { decodeText } from '../../../src/common/text/decode-text.ts';
import { parseYaml } from '../../../src/core/config/yaml.ts';

const TEXT = '# Büro\nreason: Gebühr 5 €\n';

it.each([
  ['a byte order mark', Buffer.from(`\uFEFF${TEXT}`)],
  ['CRLF line ends', Buffer.from(TEXT.replaceAll('\n', '\r\n'))],
  ['CR line ends', Buffer.from(TEXT.replaceAll('\n', '\r'))],
])('reads a configuration file with %s', (_, bytes) => {
  expect(parseYaml(decodeText(bytes)).data).toEqual({ reason: 'Gebühr 5 €' });
});

it.each([
  ['Windows-1252', Buffer.from('tag: Büro\n', 'latin1')],
  ['UTF-16', Buffer.from(`\uFEFF${TEXT}`, 'utf16le')],
  ['UTF-16 without a mark or an accent', Buffer.from('tag: web\n', 'utf16le')],
  ['big-endian UTF-16 without a mark or an accent', Buffer.from('tag: web\n', 'utf16le').swap16()],
])('refuses a file in %s, and says how to save it', async (_, bytes) => {
  expect(await Promise.resolve(bytes).then(decodeText).catch(readingFault)).toBe(
    'is not UTF-8; save it as UTF-8',
  );
});

it('treats no-break spaces after YAML keys and in the indentation as ordinary spaces', () => {
  expect(parseYaml('a:\u00A01\nb:\n\u00A0\u00A0c: 2\n').data).toEqual({ a: 1, b: { c: 2 } });
});
