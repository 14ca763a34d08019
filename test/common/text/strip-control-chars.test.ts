/** Untrusted text is reduced to one line, with control and text direction characters escaped. */
import { expect, it } from 'vitest';
import { toSingleLine } from '../../../src/common/text/strip-control-chars.ts';

it('joins the lines of a text, and escapes control characters and text direction characters', () => {
  expect(toSingleLine('  exit 1\n\tstderr: no\n')).toBe('exit 1 stderr: no');
  expect(toSingleLine('\u001b[2Jhv01\u202e')).toBe('�[2Jhv01�');
});
