/** `nightshift announcement read`: what it finds in a mail, what it prints, and its exit code for bad input. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { openSite, type Site } from '../../../support/nightshift.ts';

const samples = join(import.meta.dirname, '../../../samples/announcements');

interface Expected {
  readonly file: string;
}

/** Notes of the sample's author. */
const COMMENTS = ['note', 'duplicateOf'];

const { mails } = JSON.parse(readFileSync(join(samples, 'expected.json'), 'utf8'), (key, value) =>
  COMMENTS.includes(key) ? undefined : (value as unknown),
) as { mails: readonly Expected[] };

function sample(name: string): string {
  return join(samples, name);
}

let site: Site;
beforeAll(async () => {
  site = await openSite();
});
afterAll(() => site.close());

describe('reading sample mails from the announcement list', () => {
  it.each(mails)('interprets the sample mail $file correctly', async (want) => {
    const read = await site.json('announcement', 'read', sample(want.file), '--notes', samples);

    expect(read).toMatchObject(want);
  });
});

describe('the output of nightshift announcement read', () => {
  it('shows how a mail is classified and why, what would be downloaded, and which links were refused', async () => {
    const { exit, out } = await site.nightshift('announcement', 'read', sample('16-rewritten-links.eml'));

    expect(out.split('\n')).toEqual([
      '16-rewritten-links.eml: announces AI Factory 2.6.1 (patch)',
      '  subject   [ai-factory-announce] AI Factory 2.6.1 released',
      '  why       2.6.1 was announced; other links to the bundle were refused: eur01.safelinks.protection.outlook.com is not a trusted host, urldefense.com is not a trusted host',
      '  trusted   yes: its sender is in the channel file',
      '  author    nothing in the mail proves who wrote it',
      '  download  https://downloads.ai-factory.example/releases/2.6.1/ai-factory-2.6.1.tar.gz (only from the allow-listed host)',
      '  sha256    03145b6867f768ac39225450417a8812435a5b36c1d2ab748f188e7a88b9e9b5',
      '  refused links',
      '    https://click.mailer.example/ls/click?…: click.mailer.example is not a trusted host',
      '    https://eur01.safelinks.protection.outlook.com/?…: eur01.safelinks.protection.outlook.com is not a trusted host',
      '    https://urldefense.com/v3/__https://downloads.ai-factory.example/releases/2.6.1/ai-factory-2.6.1.tar.gz__;!!ABC!xyz$: urldefense.com is not a trusted host',
      '',
    ]);
    expect(exit).toBe(0);
  });

  it('lists each mail of a mailing list digest', async () => {
    const { out } = await site.nightshift('announcement', 'read', sample('05-digest-mime.eml'));

    expect(out).toContain('05-digest-mime.eml: a digest of 2 mails\n');
    expect(out).toContain('\nmail 1: announces AI Factory 2.4.2 (patch)\n');
    expect(out).toContain('\nmail 2: not an announcement\n');
    expect(out).toContain(
      '  why       the mail is a reply from a subscriber and contains a quoted link and an untrusted link\n',
    );
  });

  it('nightshift announcement read exits with code 0 for a rejected mail', async () => {
    const { exit, out } = await site.nightshift(
      'announcement',
      'read',
      sample('11-spoofed-sender-direct.eml'),
    );

    expect(out).toMatch(/^11-spoofed-sender-direct\.eml: rejected\n/);
    expect(out).toContain(
      '  why       the mail has no List-Id header; the mail failed the DMARC check; the host is not trusted, although its name starts like a trusted one\n  trusted   no: the mail has no List-Id header; the mail failed the DMARC check\n  author',
    );
    expect(out).toContain('  download  nothing\n');
    expect(exit).toBe(0);
  });

  it('omits query strings from links unless --query is given', async () => {
    const file = sample('08-quoted-printable.eml');
    const plain = await site.nightshift('announcement', 'read', file);
    const asked = await site.nightshift('announcement', 'read', file, '--query');

    expect(plain.out).not.toContain('token');
    expect(asked.out).toContain('ai-factory-2.4.3.tar.gz?token=a=b&x=1\n');
  });

  it("removes a mail's control characters from the output", async () => {
    const text = readFileSync(sample('01-minor-2.4.0.eml'), 'utf8')
      .replace(/^Subject: .*$/m, 'Subject: AI Factory 2.4.0 \u202ereleased\u001b[2J\u009b5m')
      .replace(/^Message-ID: .*$/m, 'Message-ID: <\u202ea@b.example>');
    site.write('turned.eml', `${text}\nhttps://evil.example/\u202ezg.rat/ai-factory-2.4.0.tar.gz\n`);

    for (const more of [[], ['--json']]) {
      const { out } = await site.nightshift('announcement', 'read', 'turned.eml', ...more);
      expect(out).toContain('2.4.0');
      expect(out.replaceAll('\n', '')).not.toMatch(/[\p{Cc}\p{Cf}]/u);
    }
  });
});

