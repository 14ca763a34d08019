/** Hostile mails: any bytes are parsed quickly and without an error, and cannot pass for an announcement. */
// @module-tag slow
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Announcement } from '../../../../../src/modules/ai-factory/announcements/announcement.ts';
import { readAnnouncement } from '../../../../../src/modules/ai-factory/announcements/read-announcement.ts';
import { readNews } from '../../../../../src/modules/ai-factory/announcements/read-news.ts';
import { mailReader } from '../../../../../src/modules/ai-factory/clients/announcements/read-mail.ts';
import { upTo } from '../../../../support/property-runs.ts';
import { bundle, channel, HOST, mail, releaseText, sha } from './mails.ts';

const reader = mailReader(channel);

async function read(raw: Uint8Array): Promise<Announcement> {
  return readAnnouncement(await reader({ raw }), channel);
}

describe('parsing arbitrary bytes as a mail', () => {
  it('parses arbitrary bytes as a mail without ever returning a link to an untrusted host', async () => {
    const piece = fc.oneof(
      fc.uint8Array({ maxLength: 40 }).map((bytes) => Buffer.from(bytes)),
      fc
        .constantFrom(
          ...'\n|\r\n\r\n|--b|--b--|\n\n|> |Content-Type: multipart/mixed; boundary=b\n|Content-Type: multipart/digest; boundary=b\n'.split(
            '|',
          ),
          ...'Content-Type: multipart/signed; protocol="application/pgp-signature"; boundary="b"\n|Content-Type: message/rfc822\n'.split(
            '|',
          ),
          ...'Content-Transfer-Encoding: base64\n|Content-Type: text/html; charset=utf-16\n|From: release@ai-factory.example\n'.split(
            '|',
          ),
          ...`List-Id: <ai-factory-announce.lists.ai-factory.example>\n|Subject: AI Factory 2.4.9 released\n|Subject: Digest =?utf-8?B?/?=\n`.split(
            '|',
          ),
          ...`${'-'.repeat(70)}\n|${'-'.repeat(30)}\n|-----BEGIN PGP SIGNED MESSAGE-----\n|<a href="//|<!--|<div style="display:none">|&#x2028;`.split(
            '|',
          ),
          bundle('2.4.9'),
          'https://evil.example/ai-factory-2.4.9.tar.gz',
          `SHA256 (ai-factory-2.4.9.tar.gz) = ${sha('2.4.9')}\n`,
        )
        .map((text) => Buffer.from(text)),
    );

    await fc.assert(
      fc.property(fc.array(piece, { maxLength: 40 }), async (pieces) => {
        const told = await read(Buffer.concat(pieces));

        for (const each of [told, ...(told.contains ?? [])]) {
          if (each.url !== undefined) expect(each.url).toMatch(`https://${HOST}/`);
          if (each.kind === 'ignore' || each.kind === 'reject') expect(each.download).toBe(false);
        }
      }),
      { numRuns: upTo(300) },
    );
  });

  it('parses any fragment of a valid mail, and gives the same result each time', async () => {
    const whole = mail({ body: releaseText('2.4.9') });

    await fc.assert(
      fc.property(fc.nat(whole.length), fc.nat(whole.length), async (from, to) => {
        const raw = whole.subarray(Math.min(from, to), Math.max(from, to));
        expect(await read(raw)).toEqual(await read(raw));
      }),
      { numRuns: upTo(100) },
    );
  });
});

describe('message IDs', () => {
  /** C1 controls in one and two bytes, escape, right-to-left override, and invisible characters. */
  const steering = Buffer.from(`\u009b31m\u001b[2J\u202egpj\u200b`);

  it('ignores a mail or feed entry ID that contains control characters', async () => {
    const raw = mail({ fields: { 'Message-ID': null }, body: releaseText('2.4.9') });
    const ids = [Buffer.from([0x9b]), steering].map((bytes) =>
      Buffer.concat([Buffer.from('Message-ID: <a'), bytes, Buffer.from('@b.example>\n'), raw]),
    );
    const title = 'AI Factory 2.4.9';
    const news = readNews({ id: steering.toString(), title, text: '' }, channel);

    for (const { kind, messageId } of [...(await Promise.all(ids.map(read))), news]) {
      expect(kind).toBe('release');
      expect(messageId).toMatch(/^<[^\p{Cc}\p{Cf}]+>$/u);
    }
  });
});

/** Worst-case inputs for regular expressions: with quadratic time, each would take minutes. */
const LONG = 700_000;
const long = (text: string) => text.repeat(Math.ceil(LONG / text.length));

