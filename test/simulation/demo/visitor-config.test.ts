/** What a new start of the demo does to a configuration that the visitor has edited. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { parse, stringify } from 'yaml';
import { mergeSettings } from '../../../src/simulation/demo/visitor-config.ts';

const CHANGE = { before: { http: { port: 1 }, old: true }, after: { http: { port: 2 } } };

it.each([
  ['follows the demo where nothing was edited', 'http: { port: 1 }\nold: true\n', 'http: { port: 2 }\n'],
  ['keeps edited values', 'http: { port: 9 }\nold: false\n', 'http: { port: 9 }\nold: false\n'],
  ['keeps added keys and comments', '# Mine\nhttp: { port: 1, a: b }\n', '# Mine\nhttp: { port: 2, a: b }\n'],
  ['does not bring back a deleted section', 'a: b\n', 'a: b\n'],
  ['leaves a file with a syntax error alone', 'http: { port: 1\n', undefined],
])('a new start %s', (_, text, merged) => {
  expect(mergeSettings(text, CHANGE)).toBe(merged);
});

it('a file without edits becomes exactly what the demo proposes', async () => {
  const mapOf = (value: fc.Arbitrary<unknown>) =>
    fc.dictionary(fc.constantFrom('a', 'b', 'c'), value, { noNullPrototype: true });
  const leaf = fc.constantFrom<unknown>(1, '1', true, [1], []);
  const settings = mapOf(fc.oneof(leaf, mapOf(fc.oneof(leaf, mapOf(leaf)))));
  await fc.assert(
    fc.property(settings, settings, (before, after) => {
      const text = stringify(before, { aliasDuplicateObjects: false });
      expect(parse(mergeSettings(text, { before, after })!)).toEqual(after);
    }),
  );
});