describe('the --notes, --channel and --dns options', () => {
  it('reads release notes from a single file, but only if the mail does not link to a bundle', async () => {
    const page = join(samples, 'docs/release-notes-2.6.0.html');
    const bare = await site.json('announcement', 'read', sample('20-notes-link-only-2.6.0.eml'));
    const read = await site.json(
      'announcement',
      'read',
      sample('20-notes-link-only-2.6.0.eml'),
      '--notes',
      page,
    );
    const needless = await site.json(
      'announcement',
      'read',
      sample('01-minor-2.4.0.eml'),
      '--notes',
      'not-there',
    );

    expect(bare).toMatchObject({ kind: 'release', download: 'after reading the notes page' });
    expect(bare).not.toHaveProperty('url');
    expect(read).toMatchObject({
      url: expect.stringContaining('2.6.0.tar.gz'),
      checksumUrl: expect.any(String),
    });
    expect(needless).toMatchObject({ kind: 'release', download: true });
  });

  it('reads the trusted senders from the file given with --channel', async () => {
    const shipped = readFileSync(
      join(import.meta.dirname, '../../../../config/ai-factory/channel.yaml'),
      'utf8',
    );
    site.write(
      'channel.yaml',
      shipped
        .replace('release@ai-factory.example', 'kim@site.example')
        .replace(/^pgp:[^]*?^minisign/m, 'minisign'),
    );
    site.write('other.yaml', 'stateDir: state\nannouncements: { channel: channel.yaml, sources: {} }\n');
    const file = sample('01-minor-2.4.0.eml');

    for (const named of [
      ['--channel', 'channel.yaml'],
      ['--config', 'other.yaml'],
    ])
      expect(await site.json('announcement', 'read', file, ...named)).toMatchObject({
        kind: 'reject',
        why: 'the sender is not listed under `senders` in the channel file',
      });
  });

  it('reads DNS records from a file instead of querying DNS', async () => {
    const text = readFileSync(sample('01-minor-2.4.0.eml'), 'utf8');
    const signature =
      'DKIM-Signature: v=1; a=rsa-sha256; d=lists.ai-factory.example; s=lab; h=from:subject; bh=AAAA; b=AAAA';
    site.write('signed.eml', `${signature}\n${text}`);
    const told = await site.json('announcement', 'read', 'signed.eml', '--dns', join(samples, 'dns.json'));

    expect(told).toMatchObject({
      kind: 'release',
      author: { state: 'claimed', why: expect.stringContaining('DKIM') },
    });
  });
});

describe('unreadable input', () => {
  it.each([
    ['a missing file', ['nowhere.eml'], 'nowhere.eml\n  the file does not exist\n'],
    ['a folder', ['.'], '.\n  the file is a directory\n'],
    [
      'a file that is not a mail',
      ['picture.eml'],
      'picture.eml\n  is not a mail message: the From, Subject and Date headers are all missing\n',
    ],
    ['nothing', ['empty.eml'], 'empty.eml\n  is not a mail'],
    [
      'a missing channel',
      [sample('01-minor-2.4.0.eml'), '--channel', 'none.yaml'],
      'none.yaml\n  the file does not exist\n',
    ],
    [
      'DNS answers that are not JSON',
      [sample('01-minor-2.4.0.eml'), '--dns', 'picture.eml'],
      'picture.eml\n  is not valid JSON',
    ],
    [
      'missing notes',
      [sample('20-notes-link-only-2.6.0.eml'), '--notes', 'nowhere.html'],
      'nowhere.html\n  the file does not exist\n',
    ],
  ])('nightshift announcement read exits with code 2 for %s', async (_, args, words) => {
    site.write('picture.eml', '\u0000\u0001\u0002PNG\r\n\u001a');
    site.write('empty.eml', '');
    const { exit, out, err } = await site.nightshift('announcement', 'read', ...args);

    expect(err).toContain(words);
    expect(out).toBe('');
    expect(exit).toBe(2);
  });
});