describe('very large mails', () => {
  it('finds the bundle link in a mail with 12,000 links', async () => {
    const links = Array.from(
      { length: 12_000 },
      (_, i) => `https://host${i}.evil.example/ai-factory-2.4.9.tar.gz`,
    );
    links.splice(9000, 0, bundle('2.4.9'));
    const told = await read(
      mail({ body: `AI Factory 2.4.9\n${links.join('\n')}\nSHA256 ${sha('2.4.9')}\n` }),
    );

    expect(told).toMatchObject({ kind: 'release', url: bundle('2.4.9'), sha256: sha('2.4.9') });
    expect(told.refusedLinks).toHaveLength(100);
    expect(told.why.length).toBeLessThan(1000);
  });

  it('limits the number of CVEs that are taken from one mail', async () => {
    const all = Array.from({ length: 40_000 }, (_, n) => `CVE-2026-${10_000 + n}`);
    const { kind, cves } = await read(mail({ body: `${releaseText('2.4.9')}\n${all.join(' ')}\n` }));

    expect({ kind, cves }).toEqual({ kind: 'release', cves: all.slice(0, 1000) });
  });

  it.each([
    [
      'a header on one long line',
      () => mail({ fields: { 'X-Long': long('a') }, body: releaseText('2.4.9') }),
    ],
    [
      'a header folded over many lines',
      () => mail({ fields: { 'X-Long': long('a\n\t') }, body: releaseText('2.4.9') }),
    ],
    [
      'many header fields',
      () => Buffer.concat([Buffer.from(long('X: y\n')), mail({ body: releaseText('2.4.9') })]),
    ],
    ['a long subject', () => mail({ subject: long('AI Factory 2.4.9 '), body: releaseText('2.4.9') })],
    ['encoded words', () => mail({ subject: long('=?utf-8?Q?a?= '), body: releaseText('2.4.9') })],
    ['many senders', () => mail({ fields: { From: long('a@b.example, ') }, body: releaseText('2.4.9') })],
    ['many brackets after a link', () => mail({ body: `${bundle('2.4.9')}${long(')')}` })],
    ['dashes', () => mail({ body: long('-') })],
    ['a long sequence of numbers', () => mail({ body: long('1.') })],
    ['a long sequence of digits and letters', () => mail({ body: long('0123456789abcdef') })],
    ['strings that resemble checksums', () => mail({ body: long(`SHA256 (${'a'.repeat(100)}`) })],
    ['blanks', () => mail({ body: long(' \t') })],
    ['blank lines', () => mail({ body: long('\n') })],
    ['quotes', () => mail({ body: long('> ') })],
    ['phrases that resemble a withdrawal', () => mail({ body: long('2.4.9 is ') })],
    ['an endless URL scheme', () => mail({ body: long('https:') })],
    ['strings that resemble links', () => mail({ body: long('a+.-://') })],
    ['boundaries', () => mail({ type: 'multipart/mixed; boundary=b', body: long('--b\n') })],
    ['false MIME boundaries', () => mail({ type: 'multipart/mixed; boundary=b', body: long('--bb') })],
    [
      'deeply nested MIME parts',
      () =>
        mail({
          type: 'multipart/mixed; boundary=b',
          body: long('--b\nContent-Type: multipart/mixed; boundary=b\n\n'),
        }),
    ],
    [
      'deeply nested digests',
      () =>
        mail({
          type: 'multipart/digest; boundary=b',
          body: long(
            '--b\nContent-Type: message/rfc822\n\nFrom: a@b.example\nContent-Type: multipart/digest; boundary=b\n\n',
          ),
        }),
    ],
    [
      'many parts in each of many parts',
      () =>
        mail({
          type: 'multipart/mixed; boundary=b',
          body: long(`--b\nContent-Type: multipart/mixed; boundary=c\n\n${'--c\n\n'.repeat(400)}`),
        }),
    ],
    [
      'many parts in each mail of a digest',
      () =>
        mail({
          type: 'multipart/digest; boundary=b',
          body: long(
            `--b\n\nFrom: a@b.example\nContent-Type: multipart/mixed; boundary=c\n\n${'--c\n\n'.repeat(400)}`,
          ),
        }),
    ],
    [
      'a digest with many mails',
      () =>
        mail({
          subject: 'Digest',
          fields: { From: 'mailman@lists.ai-factory.example' },
          body: `${'-'.repeat(70)}\n${long(`From: a@b.example\n\nx\n${'-'.repeat(30)}\n`)}`,
        }),
    ],
    ['deeply nested HTML elements', () => mail({ type: 'text/html', body: long('<div>') })],
    ['many HTML closing tags', () => mail({ type: 'text/html', body: long('</div>') })],
    ['unterminated HTML comments', () => mail({ type: 'text/html', body: long('<!--') })],
    ['entities', () => mail({ type: 'text/html', body: long('&amp;&#x;') })],
    [
      'a long style attribute',
      () => mail({ type: 'text/html', body: `<p style="${long('font-size: 0')}">x</p>` }),
    ],
    ['unterminated PGP signatures', () => mail({ body: long('-----BEGIN PGP SIGNED MESSAGE-----\n') })],
    [
      'long Authentication-Results headers',
      () => mail({ fields: { 'Authentication-Results': `mx.bastion.example${long('; dkim=pass (')}` } }),
    ],
  ])('finishes reading a very large mail that contains %s', { timeout: 15_000 }, async (_, raw) => {
    const told = await read(raw());

    expect(['release', 'digest', 'ignore', 'reject', 'withdrawal']).toContain(told.kind);
  });
});
