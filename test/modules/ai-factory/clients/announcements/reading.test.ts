/** Parsing of all kinds of mails on release lists, from raw bytes to the announced release. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { Announcement } from '../../../../../src/modules/ai-factory/announcements/announcement.ts';
import type { Channel } from '../../../../../src/modules/ai-factory/announcements/channel.ts';
import { readAnnouncement } from '../../../../../src/modules/ai-factory/announcements/read-announcement.ts';
import { mailReader } from '../../../../../src/modules/ai-factory/clients/announcements/read-mail.ts';
import { bundle, channel, FOOTER, HOST, LIST, mail, releaseText, sha, wrapped } from './mails.ts';

async function read(raw: Buffer, by: Channel = channel): Promise<Announcement> {
  return readAnnouncement(await mailReader(by)({ raw }), by);
}

const release = (version: string) => ({
  kind: 'release',
  version,
  download: true,
  url: bundle(version),
  sha256: sha(version),
});

describe('reading a release announcement', () => {
  it('lists the CVEs that a security release fixes', async () => {
    const read1 = await read(
      mail({
        subject: '[ai-factory-announce] [SECURITY] AI Factory 2.4.9 released',
        body: releaseText('2.4.9', 'Closes CVE-2026-1234 and cve-2026-99999. CVE-2026-1234 is critical.'),
      }),
    );

    expect(read1).toMatchObject({
      ...release('2.4.9'),
      security: true,
      cves: ['CVE-2026-1234', 'CVE-2026-99999'],
    });
  });

  it('downloads no bundle for a node OS release', async () => {
    const told = await read(
      mail({
        subject: '[ai-factory-announce] AI Factory node OS point release 2.4.9',
        body: `Node OS point release: kernel 6.8.0-90. Re-provision nodes one at a time.\nRelease notes: https://${HOST}/docs/release-notes-2.4.9.html\n`,
      }),
    );

    expect(told).toMatchObject({
      kind: 'release',
      nodeOs: true,
      version: '2.4.9',
      download: false,
      components: ['node-os'],
    });
  });

  it('accepts a node OS announcement that has no version and no link', async () => {
    const told = await read(
      mail({ subject: '[ai-factory-announce] Node OS update', body: 'New node OS image. No bundle.\n' }),
    );

    expect(told).toMatchObject({ kind: 'release', nodeOs: true, download: false });
    expect(told.version).toBeUndefined();
  });

  it('ignores hidden text, comments and tracking links in an HTML-only announcement', async () => {
    const digest = sha('2.4.9');
    const html = `<html><head><title>x</title></head><body><p>AI Factory 2.4.9</p>
      <!-- <a href="https://${HOST}/releases/2.4.8/ai-factory-2.4.9.tar.gz">old</a> -->
      <a style="color:red;display:none" href="https://${HOST}/hidden/ai-factory-2.4.9.tar.gz">hidden</a>
      <div hidden><p>SHA256 ${'f'.repeat(64)}</p><a href="https://evil.example/ai-factory-2.4.9.tar.gz">x</a></div>
      <a href="${bundle('2.4.9')}?utm_source=list&amp;utm_campaign=x">Download</a>
      <p>SHA256: <tt>${digest.slice(0, 20)}<wbr>${digest.slice(20, 41)}<wbr/>${digest.slice(41)}</tt></p></body></html>`;
    const told = await read(
      mail({
        type: 'text/html; charset=utf-8',
        encoding: 'base64',
        body: Buffer.from(html).toString('base64').replaceAll(/.{76}/g, '$&\n'),
      }),
    );

    expect(told).toMatchObject(release('2.4.9'));
    expect(told.refusedLinks).toEqual([]);
  });

  it('reads an announcement regardless of its encoding', async () => {
    const coded = Buffer.from('[ai-factory-announce] AI Factory 2.4.9 veröffentlicht – jetzt').toString(
      'base64',
    );
    const half = coded.slice(0, 40);
    const told = await read(
      mail({
        subject: `=?utf-8?B?${half}?=\n =?utf-8?B?${coded.slice(40)}?=`,
        fields: { From: '=?utf-8?Q?AI_Factory_R=C3=A9lease?= <release@ai-factory.example>' },
        encoding: 'base64',
        body: Buffer.from(releaseText('2.4.9', 'Größere Änderungen.')).toString('base64'),
      }),
    );

    expect(told).toMatchObject({
      ...release('2.4.9'),
      subject: expect.stringContaining('veröffentlicht – jetzt'),
    });
  });

  it.each<[string, (text: string) => Buffer]>([
    ['with a UTF-8 byte order mark', (text) => Buffer.from(`\ufeff${text}`)],
    ['with classic Mac line endings', (text) => Buffer.from(text.replaceAll('\n', '\r'))],
  ])('gives the same result as for the original mail when an announcement was saved %s', async (_, saved) => {
    const raw = mail({ body: releaseText('2.4.9', 'Größere Änderungen.') });

    expect(await read(saved(raw.toString()))).toEqual(await read(raw));
  });

  it('reads a windows-1252 mail with a two-digit year, and generates its missing Message-ID', async () => {
    const raw = mail({
      fields: { 'Message-ID': null, Date: 'Tue, 10 Nov 26 09:00:00 GMT (UTC)' },
      type: 'text/plain; charset=windows-1252',
      body: Buffer.concat([Buffer.from([0x96, 0x20, 0xfc, 0x0a]), Buffer.from(releaseText('2.4.9'))]),
    });
    const [first, again] = [await read(raw), await read(raw)];

    expect(first).toMatchObject({ ...release('2.4.9'), date: '2026-11-10T09:00:00.000Z' });
    expect(first.messageId).toMatch(/^<[0-9a-f]{40}@no-message-id\.invalid>$/);
    expect(again.messageId).toBe(first.messageId);
    expect((await read(mail({ fields: { 'Message-ID': null }, body: 'else' }))).messageId).not.toBe(
      first.messageId,
    );
  });

  it('uses the arrival date for an announcement without a Date header', async () => {
    const told = await read(mail({ fields: { Date: 'some day' }, body: releaseText('2.4.9') }));

    expect(told.date).toBe('2026-11-10T09:12:02.000Z');
    expect((await read(mail({ fields: { Date: null, Received: null } }))).date).toBeUndefined();
  });

  it('gives a release candidate the level "pre-release"', async () => {
    const told = await read(
      mail({
        subject: '[ai-factory-announce] AI Factory 2.5.0-rc1 available for testing',
        body: releaseText('2.5.0-rc1'),
      }),
    );

    expect(told).toMatchObject({ ...release('2.5.0-rc1'), level: 'pre-release' });
  });

  it('picks the correct bundle and checksum when a mail lists several archives', async () => {
    const [docs, cli] = ['ai-factory-docs-2.4.9.tar.gz', 'ai-factory-cli-2.4.9.tar.gz'];
    const told = await read(
      mail({
        body: [
          'AI Factory 2.4.9',
          `https://${HOST}/releases/2.4.9/${docs}`,
          `https://${HOST}/releases/2.4.9/${cli}`,
          bundle('2.4.9'),
          `SHA256 (${docs}) = ${sha('docs')}`,
          `SHA256 (ai-factory-2.4.9.tar.gz) = ${sha('2.4.9').toUpperCase()}`,
          `${sha('cli')}  ${cli}`,
        ].join('\n'),
      }),
    );

    expect(told).toMatchObject(release('2.4.9'));
    expect(told.refusedLinks.map(({ why }) => why)).toEqual([
      'the linked archive is not named ai-factory-2.4.9.tar.gz',
      'the linked archive is not named ai-factory-2.4.9.tar.gz',
    ]);
  });

  it('reads a cross-posted announcement in the same way from each mailing list', async () => {
    const sister = { 'List-Id': '<ai-factory-users.lists.ai-factory.example>' };
    const other = {
      'List-Id': '<hpc.other.example>',
      To: 'hpc@other.example',
      Cc: 'ai-factory-announce@lists.ai-factory.example',
    };
    const unknown = { 'List-Id': '<hpc.other.example>', To: 'hpc@other.example' };

    for (const fields of [sister, other])
      expect(await read(mail({ fields, body: releaseText('2.4.9') }))).toMatchObject(release('2.4.9'));
    expect(await read(mail({ fields: unknown, body: releaseText('2.4.9') }))).toMatchObject({
      kind: 'reject',
      why: 'the List-Id header does not name a trusted mailing list',
    });
  });

  it('recognizes the original sender when the mailing list has rewritten the From header', async () => {
    const fields = {
      From: '"AI Factory Release Team via ai-factory-announce" <ai-factory-announce@lists.ai-factory.example>',
      'Reply-To': 'AI Factory Release Team <release@ai-factory.example>',
    };

    expect(await read(mail({ fields, body: releaseText('2.4.9') }))).toMatchObject(release('2.4.9'));
    for (const replyTo of ['x@evil.example', 'release@ai-factory.example, x@evil.example'])
      expect(
        await read(mail({ fields: { ...fields, 'Reply-To': replyTo }, body: releaseText('2.4.9') })),
      ).toMatchObject({ kind: 'ignore' });
  });

  it("requires an operator's decision if a mail gives two checksums for its bundle", async () => {
    const told = await read(mail({ body: `${releaseText('2.4.9')}\nSHA256: ${sha('another')}\n` }));

    expect(told).toMatchObject({
      kind: 'release',
      download: 'after a person has said which checksum is right',
      why: '2.4.9 was announced; the mail gives different checksums for the same bundle',
    });
    expect(told.sha256).toBeUndefined();
  });

  it('does not download the bundle if the announcement mail is truncated', async () => {
    const raw = mail({ body: releaseText('2.4.9') });
    const told = readAnnouncement(await mailReader(channel)({ raw, isCut: true }), channel);

    expect(told).toMatchObject({ kind: 'release', download: false });
  });

  it('restores links that Safe Links or URL Defense has rewritten', async () => {
    const safe = `https://eur01.safelinks.protection.outlook.com/?url=${encodeURIComponent(bundle('2.4.9'))}&data=05%7C02`;
    const second = `https://urldefense.proofpoint.com/v2/url?u=${encodeURIComponent(bundle('2.4.9')).replaceAll('-', '%2D').replaceAll('%2F', '_').replaceAll('%', '-')}&d=x`;

    for (const link of [safe, second]) {
      const told = await read(mail({ body: `AI Factory 2.4.9\n${link}\nSHA256 ${sha('2.4.9')}\n` }));
      expect(told).toMatchObject({ ...release('2.4.9'), download: 'only from the allow-listed host' });
    }
  });
});

describe('a release announced by the vendor’s bot', () => {
  const vendor: Channel = {
    ...channel,
    products: ['AIsware', 'AI Factory'],
    lists: ['ai-factory-announce.lists.midokura.example'],
    senders: ['release-bot@midokura.example'],
    hosts: ['storage.example', 'docs.midokura.com'],
  };
  const sample = (name: string) =>
    readFileSync(join(import.meta.dirname, '../../../../samples/announcements/ai-factory', name));
  const stored = (version: string) =>
    `https://storage.example/phoenix-releases/v${version}/ai-factory-${version}.tar.gz`;
  const key = '?sp=r&sv=2024-11-04&sig=REDACTED%3D';

  it('keeps the access key in the bundle link, and finds the link to the checksum file', async () => {
    expect(await read(sample('announce-25.1.5.eml'), vendor)).toMatchObject({
      kind: 'release',
      product: 'AIsware',
      version: '25.1.5',
      level: 'patch',
      url: stored('25.1.5') + key,
      checksumUrl: `${stored('25.1.5')}.sha256${key}`,
      notes: 'https://docs.midokura.com/blog/v25.1.5',
      upgradeGuide: 'https://docs.midokura.com/upgrade-guide/v25.1.5',
      download: true,
    });
  });

  it('recognizes an announcement that uses the current product name', async () => {
    expect(await read(sample('announce-26.1.0-multipart.eml'), vendor)).toMatchObject({
      kind: 'release',
      version: '26.1.0',
      url: stored('26.1.0'),
      checksumUrl: `${stored('26.1.0')}.sha256`,
    });
  });

  it('does not treat a thank-you reply as an announcement', async () => {
    expect(await read(sample('reply-noise.eml'), vendor)).toMatchObject({ kind: 'ignore', download: false });
  });
});

describe('plain-text digests', () => {
  const entry = (head: string, body: string) => `${head}\n\n${body}\n`;
  const text = [
    'Send ai-factory-announce mailing list submissions to\n\tai-factory-announce@lists.ai-factory.example\n',
    "Today's Topics:\n\n   1. AI Factory 2.4.9 released (AI Factory Release Team)\n   2. Re: AI Factory 2.4.9 released (Op Erator)\n",
    `${'-'.repeat(70)}\n`,
    entry(
      'Message: 1\nDate: Tue, 10 Nov 2026 09:00:00 +0000\nFrom: AI Factory Release Team\n\t<release@ai-factory.example>\nSubject: [ai-factory-announce] AI Factory 2.4.9\n\treleased\nTo: ai-factory-announce@lists.ai-factory.example\nMessage-ID: <249@ai-factory.example>\nContent-Type: text/plain; charset="iso-8859-1"\nContent-Transfer-Encoding: base64',
      releaseText('2.4.9', 'Grüße'),
    ),
    `${'-'.repeat(30)}\n`,
    entry(
      'Message: 2\nDate: Tue, 10 Nov 2026 10:00:00 +0000\nFrom: Op Erator <op@site.example>\nSubject: Re: [ai-factory-announce] AI Factory 2.4.9 released\nMessage-ID: <r@site.example>\nIn-Reply-To: <249@ai-factory.example>',
      `> ${bundle('2.4.9')}\nOurs: https://mirror.site.example/ai-factory-2.4.9.tar.gz`,
    ),
    `${'-'.repeat(30)}\n`,
    `Subject: Digest Footer\n\n${FOOTER}`,
    `${'-'.repeat(30)}\n`,
    'End of ai-factory-announce Digest, Vol 31, Issue 5\n**************************************************\n',
  ].join('\n');
  const digest = (body: string, from = 'ai-factory-announce-request@lists.ai-factory.example') =>
    mail({
      subject: 'ai-factory-announce Digest, Vol 31, Issue 5',
      fields: { From: from, 'Message-ID': '<mailman.31.5@lists.ai-factory.example>' },
      body,
    });

  it('splits a plain-text digest into its individual mails', async () => {
    const told = await read(digest(text));

    expect(told).toMatchObject({
      kind: 'digest',
      download: true,
      contains: [
        { ...release('2.4.9'), messageId: '<249@ai-factory.example>' },
        {
          kind: 'ignore',
          why: 'the mail is a reply from a subscriber and contains a quoted link and an untrusted link',
        },
      ],
    });
    expect(told.contains).toHaveLength(2);
  });

  it('recognizes a digest by its structure, regardless of the language of its subject', async () => {
    const raw = mail({
      subject: 'ai-factory-announce Nachrichtensammlung, Band 31, Eintrag 5',
      fields: { From: 'ai-factory-announce-request@lists.ai-factory.example' },
      body: text,
    });

    expect(await read(raw)).toMatchObject({
      kind: 'digest',
      contains: [release('2.4.9'), { kind: 'ignore' }],
    });
  });

  it('reads the multipart mails inside a plain-text digest correctly', async () => {
    const link = bundle('2.4.9');
    const parts = `--p\nContent-Type: text/plain\nContent-Transfer-Encoding: quoted-printable\n\n${link.slice(0, 40)}=\n${link.slice(40)}?a=3Db\n--p--\n`;
    const made = text
      .replace(
        /^Content-Type: .*\nContent-Transfer-Encoding: .*$/m,
        'Content-Type: multipart/alternative; boundary=p',
      )
      .replace(releaseText('2.4.9', 'Grüße'), parts);

    expect((await read(digest(made))).contains?.[0]).toMatchObject({ kind: 'release', url: `${link}?a=b` });
  });

  it('trusts a digest only if the mailing list sent it', async () => {
    expect(await read(digest(text, 'x@evil.example'))).toMatchObject({
      kind: 'reject',
      download: false,
      why: 'the digest was not sent by the mailing list',
    });
  });
});

describe('mails that are not announcements', () => {
  it.each([
    [
      'a membership reminder from the mailing list',
      {
        subject: 'lists.ai-factory.example mailing list memberships reminder',
        fields: { From: 'mailman-owner@lists.ai-factory.example', 'X-List-Administrivia': 'yes' },
        body: 'This is a reminder, sent out once a month.\nhttps://lists.ai-factory.example/options\n',
      },
      'the mail is a reminder, not an announcement',
    ],
    [
      'a message from the mailing list software',
      {
        subject: 'Welcome',
        fields: { From: 'ai-factory-announce-owner@lists.ai-factory.example' },
        body: 'Hello',
      },
      'the mail was generated by the mailing list software',
    ],
    [
      'an automatic reply that is only recognizable by its subject',
      { subject: 'Out of Office: AI Factory 2.4.9 released', body: 'Back on Monday' },
      'the mail is an automatic reply',
    ],
    [
      'a reply from a trusted sender',
      { subject: 'AW: AI Factory 2.4.9 released', body: `> ${bundle('2.4.9')}\nThank you.` },
      'the mail is a reply from a trusted sender and contains a quoted link',
    ],
    [
      'a reply that quotes a mail but has no reply prefix in its subject',
      {
        subject: 'AI Factory 2.4.9 released',
        fields: { 'In-Reply-To': '<a@ai-factory.example>' },
        body: `> ${bundle('2.4.9')}\nThank you.`,
      },
      'the mail is a reply from a trusted sender and contains a quoted link',
    ],
    [
      'a question from a subscriber',
      { subject: 'Which kernel?', fields: { From: 'op@site.example' }, body: 'Does anybody know?' },
      'the mail is not from a trusted sender',
    ],
    [
      'news about a different product',
      { subject: 'Other Thing 1.2.3 released', body: 'News.' },
      'the mail does not mention AI Factory',
    ],
    [
      'a mail without a version number',
      { subject: 'AI Factory survey', body: 'Please take part.' },
      'the mail does not name a release',
    ],
  ])('does not treat %s as a release announcement', async (_, wanted, why) => {
    expect(await read(mail(wanted))).toMatchObject({ kind: 'ignore', download: false, why });
  });
});

describe('text that Outlook quotes without ">" markers', () => {
  const below = (text: string) =>
    `________________________________\nFrom: Op Erator <op@site.example>\nSent: Tuesday, November 10, 2026 10:00 AM\nTo: release@ai-factory.example\nSubject: 2.4.8\n\n${text}\n`;

  it('does not treat text that Outlook quotes as part of an announcement', async () => {
    const quoted = below(`AI Factory 2.4.8\n${bundle('2.4.8')}\nSHA256: ${sha('2.4.8')}`);
    const html = quoted.replaceAll('\n', '<br>\n').replaceAll(/^(\w+:)/gm, '<b>$1</b>');

    for (const raw of [
      mail({ body: `${releaseText('2.4.9')}\n${quoted}` }),
      mail({ type: 'text/html', body: `<pre>${releaseText('2.4.9')}</pre><div>${html}</div>` }),
    ])
      expect(await read(raw)).toMatchObject(release('2.4.9'));
  });

  it('does not withdraw a release because of text that Outlook quotes in a reply', async () => {
    const subject = 'RE: Is AI Factory 2.4.9 withdrawn?';
    const body = `No, it is not.\n\n${below('We heard that AI Factory 2.4.9 is withdrawn.')}`;

    expect(await read(mail({ subject, body }))).toMatchObject({
      kind: 'ignore',
      why: 'the mail is a reply from a trusted sender',
    });
  });
});

describe('untrusted mails and links', () => {
  it.each([
    [
      'a mail from a Pipermail archive',
      { fields: { From: 'release at ai-factory.example (Release Bot)' } },
      'the archive hides the sender’s address, as Mailman 2 does. Use the list’s raw mbox file, or subscribe a mailbox to the list',
    ],
    [
      'an announcement from an ordinary subscriber',
      { fields: { From: 'op@site.example' } },
      'the sender is not listed under `senders` in the channel file',
    ],
    [
      'a display name that imitates the address of a trusted sender',
      { fields: { From: '"release@ai-factory.example" <x@evil.example>', 'List-Id': null } },
      'the sender is not listed under `senders` in the channel file; the mail has no List-Id header',
    ],
    [
      'a mail with two From headers',
      { fields: { From: 'release@ai-factory.example\nFrom: x@evil.example' } },
      'the mail has 2 From headers',
    ],
    [
      'a From header with two addresses',
      { fields: { From: 'release@ai-factory.example, x@evil.example' } },
      'the sender is not listed under `senders` in the channel file',
    ],
    [
      'a mail from a trusted address that did not come through the list',
      { fields: { 'List-Id': null } },
      'the mail has no List-Id header',
    ],
    [
      'a mail with a trusted List-Id that failed the DMARC check',
      {
        fields: {
          'Authentication-Results':
            'mx.bastion.example; dkim=none; spf=softfail; dmarc=fail (p=none) header.from=x',
        },
      },
      'the mail failed the DMARC check',
    ],
  ])('rejects %s as an untrusted announcement', async (_, wanted, why) => {
    const told = await read(mail({ body: releaseText('2.4.9'), ...wanted }));

    expect(told).toMatchObject({ kind: 'reject', download: false, why });
    expect(told.url).toBeUndefined();
    expect(told.sha256).toBeUndefined();
  });

  it('ignores Authentication-Results headers from other mail servers', async () => {
    const fields = { 'Authentication-Results': 'mx.evil.example; dmarc=fail' };

    expect(await read(mail({ fields, body: releaseText('2.4.9') }))).toMatchObject(release('2.4.9'));
  });

  it("trusts a mail with a valid signature from the mailing list, even if the author's signature was removed", async () => {
    const fields = {
      'Authentication-Results':
        'mx.bastion.example; dkim=fail header.d=ai-factory.example; dkim=pass header.d=lists.ai-factory.example; dmarc=fail',
    };

    expect(await read(mail({ fields, body: releaseText('2.4.9') }))).toMatchObject({
      ...release('2.4.9'),
      author: { state: 'list' },
    });
  });

  it.each([
    ['http', `http://${HOST}/releases/2.4.9/ai-factory-2.4.9.tar.gz`, 'the link uses http instead of https'],
    ['ftp', `ftp://${HOST}/releases/2.4.9/ai-factory-2.4.9.tar.gz`, 'the link uses ftp instead of https'],
    ['a file: URL', 'file:///srv/releases/ai-factory-2.4.9.tar.gz', 'the link uses file instead of https'],
    [
      'a link-local address',
      'https://169.254.169.254/ai-factory-2.4.9.tar.gz',
      'the link uses an IP address instead of a host name',
    ],
    [
      'a loopback address',
      'https://[::1]:8443/ai-factory-2.4.9.tar.gz',
      'the link uses an IP address instead of a host name',
    ],
    [
      'a disguised loopback address',
      'https://0x7f.1/ai-factory-2.4.9.tar.gz',
      'the link uses an IP address instead of a host name',
    ],
    ['localhost', 'https://localhost/ai-factory-2.4.9.tar.gz', 'localhost is not a trusted host'],
    [
      'a user name before an untrusted host',
      `https://${HOST}@evil.example/ai-factory-2.4.9.tar.gz`,
      'the link contains a user name or password',
    ],
    [
      'a user name before a trusted host',
      `https://x:y@${HOST}/ai-factory-2.4.9.tar.gz`,
      'the link contains a user name or password',
    ],
    [
      'a lookalike letter from another alphabet',
      `https://downloads.\u0430i-factory.example/ai-factory-2.4.9.tar.gz`,
      'the host name imitates a trusted host',
    ],
    [
      'full-width letters that normalize to a trusted host',
      `https://\uff44ownloads.ai-factory.example/ai-factory-2.4.9.tar.gz`,
      'the host name imitates a trusted host',
    ],
    [
      'the Punycode form of a lookalike host',
      'https://downloads.xn--i-factory-83a.example/ai-factory-2.4.9.tar.gz',
      'the host name imitates a trusted host',
    ],
    [
      'the digit 1 in place of the letter l',
      'https://down1oads.ai-factory.example/ai-factory-2.4.9.tar.gz',
      'the host name imitates a trusted host',
    ],
    [
      'a host that starts like a trusted host',
      `https://${HOST}.evil.example/ai-factory-2.4.9.tar.gz`,
      'the host is not trusted, although its name starts like a trusted one',
    ],
    [
      'a host that ends like a trusted host',
      `https://evil-${HOST}/ai-factory-2.4.9.tar.gz`,
      'the host is not trusted, although its name ends like a trusted one',
    ],
    [
      'a right-to-left override character',
      `https://${HOST}/\u202egpj.zg.rat.9.4.2/ai-factory-2.4.9.tar.gz`,
      'the link contains invisible characters',
    ],
    ['a port', `https://${HOST}:8443/ai-factory-2.4.9.tar.gz`, 'the link specifies a port'],
    [
      'a backslash',
      `https://${HOST}\\@evil.example/ai-factory-2.4.9.tar.gz`,
      'the link contains a backslash',
    ],
  ])('rejects a mail whose bundle link uses %s, and downloads nothing', async (_, link, why) => {
    const text = await read(mail({ body: `AI Factory 2.4.9\n\n${link}\n\nSHA256 ${sha('2.4.9')}\n` }));
    const html = await read(
      mail({
        type: 'text/html; charset=utf-8',
        body: `<p>AI Factory 2.4.9 <a href="${link}">Bundle</a></p>`,
      }),
    );

    for (const told of [text, html]) {
      expect(told).toMatchObject({ kind: 'reject', download: false, why });
      expect(told.refusedLinks[0]?.why).toBe(why);
      expect(told.refusedLinks[0]?.link).not.toMatch(/[\p{Cc}\p{Cf}]/u);
    }
  });

  it('never uses an attached archive as the bundle, regardless of its file name', async () => {
    const type = 'multipart/mixed; boundary="att"';
    const attached = (text: string) =>
      `--att\nContent-Type: text/plain\n\n${text}\n--att\nContent-Type: application/gzip; name="../../etc/cron.d/ai-factory-2.4.9.tar.gz"\n` +
      `Content-Disposition: attachment; filename="../../etc/cron.d/ai-factory-2.4.9.tar.gz"\nContent-Transfer-Encoding: base64\n\nH4sIAAAA\n--att--\n`;
    const [alone, beside] = [
      await read(mail({ type, body: attached('AI Factory 2.4.9 is attached.') })),
      await read(mail({ type, body: attached(releaseText('2.4.9')) })),
    ];

    expect(alone).toMatchObject({
      kind: 'reject',
      why: 'bundles that are attached to a mail are not accepted',
    });
    expect(beside).toMatchObject(release('2.4.9'));
    expect(beside.refusedLinks).toEqual([
      {
        link: expect.stringContaining('ai-factory-2.4.9.tar.gz'),
        why: 'bundles that are attached to a mail are not accepted',
      },
    ]);
  });
});

describe('withdrawals and corrections', () => {
  it.each([
    ['[ai-factory-announce] [WITHDRAWN] AI Factory 2.4.9', '', 'withdrawal'],
    ['[WITHDRAWN] AI Factory 2.4.9', '', 'withdrawal'],
    [
      'Re: [ai-factory-announce] AI Factory 2.4.9 released',
      'AI Factory 2.4.9 has been withdrawn.',
      'withdrawal',
    ],
    ['AI Factory 2.4.9 withdrawn', '', 'withdrawal'],
    ['Withdrawal of AI Factory 2.4.9', '', 'withdrawal'],
    ['[ai-factory-announce] Do not install AI Factory 2.4.9', '', 'withdrawal'],
    ['AI Factory 2.4.9', 'The 2.4.9 release has been\nwithdrawn.', 'withdrawal'],
    ['AI Factory 2.4.9 released', 'With 2.4.9 pulled images are kept.', 'release'],
    ['AI Factory 2.4.9 released', 'It replaces 2.4.8, which was withdrawn.', 'release'],
    ['AI Factory 2.4.9 released (2.4.8 is withdrawn)', '', 'release'],
    ['[ai-factory-announce] [CORRECTION] AI Factory 2.4.9 checksum', '', 'correction'],
    ['[ai-factory-announce] AI Factory 2.4.9: corrected checksum', '', 'correction'],
  ])('classifies the subject "%s" with the body "%s" as a %s', async (subject, words, kind) => {
    const told = await read(
      mail({ subject, body: `${words}\n${bundle('2.4.9')}\nSHA256 ${sha('2.4.9')}\n` }),
    );

    expect(told).toMatchObject({ kind, version: '2.4.9', download: kind === 'release' });
  });

  it.each([
    [
      'AI Factory 2.4.9 is WITHDRAWN: it breaks HAProxy. Do not\ndeploy it.\n\nRegards',
      ' it breaks HAProxy. Do not deploy it.',
    ],
    [
      'AI Factory 2.4.9 is withdrawn: it breaks\u202e HAProxy. Get https://evil.example/x now.',
      ' it breaks HAProxy.',
    ],
  ])('quotes the reason for a withdrawal on one line and without links: %j', async (body, words) => {
    const { why } = await read(mail({ subject: '[WITHDRAWN] AI Factory 2.4.9', body }));

    expect(why).toMatch(/^2\.4\.9 is withdrawn: "AI Factory 2\.4\.9 is withdrawn:/i);
    expect(why.endsWith(`:${words}"`)).toBe(true);
  });

  it('accepts withdrawals and corrections only from a trusted sender', async () => {
    const told = await read(
      mail({ subject: '[WITHDRAWN] AI Factory 2.4.9', fields: { From: 'op@site.example' }, body: 'Broken.' }),
    );

    expect(told).toMatchObject({
      kind: 'reject',
      why: 'the sender is not listed under `senders` in the channel file',
    });
  });
});

describe('a mailing list that adds a footer', () => {
  it('reads a multipart mail in the same way after the mailing list has added a footer', async () => {
    const inner = `--in\nContent-Type: text/plain\n\n${releaseText('2.4.9')}\n--in\nContent-Type: text/html\n\n<p>AI Factory 2.4.9</p>\n--in--\n`;
    const told = await read(mail(wrapped('multipart/alternative; boundary="in"', inner)));

    expect(told).toMatchObject(release('2.4.9'));
  });

  it('recognizes a mailing list by its List-Id, regardless of the description before the ID', async () => {
    for (const id of [LIST, `<${LIST.toUpperCase()}>`, `=?utf-8?Q?Ank=C3=BCndigungen?=\n <${LIST}>`])
      expect(await read(mail({ fields: { 'List-Id': id }, body: releaseText('2.4.9') }))).toMatchObject(
        release('2.4.9'),
      );
  });
});
