/** Fingerprints match the FNV-1a test vectors. */
import { expect, it } from 'vitest';
import { fingerprint } from '../../src/common/fingerprint.ts';

it.each([
  ['', '811c9dc5'],
  ['a', 'e40c292c'],
  ['foobar', 'bf9cf968'],
])('of %j is %s, as in the test vectors of FNV-1a', (text, expected) => {
  expect(fingerprint(text)).toBe(expected);
});
