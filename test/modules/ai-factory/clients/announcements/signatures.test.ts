/** Signatures of mails: who signed them, and which text is covered. */
import { generateKeyPairSync } from 'node:crypto';
import { authenticate, dkimSign } from 'mailauth';
import { beforeAll, describe, expect, it, vi } from 'vitest';
import type { Announcement } from '../../../../../src/modules/ai-factory/announcements/announcement.ts';
import type { Channel } from '../../../../../src/modules/ai-factory/announcements/channel.ts';
import { readAnnouncement } from '../../../../../src/modules/ai-factory/announcements/read-announcement.ts';
import {
  type MailReaderOptions,
  mailReader,
} from '../../../../../src/modules/ai-factory/clients/announcements/read-mail.ts';
import {
  bundle,
  channel,
  FOOTER,
  HOST,
  mail,
  pinned,
  releaseText,
  type Signer,
  sha,
  signer,
  wrapped,
} from './mails.ts';

let team: Signer;
let other: Signer;
beforeAll(async () => {
  [team, other] = await Promise.all([signer(), signer()]);
});

async function read(raw: Buffer, by: Channel, reading?: MailReaderOptions): Promise<Announcement> {
  return readAnnouncement(await mailReader(by, reading)({ raw }), by);
}

const signed = () => ({
  kind: 'release',
  version: '2.4.9',
  download: true,
  url: bundle('2.4.9'),
  sha256: sha('2.4.9'),
  author: { state: 'signed', why: `signed with the PGP key ${team.fingerprint}` },
});

const qp = (text: string) =>
  Buffer.from(text)
    .toString('latin1')
    .replaceAll(
      /[=\x80-\xff]/g,
      (sign) => `=${sign.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`,
    )
    .replaceAll(/([^\n]{60})(?=[^\n])(?!=?[0-9A-F]{0,2}$)/g, (line) =>
      /=.?$/.test(line) ? line : `${line}=\n`,
    );

describe('mails with an inline PGP signature', () => {
  it.each([
    ['unchanged', (text: string) => ({ body: text })],
    ['with the footer of a mailing list', (text: string) => ({ body: `${text}\n${FOOTER}` })],
    ['in quoted-printable', (text: string) => ({ encoding: 'quoted-printable', body: qp(text) })],
    ['in base64', (text: string) => ({ encoding: 'base64', body: Buffer.from(text).toString('base64') })],
    [
      'labelled as format=flowed',
      (text: string) => ({ type: 'text/plain; charset=utf-8; format=flowed; delsp=yes', body: text }),
    ],
    ['with a footer around it', (text: string) => wrapped('text/plain; charset=utf-8', text)],
  ])('attributes a signed mail to its signer when it arrives %s', async (_, coded) => {
    const text = await team.clear(releaseText('2.4.9', '- Größe und mehr  \nlast'));

    expect(await read(mail(coded(text)), pinned(team))).toMatchObject(signed());
  });

  it('trusts a signed mail even if it did not come through the mailing list', async () => {
    const body = await team.clear(releaseText('2.4.9'));

    expect(await read(mail({ fields: { 'List-Id': null }, body }), pinned(team))).toMatchObject(signed());
  });

  it('ignores text and links outside the signed part of a mail', async () => {
    const text = await team.clear(`AI Factory 2.4.9\n${bundle('2.4.9')}\n`);
    const around = `SHA256 ${sha('before')}\nhttps://${HOST}/first/ai-factory-2.4.9.tar.gz\n\n${text}\nSHA256 ${sha('behind')}\n`;
    const told = await read(mail({ body: around }), pinned(team));

    expect(told).toMatchObject({ kind: 'release', url: bundle('2.4.9') });
    expect(told.sha256).toBeUndefined();
  });

  it.each([
    [
      'from an unknown signer',
      () => other.clear(releaseText('2.4.9')),
      () => pinned(team),
      /^the mail is signed with the PGP key [0-9A-F]{16}, which is not a trusted key$/,
    ],
    [
      'from an untrusted key that has the same name as the trusted key',
      () => other.clear(releaseText('2.4.9')),
      () => pinned(team, other),
      /^the mail is signed with the PGP key [0-9A-F]{40}, which is not a trusted key$/,
    ],
    [
      'that was changed',
      async () => (await team.clear(releaseText('2.4.9'))).replace(sha('2.4.9'), sha('evil')),
      () => pinned(team),
      /^the PGP signature of the mail is not valid/,
    ],
    [
      'that is truncated',
      async () => (await team.clear(releaseText('2.4.9'))).slice(0, -60),
      () => pinned(team),
      /^the PGP signature of the mail cannot be read$/,
    ],
    [
      'whose signature is garbage',
      () =>
        Promise.resolve(
          '-----BEGIN PGP SIGNED MESSAGE-----\n\nx\n-----BEGIN PGP SIGNATURE-----\n\nxxxx\n-----END PGP SIGNATURE-----',
        ),
      () => pinned(team),
      /^the PGP signature of the mail cannot be read$/,
    ],
  ])('rejects an inline-signed PGP mail %s', async (_, body, by, why) => {
    const told = await read(mail({ body: await body() }), by());

    expect(told).toMatchObject({ kind: 'reject', download: false, why: expect.stringMatching(why) });
  });

  it('accepts a withdrawal that appears only in the unsigned subject of a signed mail, but does not attribute it to the signer', async () => {
    const subject = '[WITHDRAWN] AI Factory 2.4.9';
    const release = await team.clear(releaseText('2.4.9'));
    const withdrawal = await team.clear('AI Factory 2.4.9 is withdrawn.');

    expect(await read(mail({ subject, body: release }), pinned(team))).toMatchObject({
      kind: 'withdrawal',
      author: {
        state: 'claimed',
        why: 'this information is only in the subject, which the signature does not cover',
      },
    });
    expect(await read(mail({ subject, body: withdrawal }), pinned(team))).toMatchObject({
      kind: 'withdrawal',
      author: { state: 'signed' },
    });
  });

  it('rejects a mail whose subject names a different release than its signed text', async () => {
    const body = await team.clear(releaseText('2.3.9'));

    expect(await read(mail({ body }), pinned(team))).toMatchObject({
      kind: 'reject',
      why: 'the subject and the signed text name different releases',
    });
  });

  it('treats a signed mail as unsigned if no trusted key is configured', async () => {
    const told = await read(mail({ body: await team.clear(releaseText('2.4.9')) }), channel);

    expect(told).toMatchObject({ ...signed(), author: { state: 'claimed' } });
  });
});

