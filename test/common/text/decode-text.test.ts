/** Configuration text is decoded from several encodings, with stray no-break spaces read as spaces. */
import { expect, it } from 'vitest';
import { decodeText } from '../../../src/common/text/decode-text.ts';
import { parseYaml } from '../../../src/core/config/yaml.ts';

const TEXT = '# Büro\nreason: Gebühr 5 €\n';
const windows = (text: string) => Buffer.from(text.replace('€', '\x80'), 'latin1');

it.each([
  ['UTF-8 with a byte order mark', Buffer.from(`\uFEFF${TEXT}`)],
  ['Windows-1252', windows(TEXT)],
  ['both of these', Buffer.concat([windows(TEXT.slice(0, 7)), Buffer.from(TEXT.slice(7))])],
  ['UTF-16', Buffer.from(`\uFEFF${TEXT}`, 'utf16le')],
  ['big-endian UTF-16 without a mark', Buffer.from(TEXT, 'utf16le').swap16()],
  ['CR line ends', Buffer.from(TEXT.replaceAll('\n', '\r'))],
])('reads a configuration file that is encoded in %s', (_, bytes) => {
  expect(parseYaml(decodeText(bytes)).data).toEqual({ reason: 'Gebühr 5 €' });
});

it('treats no-break spaces after YAML keys and in the indentation as ordinary spaces', () => {
  expect(parseYaml('a:\u00A01\nb:\n\u00A0\u00A0c: 2\n').data).toEqual({ a: 1, b: { c: 2 } });
});
