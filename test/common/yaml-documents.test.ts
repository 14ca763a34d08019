/** The limits that keep the YAML parser from blocking a daemon. */
import { expect, it } from 'vitest';
import { parseYamlDocuments, parseYamlValue } from '../../src/common/yaml-documents.ts';
import { parseYaml } from '../../src/core/config/yaml.ts';

it.each([
  ['inside a collection', `[${': '.repeat(5000)}]`],
  ['after the end of the document', '"'.repeat(5000)],
  ['in each of many documents', '--- [: : :]\n'.repeat(1000)],
])('keeps only the first few errors if a YAML text has thousands of errors %s', (_, text) => {
  const errors = parseYamlDocuments(text).documents.flatMap((document) => document.errors);

  expect(errors.length).toBeGreaterThan(0);
  expect(errors.length).toBeLessThanOrEqual(201);
});

it.each(
  [
    ['x'.repeat(1_000_001), 'the file has more than 1000000 characters; split it'],
    ['\n'.repeat(500_001), 'the file has too many keys and values; split it'],
    ['['.repeat(101), 'the file is nested more than 100 levels deep'],
    [`[&a [], ${'*a, '.repeat(10_000)}]`, 'the file has more than 10000 anchors and aliases'],
  ].map(([text, message]) => ({ text: text!, message })),
)('rejects a YAML file with the error: $message', ({ text, message }) => {
  expect(parseYaml(text)).toMatchObject({ data: undefined, faults: [{ message }] });
});

it.each([
  ['[a, 2]', ['a', 2]],
  ['[a', undefined],
  ['a\n---\nb', undefined],
  ['*unknown', undefined],
])('accepts the text %j only if it is a single valid YAML value', (text, value) => {
  expect(parseYamlValue(text)).toEqual(value);
});