describe('mails with a PGP/MIME signature', () => {
  const flowed = [
    'Content-Type: text/plain; charset=utf-8; format=flowed; delsp=yes',
    'Content-Transfer-Encoding: 8bit',
    '',
    'AI Factory 2.4.9 – bug fixes. The bundle is at ',
    '',
    `https://${HOST}/releases/2.4.9/ `,
    'ai-factory-2.4.9.tar.gz',
    '',
    `https://${HOST}/releases/2.4.9/SHA256SUMS`,
    `https://${HOST}/releases/2.4.9/SHA256SUMS.asc`,
    '',
  ].join('\n');
  const expected = () => ({
    kind: 'release',
    url: bundle('2.4.9'),
    checksumUrl: `https://${HOST}/releases/2.4.9/SHA256SUMS`,
    signatureUrls: [`https://${HOST}/releases/2.4.9/SHA256SUMS.asc`],
    author: signed().author,
  });

  it('verifies a PGP/MIME mail whose text uses format=flowed', async () => {
    expect(await read(mail(await team.parts(flowed)), pinned(team))).toMatchObject(expected());
  });

  it('accepts a PGP/MIME signature after the mailing list has added a footer', async () => {
    const { type, body } = await team.parts(flowed);

    expect(await read(mail(wrapped(type, body)), pinned(team))).toMatchObject(expected());
  });

  it('trusts the HTML part inside a PGP/MIME signature, but no part outside it', async () => {
    const html = `Content-Type: text/html; charset=utf-8\n\n<p>AI Factory 2.4.9 <a href="${bundle('2.4.9')}">x</a> ${sha('2.4.9')}</p>\n`;
    const { type, body } = await team.parts(html);
    const added = `--=list=\nContent-Type: text/plain\n\nSHA256 ${sha('evil')}\n`;
    const list = wrapped(type, body);

    expect(await read(mail({ ...list, body: added + list.body }), pinned(team))).toMatchObject(signed());
  });

  it.each([
    [
      'that was modified in transit',
      () => team,
      (body: string) => body.replace('bug fixes', 'big fixes'),
      /is not valid/,
    ],
    ['from an unknown signer', () => other, (body: string) => body, /is not a trusted key$/],
    [
      'with half a signature',
      () => team,
      (body: string) => body.replace(/-----END PGP SIGNATURE-----/, ''),
      /cannot be read$/,
    ],
  ])('rejects a PGP/MIME mail %s', async (_, by, change, why) => {
    const { type, body } = await by().parts(flowed);

    expect(await read(mail({ type, body: change(body) }), pinned(team))).toMatchObject({
      kind: 'reject',
      why: expect.stringMatching(why),
    });
  });
});

