/** VERP envelope senders encode a recipient that can be decoded again from a bounce. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { bounceAddress, readerIn } from '../../../src/core/mail/verp.ts';

const OURS = 'patchd@example.org';

describe('the VERP envelope sender', () => {
  it.each([
    ['alice@site.example', 'patchd+b=alice=site.example@example.org'],
    ['a.b+c=d@site.example', 'patchd+b=a.b+c=d=site.example@example.org'],
  ])('the envelope sender for %s is %s, which encodes that recipient', (reader, sender) => {
    expect(bounceAddress(OURS, reader)).toBe(sender);
    expect(readerIn(OURS, sender)).toBe(reader);
  });

  it.each([
    ['an address that is too long', `${'a'.repeat(60)}@site.example`],
    ['a quoted address', '"a b"@site.example'],
    ['a non-ASCII address', 'grüße@site.example'],
    ['an address without a domain', 'root@localhost'],
    ['an invalid address', 'alice'],
  ])('the envelope sender for %s does not encode a recipient', (_, reader) => {
    expect(bounceAddress(OURS, reader)).toBe(OURS);
  });

  it.each([
    OURS,
    'patchd+b=alice@example.org',
    'patchd+b==site.example@example.org',
    'patchd+b=alice=@example.org',
    'patchd+c=alice=site.example@example.org',
    'other+b=alice=site.example@example.org',
    'patchd+b=alice=site.example@elsewhere.example',
    '',
  ])('decodes no recipient from the address %j', (given) => {
    expect(readerIn(OURS, given)).toBeUndefined();
  });

  it('recognizes a VERP address in upper or lower case', () => {
    expect(readerIn(OURS, 'Patchd+B=Alice=Site.example@EXAMPLE.ORG')).toBe('Alice@Site.example');
  });

  it('decodes any recipient from its VERP address', async () => {
    await fc.assert(
      fc.property(fc.emailAddress(), (reader) => {
        const sender = bounceAddress(OURS, reader);
        expect(readerIn(OURS, sender)).toBe(sender === OURS ? undefined : reader);
      }),
    );
  });
});
