/** Lookup of the configured token that a request's credentials match. */
import { createHash } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { findToken } from '../../../src/core/http/tokens.ts';

const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');
const TOKENS = [
  { name: 'kim', may: 'operate', sha256: sha256('first') },
  { name: 'lee', may: 'read', sha256: sha256('se/co+nd==') },
] as const;

describe('the token of a request', () => {
  it.each([
    ['the first token', 'Bearer first', 'kim'],
    ['another token, in base64', 'Bearer se/co+nd==', 'lee'],
    ['the scheme in lower case', 'bearer   first ', 'kim'],
    ['an unknown token', 'Bearer third', undefined],
    ['a hash instead of a token', `Bearer ${sha256('first')}`, undefined],
    ['another scheme', 'Basic first', undefined],
    ['two tokens', 'Bearer first second', undefined],
    ['no token', 'Bearer ', undefined],
    ['no header', undefined, undefined],
  ])('identifies the API token from the Authorization header of a request: %s', (_, header, name) => {
    expect(findToken(header, TOKENS)?.name).toBe(name);
  });
});
