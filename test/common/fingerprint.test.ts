/** Fingerprints match the FNV-1a test vectors. */
import { expect, it } from 'vitest';
import { fingerprint } from '../../src/common/fingerprint.ts';

it.each([
  ['', '811c9dc5'],
  ['a', 'e40c292c'],
  ['foobar', 'bf9cf968'],
])('the fingerprint of %j is %s, as in the FNV-1a test vectors', (text, expected) => {
  expect(fingerprint(text)).toBe(expected);
});