describe('DKIM signatures', () => {
  const { privateKey, publicKey } = generateKeyPairSync('rsa', {
    modulusLength: 2048,
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  });
  const key = publicKey.replaceAll(/-----.*?-----|\n/g, '');
  const asked: string[] = [];
  const dns: MailReaderOptions = {
    resolve: (name) => {
      asked.push(name);
      if (name.startsWith('lab._domainkey.')) return Promise.resolve([[`v=DKIM1; k=rsa; p=${key}`]]);
      return Promise.reject(Object.assign(new Error('no such name'), { code: 'ENOTFOUND' }));
    },
  };

  async function byDkim(raw: Buffer, signingDomain: string, more: object = {}): Promise<Buffer> {
    const wire = Buffer.from(raw.toString('latin1').replaceAll('\n', '\r\n'), 'latin1');
    const key = { signingDomain, selector: 'lab', privateKey, ...more };
    const { signatures } = await dkimSign(wire, { ...key, signatureData: [key] });
    return Buffer.concat([Buffer.from(signatures), wire]);
  }
  const plain = mail({ body: releaseText('2.4.9') });

  it("accepts the mailing list's DKIM signature as proof that the list sent the mail", async () => {
    const told = await read(await byDkim(plain, 'lists.ai-factory.example'), channel, dns);

    expect(told).toMatchObject({
      kind: 'release',
      author: { state: 'list', why: 'the DKIM signature of lists.ai-factory.example is valid' },
    });
  });

  it('accepts a mail without a List-Id header if it has a trusted DKIM signature', async () => {
    const raw = await byDkim(
      mail({ fields: { 'List-Id': null }, body: releaseText('2.4.9') }),
      'lists.ai-factory.example',
    );

    expect(await read(raw, channel, dns)).toMatchObject({ kind: 'release', author: { state: 'list' } });
  });

  it.each([
    [
      'that no longer matches the text',
      async () => Buffer.concat([await byDkim(plain, 'lists.ai-factory.example'), Buffer.from('added\r\n')]),
      /body hash/,
    ],
    [
      'that covers only a part of the text',
      async () =>
        Buffer.concat([
          await byDkim(plain, 'lists.ai-factory.example', { maxBodyLength: 20 }),
          Buffer.from('added\r\n'),
        ]),
      /only part/,
    ],
    [
      'whose key cannot be retrieved',
      async () =>
        Buffer.from(
          (await byDkim(plain, 'lists.ai-factory.example')).toString('latin1').replace('s=lab', 's=bal'),
          'latin1',
        ),
      /no key/,
    ],
  ])(
    'treats a mail as unsigned, without rejecting it, if it has a DKIM signature %s',
    async (_, raw, why) => {
      const told = await read(await raw(), channel, dns);

      expect(told).toMatchObject({
        kind: 'release',
        author: { state: 'claimed', why: expect.stringMatching(why) },
      });
    },
  );

  it('ignores a DKIM signature from an untrusted domain', async () => {
    const told = await read(await byDkim(plain, 'evil.example'), channel, dns);

    expect(told).toMatchObject({ kind: 'release', author: { state: 'claimed' } });
  });

  it('queries DNS only for mails that have a DKIM signature', async () => {
    asked.length = 0;
    await read(plain, channel, dns);
    expect(asked).toEqual([]);

    await read(await byDkim(plain, 'lists.ai-factory.example'), channel, dns);
    expect(asked).toEqual(['lab._domainkey.lists.ai-factory.example']);
  });

  it('reports that a DKIM signature cannot be checked when DNS is down', async () => {
    const away: MailReaderOptions = {
      resolve: () => Promise.reject(Object.assign(new Error('timed out'), { code: 'ETIMEOUT' })),
    };
    const told = await read(await byDkim(plain, 'lists.ai-factory.example'), channel, away);

    expect(told.author).toMatchObject({ state: 'claimed', why: expect.stringMatching(/DKIM/) });
  });

  it('stops checking a DKIM signature when the DNS lookup times out', async () => {
    let raw = plain;
    for (let n = 0; n < 10; n += 1) raw = await byDkim(raw, `slow${n}.evil.example`);
    vi.useFakeTimers({ toFake: ['Date'] });
    let questions = 0;
    const slow: MailReaderOptions = {
      resolve: () => {
        questions += 1;
        vi.setSystemTime(Date.now() + 3000);
        return Promise.reject(Object.assign(new Error('timed out'), { code: 'ETIMEOUT' }));
      },
    };

    const told = await read(raw, channel, slow).finally(() => vi.useRealTimers());

    expect(told).toMatchObject({ kind: 'release', author: { state: 'claimed' } });
    expect(questions).toBe(4);
  });

  it.each([
    [
      'a trusted domain',
      'lists.ai-factory.example',
      { state: 'list', why: 'the ARC seal of lists.ai-factory.example is valid' },
    ],
    ['an untrusted domain', 'evil.example', { state: 'claimed' }],
  ])(
    'accepts an ARC seal in place of a removed DKIM signature only from a trusted domain (seal from %s)',
    async (_, signingDomain, author) => {
      const fields = { 'List-Id': null, To: 'operator@site.example' };
      const wire = Buffer.from(
        mail({ fields, body: releaseText('2.4.9') })
          .toString('latin1')
          .replaceAll('\n', '\r\n'),
        'latin1',
      );
      const seal = { signingDomain, selector: 'lab', privateKey };
      const { headers } = await authenticate(wire, { seal, resolver: dns.resolve!, mta: 'mx.lists.example' });
      const told = await read(Buffer.concat([Buffer.from(headers), wire]), channel, dns);

      expect(told.author).toMatchObject(author);
      expect(told.kind).toBe(author.state === 'list' ? 'release' : 'reject');
    },
  );
});
