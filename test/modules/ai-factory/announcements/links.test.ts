/** Links in announcements: extraction, allowed hosts, unwrapping of rewritten links, and safe display. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  checkLink,
  linksIn,
  redactLink,
  unwrapLink,
} from '../../../../src/modules/ai-factory/announcements/links.ts';

const hosts = ['downloads.ai-factory.example', 'docs.ai-factory.example'];
const good = `https://${hosts[0]}/releases/2.4.0/ai-factory-2.4.0.tar.gz`;

describe('finding links in a text', () => {
  it.each([
    [`<${good}>.`, good],
    [`(see ${good})`, good],
    [`"${good}",`, good],
    [`*${good}*`, good],
    [`${good}?a=b&c=d%3D!`, `${good}?a=b&c=d%3D`],
    ['https://docs.ai-factory.example/a_(b)', 'https://docs.ai-factory.example/a_(b)'],
    [`HTTPS://DOCS.ai-factory.example/x;`, 'HTTPS://DOCS.ai-factory.example/x'],
  ])('reads the text %s and extracts the link %s', (text, link) => {
    expect(linksIn(`before ${text}\nbehind`)).toEqual([link]);
  });

  it('does not treat a URL scheme without a host as a link', () => {
    expect(linksIn('mailto:a@b.example https: // www.example.org x://y')).toEqual([]);
  });
});

describe('checking whether a link may be followed', () => {
  it('accepts a link whose host matches exactly, and removes only tracking parameters from its query string', () => {
    expect(checkLink(`${good}?sig=a%2Fb=&utm_source=x&sp=r#top`, hosts)).toEqual({
      link: expect.any(String),
      url: new URL(`${good}?sig=a%2Fb%3D&sp=r`),
    });
    expect(checkLink(`${good}?sig=a%2Fb=&sp=r`, hosts)).toMatchObject({
      url: new URL(`${good}?sig=a%2Fb=&sp=r`),
    });
  });

  it('never accepts a link unless it uses https and a trusted host', async () => {
    const part = fc.oneof(
      fc.constantFrom(
        ...hosts,
        ...'https:// http:// @ : / \\ . %2f ? # evil.example [::1] 127.1 xn-- а \u200b \u202e ..'.split(' '),
      ),
      fc.string({ maxLength: 5 }),
    );

    await fc.assert(
      fc.property(fc.array(part, { maxLength: 12 }), (parts) => {
        const evaluated = checkLink(`https://${parts.join('')}`, hosts);
        if ('refused' in evaluated) return;
        const { protocol, hostname, port, username, password, href } = evaluated.url;
        expect({ protocol, port, username, password }).toEqual({
          protocol: 'https:',
          port: '',
          username: '',
          password: '',
        });
        expect(hosts).toContain(hostname);
        // Parsing it again returns the same host.
        expect(new URL(href).hostname).toBe(hostname);
      }),
      { numRuns: 2000 },
    );
  });
});

describe('restoring links that a mail filter has rewritten', () => {
  it.each([
    [`https://nam02.safelinks.protection.outlook.com/?url=${encodeURIComponent(good)}&data=x`, good],
    [`https://urldefense.com/v3/__${good}?a=b__;!!ABC!xyz$`, `${good}?a=b`],
    [
      'https://urldefense.proofpoint.com/v2/url?u=https-3A__docs.ai-2Dfactory.example_a-5Fb&d=x',
      'https://docs.ai-factory.example/a_b',
    ],
    ['https://urldefense.proofpoint.com/v2/url?u=-ZZ&d=x', undefined],
    [`https://click.mailer.example/?url=${encodeURIComponent(good)}`, undefined],
    [`https://safelinks.protection.outlook.com.evil.example/?url=${encodeURIComponent(good)}`, undefined],
    ['https://urldefense.com/v3/__', undefined],
    ['no link', undefined],
  ])('given the link %s, restores the original URL only if a known mail filter rewrote it', (link, inner) => {
    expect(unwrapLink(link)).toBe(inner);
  });
});

describe('displaying a link', () => {
  it.each([
    [`${good}?sp=r&sig=secret`, `${good}?…`],
    [`${good}#secret`, `${good}?…`],
    ['https://user:secret@evil.example/x', 'https://[secret]@evil.example/x'],
    ['https://evil.example/\u202egpj', 'https://evil.example/\\u{202e}gpj'],
  ])('removes secrets and invisible characters when it displays the link %j', (link, shown) => {
    expect(redactLink(link)).toBe(shown);
  });

  it('limits the length of a displayed link', () => {
    expect(redactLink(`https://evil.example/${'a'.repeat(5000)}`).length).toBeLessThan(220);
  });
});
