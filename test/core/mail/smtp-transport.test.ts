/** The SMTP client against a local relay: delivery, connection reuse, and retries for deferred recipients only. */

import { createHash, createVerify, generateKeyPairSync, type KeyObject } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import net, { type AddressInfo } from 'node:net';
import { hostname, tmpdir } from 'node:os';
import { join } from 'node:path';
import type { SMTPServerOptions } from 'smtp-server';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import {
  greetingName,
  type MailMessage,
  type MailTransport,
  mailFolder,
  type SmtpSettings,
  smtpTransport,
} from '../../../src/core/mail/smtp-transport.ts';
import { closedAddress, freePort } from '../../support/ports.ts';
import { type Certificate, makeCertificate, reply, type Smtp, startSmtp } from '../../support/smtp.ts';

let certificate: Certificate;
beforeAll(() => {
  certificate = makeCertificate();
});

const mail: MailMessage = {
  messageId: 'reboot-hypervisors~20261124T224100Z.report@nightshift.example.org',
  to: ['Ann <ann@example.org>', 'bob@example.org'],
  subject: '2 hypervisors rebooted – alles gut',
  text: 'Line one\n.a line that begins with a dot\nGrüße\n',
  headers: {
    'X-Nightshift-Run': 'reboot-hypervisors~20261124T224100Z',
    Date: 'Tue, 24 Nov 2026 22:41:00 +0000',
  },
};

describe('the greeting', () => {
  it.each([
    ['ops1.cloud.example', 'patching@example.org', 'ops1.cloud.example'],
    ['ops1', '"Ops @ night" <patching@example.org>', 'example.org'],
    ['ops1', 'Ops@Site <patching@example.org>', 'example.org'],
    ['10.0.0.7', 'patching@bücher.example', 'xn--bcher-kva.example'],
  ])('of %s for %s is %s', (machine, from, name) => {
    expect(greetingName(machine, from)).toBe(name);
  });

  it('reaches the relay', async () => {
    let heard = '';
    const { sink } = await relay({
      options: {
        onMailFrom(_, { hostNameAppearsAs }, accept) {
          heard = hostNameAppearsAs;
          accept();
        },
      },
    });

    await sink.send(mail);

    expect(heard).toBe(greetingName(hostname(), 'patching@example.org').toLowerCase());
  });
});

describe('a mail', () => {
  it('delivers a mail with its headers, text and recipients', async () => {
    const { sink, smtp } = await relay();

    await sink.send(mail);

    expect(smtp.received).toHaveLength(1);
    const { from, to, raw } = smtp.received[0]!;
    expect({ from, to }).toEqual({
      from: 'patching@example.org',
      to: ['ann@example.org', 'bob@example.org'],
    });
    const { headers, body } = parsed(raw);
    expect(headers).toMatchObject({
      'message-id': '<reboot-hypervisors~20261124T224100Z.report@nightshift.example.org>',
      'auto-submitted': 'auto-generated',
      'x-auto-response-suppress': 'OOF, AutoReply',
      date: 'Tue, 24 Nov 2026 22:41:00 +0000',
      from: 'Cloud patching <patching@example.org>',
      to: 'Ann <ann@example.org>, bob@example.org',
      'x-nightshift-run': 'reboot-hypervisors~20261124T224100Z',
    });
    expect(decodedWords(headers.subject ?? '')).toBe(mail.subject);
    expect(decodedText(headers, body)).toBe('Line one\r\n.a line that begins with a dot\r\nGrüße\r\n');
  });

  it('a mail can have its own sender, threading headers and an HTML version', async () => {
    const { sink, smtp } = await relay();

    await sink.send({
      ...mail,
      from: 'ops@example.org',
      html: '<p>Grüße</p>',
      headers: { References: '<thread@example.org>' },
    });

    const { from, raw } = smtp.received[0]!;
    expect(from).toBe('ops@example.org');
    const { headers, body } = parsed(raw);
    expect(headers).toMatchObject({ from: 'ops@example.org', references: '<thread@example.org>' });
    const boundary = /^multipart\/alternative; boundary="([^"]+)"$/.exec(headers['content-type'] ?? '')?.[1];
    const parts = body
      .split(`--${boundary}`)
      .slice(1, 3)
      .map((part) => parsed(part.trimStart()).headers['content-type']);
    expect(parts).toEqual(['text/plain; charset=utf-8', 'text/html; charset=utf-8']);
  });

  it('adds a List-Id header if one is configured', async () => {
    const { sink, smtp } = await relay({ settings: { listId: 'Cloud patching <patching.example.org>' } });

    await sink.send(mail);

    expect(parsed(smtp.received[0]!.raw).headers['list-id']).toBe('Cloud patching <patching.example.org>');
  });

  it('sets the Date header of a mail to the time of sending, unless a date is given', async () => {
    const { sink, smtp } = await relay();
    const before = Date.now();

    await sink.send({ ...mail, headers: {} });

    const date = Date.parse(parsed(smtp.received[0]!.raw).headers.date ?? '');
    expect(date).toBeGreaterThanOrEqual(before - 1000);
    expect(date).toBeLessThanOrEqual(Date.now());
  });

  it.each(['Ops@Site', 'Team @ Site', 'Cloud: operations', 'Cloud :)', 'Cloud (IT', 'Cloud, Inc.'])(
    'sends a mail whose sender has the name %j without quotes',
    async (name) => {
      const { sink, smtp } = await relay();

      await sink.send({ ...mail, from: `${name} <ops@example.org>` });

      expect(smtp.received[0]!.from).toBe('ops@example.org');
      expect(parsed(smtp.received[0]!.raw).headers.from).toBe(`"${name}" <ops@example.org>`);
    },
  );

  it.each<{ fault: string; change: object; says: string }>([
    { fault: 'a Message-ID without a host', change: { messageId: 'report' }, says: 'Message-ID' },
    {
      fault: 'a Message-ID with a line break',
      change: { messageId: '<a@b>\r\nBcc: eve@example.org' },
      says: 'Message-ID',
    },
    { fault: 'no recipient', change: { to: [] }, says: 'it has no recipient' },
    {
      fault: 'a recipient with a line break',
      change: { to: ['ann@example.org\r\nBcc: eve@example.org'] },
      says: 'is not a single valid address',
    },
    {
      fault: 'two recipients in one',
      change: { to: ['ann@example.org, eve@example.org'] },
      says: 'is not a single valid address',
    },
    {
      fault: 'a recipient without a host',
      change: { to: ['ann'] },
      says: 'the recipient "ann" is not a single valid address',
    },
    {
      fault: 'a malformed recipient beside a good one',
      change: { to: ['ann@example.org', 'bob@example..org'] },
      says: 'the recipient "bob@example..org" is not a single valid address',
    },
    {
      fault: 'a sender with a line break',
      change: { from: 'a@example.org\nX: y' },
      says: 'the sender "a@example.org\\nX: y"',
    },
    {
      fault: 'a subject with a line break',
      change: { subject: 'a\r\nBcc: eve@example.org' },
      says: 'its subject has a line break',
    },
    {
      fault: 'a header with a line break',
      change: { headers: { 'X-Run': 'a\r\n\r\nbody' } },
      says: 'header X-Run has a line break',
    },
    {
      fault: 'a header without a name',
      change: { headers: { 'X: y\r\nBcc': 'z' } },
      says: 'is not a valid header name',
    },
    {
      fault: 'recipients among its headers',
      change: { headers: { bcc: 'eve@example.org' } },
      says: 'header bcc cannot be set',
    },
  ])('rejects a mail that has $fault, without connecting to the relay', async ({ change, says }) => {
    const { sink, smtp } = await relay();

    const failed = sink.send({ ...mail, ...change });

    await expect(failed).rejects.toMatchObject({ name: 'MailError', retryable: false, outcome: 'not sent' });
    await expect(failed).rejects.toThrow(says);
    expect(smtp.received).toEqual([]);
  });
});

describe('a relay', () => {
  it.each([
    {
      answer: '421 to the connection',
      options: { onConnect: (_, done) => done(reply(421, 'too busy')) },
      retryable: true,
    },
    {
      answer: '554 to the connection',
      options: { onConnect: (_, done) => done(reply(554, 'go away')) },
      retryable: false,
    },
    {
      answer: '451 to the sender',
      options: { onMailFrom: (_, __, done) => done(reply(451, 'later')) },
      retryable: true,
    },
    {
      answer: '550 to the sender',
      options: { onMailFrom: (_, __, done) => done(reply(550, 'who')) },
      retryable: true,
    },
    {
      answer: '552 to the size that the sender announces',
      options: { onMailFrom: (_, __, done) => done(reply(552, '5.3.4 too big')) },
      retryable: false,
    },
    {
      answer: '451 to every recipient',
      options: { onRcptTo: everybody(reply(451, 'greylisted')) },
      retryable: true,
    },
    {
      answer: '550 to every recipient',
      options: { onRcptTo: everybody(reply(550, 'no such user')) },
      retryable: false,
    },
    {
      answer: '421 to the mail',
      options: { onData: afterData(reply(421, 'shutting down')) },
      retryable: true,
    },
    {
      answer: '451 to the mail',
      options: { onData: afterData(reply(451, 'scanner away')) },
      retryable: true,
    },
    { answer: '552 to the mail', options: { onData: afterData(reply(552, 'too much')) }, retryable: false },
    { answer: 'a size that the mail exceeds', options: { size: 10 }, retryable: false },
  ] satisfies { answer: string; options: SMTPServerOptions; retryable: boolean }[])(
    'decides whether to retry when the relay answers $answer: $retryable',
    async ({ options, retryable }) => {
      const { sink, smtp } = await relay({ options });

      const failed = sink.send(mail);

      await expect(failed).rejects.toMatchObject({ name: 'MailError', retryable, outcome: 'not sent' });
      await expect(failed).rejects.toThrow(
        /the mail reboot-hypervisors~20261124T224100Z\.report@nightshift\.example\.org (?:to|for) ann@example\.org.*, bob@example\.org/,
      );
      await expect(failed).rejects.toThrow(`127.0.0.1:${smtp.port} `);
    },
  );

  it.each([
    ['the recipients', { onRcptTo: everybody(reply(554, '5.7.1 Access denied')) }],
    ['the recipients, for now', { onRcptTo: everybody(reply(454, '4.7.1 Relay access denied')) }],
    ['the mail', { onData: afterData(reply(554, '5.7.1 Access denied')) }],
    [
      "the mail, because the sender's mailbox is full",
      {
        onData: afterData(
          reply(554, '5.2.2 mailbox full; STOREDRV.Submission.Exception:QuotaExceededException'),
        ),
      },
    ],
    [
      'the mail, with an unknown fault of a mailbox',
      { onData: afterData(reply(554, '5.2.1 mailbox disabled')) },
    ],
  ])('retries, and blames no address, if the relay denies access after %s', async (_, options) => {
    const { sink } = await relay({ options });

    await expect(sink.send(mail)).rejects.toMatchObject({
      retryable: true,
      forAll: false,
      refused: [],
      blocked: ['ann@example.org', 'bob@example.org'],
    });
  });

  it('quotes the reply of a relay that refuses a recipient', async () => {
    const { sink } = await relay({ options: { onRcptTo: everybody(reply(550, 'no such user')) } });

    await expect(sink.send(mail)).rejects.toThrow(
      'for ann@example.org (550 no such user), bob@example.org (550 no such user)',
    );
  });

  it('delivers a mail to the remaining recipients if the relay refuses one recipient', async () => {
    const { sink, smtp } = await relay({
      options: { onRcptTo: onRcpt({ 'bob@example.org': reply(550, 'no such user') }) },
    });

    const failed = sink.send(mail);

    await expect(failed).rejects.toMatchObject({ retryable: false, outcome: 'partly sent' });
    await expect(failed).rejects.toThrow(
      '@nightshift.example.org for ann@example.org, but not for bob@example.org (550 no such user)',
    );
    expect(smtp.received.map(({ to }) => to)).toEqual([['ann@example.org']]);
  });

  it('retries only the recipient that the relay deferred', async () => {
    const answers: Record<string, Error> = { 'bob@example.org': reply(451, 'greylisted') };
    const { sink, smtp } = await relay({ options: { onRcptTo: onRcpt(answers) } });

    await expect(sink.send(mail)).rejects.toMatchObject({
      retryable: true,
      outcome: 'partly sent',
      taken: ['ann@example.org'],
      refused: [],
    });
    await expect(sink.send(mail, ['ann@example.org'])).rejects.toMatchObject({
      retryable: true,
      outcome: 'not sent',
      taken: [],
    });
    delete answers['bob@example.org'];
    await sink.send(mail, ['ann@example.org']);
    await sink.send({ ...mail, messageId: 'another@example.org' });

    expect(smtp.received.map(({ to }) => to)).toEqual([
      ['ann@example.org'],
      ['bob@example.org'],
      ['ann@example.org', 'bob@example.org'],
    ]);
    expect(parsed(smtp.received[1]!.raw).headers.to).toBe('Ann <ann@example.org>, bob@example.org');
  });

  it('retries a mail later if the relay is down', async () => {
    const sink = transport({ url: `smtp://127.0.0.1:${await freePort()}` });

    await expect(sink.send(mail)).rejects.toMatchObject({ retryable: true, outcome: 'not sent' });
    await expect(sink.send(mail)).rejects.toThrow('ECONNREFUSED');
  });

  it('retries a mail later if the name of the relay does not resolve', async () => {
    await expect(transport({ url: 'smtp://relay.invalid' }).send(mail)).rejects.toMatchObject({
      retryable: true,
      outcome: 'not sent',
    });
  });

  it.each([
    { when: 'before the greeting', options: { onConnect: cutIt }, outcome: 'not sent' },
    { when: 'at the sender', options: { onMailFrom: cutIt }, outcome: 'not sent' },
    { when: 'at a recipient', options: { onRcptTo: cutIt }, outcome: 'not sent' },
    { when: 'when it has the mail', options: { onData: cutAtEnd }, outcome: 'unknown' },
  ])(
    'allows a retry if the relay disconnects $when, and reports the outcome as $outcome',
    async ({ options, outcome }) => {
      const { sink } = await relay({ options });

      await expect(sink.send(mail)).rejects.toMatchObject({ name: 'MailError', retryable: true, outcome });
    },
  );

  it.each([
    { title: 'never responds', options: { onConnect: () => {} }, outcome: 'not sent' },
    {
      title: 'does not respond after receiving the mail',
      options: { onData: (stream: NodeJS.ReadableStream) => void stream.resume() },
      outcome: 'unknown',
    },
  ])('sending a mail times out if the relay $title', async ({ options, outcome }) => {
    const { sink } = await relay({ options, settings: { timeoutMs: 500 } });

    const failed = sink.send(mail);

    await expect(failed).rejects.toMatchObject({ retryable: true, outcome });
    await expect(failed).rejects.toThrow(/[Ss]ending took longer than 0.5 s/);
  });

  it('treats a server that does not speak SMTP as a permanent error', async () => {
    const server = net
      .createServer((socket) => socket.on('error', () => {}).end('SSH-2.0-OpenSSH_9.2\r\n'))
      .listen(0, '127.0.0.1');
    onTestFinished(() => void server.close());
    await once(server, 'listening');

    const failed = transport({ url: `smtp://127.0.0.1:${(server.address() as AddressInfo).port}` }).send(
      mail,
    );

    await expect(failed).rejects.toMatchObject({ retryable: false });
    await expect(failed).rejects.toThrow('SSH-2.0');
  });
});

describe('connections', () => {
  /** A relay that counts connections. */
  async function counting(options: SMTPServerOptions = {}, settings: Changes = {}) {
    const count = { connections: 0 };
    const { sink, smtp } = await relay({
      settings,
      options: {
        ...options,
        onConnect(_, done) {
          count.connections += 1;
          done();
        },
      },
    });
    const send = (n: number) => sink.send({ ...mail, messageId: `mail${n}@example.org` });
    return { sink, smtp, send, count };
  }

  it('sends several mails over one SMTP connection', async () => {
    const { send, smtp, count } = await counting();

    for (let n = 0; n < 5; n += 1) await send(n);

    expect(smtp.received).toHaveLength(5);
    expect(count.connections).toBe(1);
  });

  it('opens one connection per concurrent mail, and reuses the connections', async () => {
    const { send, smtp, count } = await counting();

    await Promise.all([0, 1, 2].map(send));
    await Promise.all([3, 4, 5].map(send));

    expect(smtp.received).toHaveLength(6);
    expect(count.connections).toBe(3);
  });

  it('closes a connection after a hundred mails, because relays limit the mails per connection', async () => {
    const { send, smtp, count } = await counting();

    for (let n = 0; n < 101; n += 1) await send(n);

    expect(smtp.received).toHaveLength(101);
    expect(count.connections).toBe(2);
  });

  it('silently replaces an SMTP connection that the relay has closed', async () => {
    const { send, smtp, count } = await counting();
    await Promise.all([0, 1].map(send));

    smtp.cut();
    await send(2);
    await Promise.all([3, 4].map(send));

    expect(smtp.received).toHaveLength(5);
    expect(count.connections).toBeGreaterThan(2);
  });

  it('replaces a connection that the relay closes with status 421', async () => {
    let mails = 0;
    const { send, smtp } = await counting({
      onMailFrom(_, __, done) {
        mails += 1;
        done(mails === 2 ? reply(421, 'idle for too long') : null);
      },
    });

    await send(0);
    await send(1);

    expect(smtp.received).toHaveLength(2);
    expect(mails).toBe(3);
  });

  it('reuses a connection after a mail whose recipients were refused', async () => {
    const { sink, send, smtp, count } = await counting({
      onRcptTo: onRcpt({ 'gone@example.org': reply(550, 'no such user') }),
    });

    await expect(sink.send({ ...mail, to: ['gone@example.org'] })).rejects.toThrow('no such user');
    await send(1);

    expect(smtp.received.map(({ to }) => to)).toEqual([['ann@example.org', 'bob@example.org']]);
    expect(count.connections).toBe(1);
  });

  it('does not immediately resend a mail if the connection breaks after the mail was transmitted', async () => {
    let mails = 0;
    const { send, smtp } = await counting({
      onData(stream, _, done) {
        mails += 1;
        stream.resume().on('end', () => (mails === 2 ? smtpOfTest?.cut() : done()));
      },
    });
    await send(0);

    await expect(send(1)).rejects.toMatchObject({ outcome: 'unknown', retryable: true, forAll: false });

    expect(mails).toBe(2);
    expect(smtp.received).toEqual([]);
  });
});

describe('a relay that accepts no mail', async () => {
  const closed = await closedAddress();

  it.each([
    { title: 'the relay is down', how: {}, change: { url: `smtp://${closed}` }, forAll: true },
    {
      title: 'the relay refuses connections',
      how: { options: { onConnect: (_, done) => done(reply(554, 'go away')) } },
      forAll: true,
    },
    {
      title: 'the login is refused',
      how: { scheme: 'smtps', settings: { user: 'kim', password: 'x' }, options: { secure: true, onAuth } },
      forAll: true,
    },
    {
      title: 'the certificate is wrong',
      how: { scheme: 'smtps', settings: { ca: undefined }, options: { secure: true } },
      forAll: true,
    },
    {
      title: 'the sender is rate-limited',
      how: { options: { onMailFrom: (_, __, done) => done(reply(451, 'too many')) } },
      forAll: true,
    },
    {
      title: 'the sender is refused',
      how: { options: { onMailFrom: (_, __, done) => done(reply(530, '5.7.0 Authentication required')) } },
      forAll: true,
    },
    {
      title: 'the recipients are refused',
      how: { options: { onRcptTo: everybody(reply(451, 'greylisted')) } },
      forAll: false,
    },
    {
      title: 'one mail is refused',
      how: { options: { onData: afterData(reply(451, 'scanner away')) } },
      forAll: false,
    },
  ] satisfies { title: string; how: Parameters<typeof relay>[0]; change?: Changes; forAll: boolean }[])(
    'decides whether a relay failure ($title) affects all mails: $forAll',
    async ({ how, change, forAll }) => {
      const { sink } = change === undefined ? await relay(how) : { sink: transport(change) };

      await expect(sink.send(mail)).rejects.toMatchObject({ forAll });
    },
  );
});

describe('the envelope sender', () => {
  const bounces = { address: 'patchd@example.org', verp: true };

  it('encodes each recipient in the envelope sender, so that a bounce identifies the failed address', async () => {
    const { sink, smtp } = await relay({ settings: { bounces } });

    await sink.send(mail);

    expect(smtp.received.map(({ from, to }) => [from, ...to])).toEqual([
      ['patchd+b=ann=example.org@example.org', 'ann@example.org'],
      ['patchd+b=bob=example.org@example.org', 'bob@example.org'],
    ]);
    expect(new Set(smtp.received.map(({ raw }) => raw)).size).toBe(1);
    expect(smtp.received[0]?.raw).not.toContain('patchd');
    expect(parsed(smtp.received[0]!.raw).headers.from).toBe('Cloud patching <patching@example.org>');
  });

  it('uses the same envelope sender for all recipients if VERP is turned off', async () => {
    const { sink, smtp } = await relay({ settings: { bounces: { ...bounces, verp: false } } });

    await sink.send(mail);

    expect(smtp.received.map(({ from, to }) => [from, ...to])).toEqual([
      ['patchd@example.org', 'ann@example.org', 'bob@example.org'],
    ]);
  });

  it('reports which recipients got the mail if one recipient is refused and the connection then breaks', async () => {
    let mails = 0;
    const { sink } = await relay({
      settings: { bounces },
      options: {
        onRcptTo: onRcpt({ 'bob@example.org': reply(550, '5.1.1 no such user') }),
        onMailFrom(_, __, done) {
          mails += 1;
          if (mails >= 3) smtpOfTest?.cut();
          else done();
        },
      },
    });

    const failed = sink.send({ ...mail, to: ['ann@example.org', 'bob@example.org', 'eve@example.org'] });

    // The idle connection is replaced once, and the new one breaks, too.
    await expect(failed).rejects.toMatchObject({
      retryable: true,
      outcome: 'partly sent',
      taken: ['ann@example.org'],
      refused: [{ address: 'bob@example.org', reply: '550 5.1.1 no such user' }],
    });
    expect(mails).toBe(4);
  });
});

describe('a signed mail', () => {
  it('a signed mail has a valid DKIM signature that is the same each time', async () => {
    const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });
    const key = privateKey.export({ type: 'pkcs8', format: 'pem' });
    const { sink, smtp } = await relay({
      settings: { dkim: { domain: 'example.org', selector: 'night', key } },
    });

    await sink.send(mail);
    await sink.send(mail);

    const [first = '', second] = smtp.received.map(({ raw }) => raw);
    expect(second).toBe(first);
    const { tags, bodyHash, isSigned } = checkDkim(first, publicKey);
    expect(tags).toMatchObject({ d: 'example.org', s: 'night', a: 'rsa-sha256', bh: bodyHash });
    expect(tags.h?.split(':').map((name) => name.toLowerCase())).toEqual(
      expect.arrayContaining(['from', 'to', 'subject', 'date', 'message-id']),
    );
    expect(isSigned).toBe(true);
    const changed = first.replace('2_hyp', '3_hyp');
    expect(changed).not.toBe(first);
    expect(checkDkim(changed, publicKey).isSigned).toBe(false);
  });

  it('does not send a mail unsigned if the DKIM key cannot be used', async () => {
    const { sink, smtp } = await relay({
      settings: { dkim: { domain: 'example.org', selector: 'night', key: 'no key' } },
    });

    await expect(sink.send(mail)).rejects.toMatchObject({ retryable: false, forAll: true });
    expect(smtp.received).toEqual([]);
  });
});

describe('TLS', () => {
  it('uses TLS from the start of the connection with smtps://', async () => {
    const { sink, smtp } = await relay({ scheme: 'smtps', options: { secure: true } });

    await sink.send(mail);

    expect(smtp.received[0]?.secure).toBe(true);
  });

  it('uses STARTTLS with smtp://', async () => {
    const { sink, smtp } = await relay({ settings: { insecure: false } });

    await sink.send(mail);

    expect(smtp.received[0]?.secure).toBe(true);
  });

  it('does not use TLS for SMTP if the relay is on the loopback interface or plain text is configured', async () => {
    for (const insecure of [undefined, true]) {
      const { sink, smtp } = await relay({ settings: { insecure } });

      await sink.send(mail);

      expect(smtp.received[0]?.secure).toBe(false);
    }
  });

  it('fails instead of sending in plain text if the relay refuses STARTTLS', async () => {
    const { sink, smtp } = await relay({
      settings: { insecure: false },
      options: { disabledCommands: ['STARTTLS'] },
    });

    const failed = sink.send(mail);

    await expect(failed).rejects.toMatchObject({ retryable: false, outcome: 'not sent' });
    await expect(failed).rejects.toThrow(/refused STARTTLS \(50\d .*\)\. Enable STARTTLS on the relay/);
    expect(smtp.received).toEqual([]);
  });

  it.each([
    {
      title: 'an untrusted CA',
      scheme: 'smtps',
      change: { ca: undefined },
      says: /certificate is not trusted: .*(self-signed|issuer|verify)/,
    },
    {
      title: 'an untrusted CA, with STARTTLS',
      scheme: 'smtp',
      change: { ca: undefined, insecure: false },
      says: /certificate is not trusted: .*(self-signed|issuer|verify)/,
    },
    {
      title: 'another name',
      scheme: 'smtps',
      change: { host: 'localhost' },
      says: /certificate is not trusted: .*localhost/,
    },
  ] as const)('rejects a relay with a bad certificate ($title)', async ({ scheme, change, says }) => {
    const { sink, smtp } = await relay({ scheme, settings: change, options: { secure: scheme === 'smtps' } });

    const failed = sink.send(mail);

    await expect(failed).rejects.toMatchObject({ retryable: false, outcome: 'not sent' });
    await expect(failed).rejects.toThrow(says);
    expect(smtp.received).toEqual([]);
  });
});

describe('a login', () => {
  const login = { user: 'nightshift', password: 'pa:ss' };

  it('logs in to the relay before sending the mail', async () => {
    const { sink, smtp } = await relay({
      scheme: 'smtps',
      settings: login,
      options: { secure: true, authOptional: false, onAuth },
    });

    await sink.send(mail);

    expect(smtp.received[0]?.user).toBe('nightshift');
  });

  it('treats a refused SMTP login as a permanent error, and does not show the password', async () => {
    const { sink } = await relay({
      scheme: 'smtps',
      settings: { ...login, password: 'hunter2' },
      options: { secure: true, onAuth },
    });

    const error: unknown = await sink.send(mail).catch((error: unknown) => error);

    expect(error).toMatchObject({ name: 'MailError', retryable: false });
    expect(String(error)).toContain('535');
    expect(everythingIn(error)).not.toContain('hunter2');
    expect(everythingIn(error)).not.toContain(Buffer.from('\0nightshift\0hunter2').toString('base64'));
  });

  it('fails if a user is configured but the relay offers no authentication', async () => {
    const { sink, smtp } = await relay({ settings: login, options: { disabledCommands: ['AUTH'] } });

    await expect(sink.send(mail)).rejects.toThrow('The relay does not offer authentication');
    expect(smtp.received).toEqual([]);
  });
});

describe('settings', () => {
  it.each([
    { change: { url: 'http://relay.example.org' }, says: 'must have the form smtps://host' },
    { change: { url: 'relay.example.org' }, says: 'must have the form smtps://host' },
    {
      change: { url: 'smtps://kim:secret@relay.example.org' },
      says: 'set user and password with their own keys',
    },
    { change: { user: 'kim' }, says: 'set both user and password, or neither' },
  ])('rejects invalid SMTP settings before connecting: $change', ({ change, says }) => {
    expect(() => transport(change)).toThrow(says);
    expect(() => transport(change)).not.toThrow('secret');
  });

  it('aborts mails that are being sent when the client is closed', async () => {
    const { sink } = await relay({ options: { onConnect: () => sink.close() } });

    await expect(sink.send(mail)).rejects.toMatchObject({ retryable: true, outcome: 'not sent' });
  });
});

describe('saving mails in a folder', () => {
  it('saves a mail in the folder exactly as a relay would receive it', async () => {
    const dir = folder();
    const { sink, smtp } = await relay();

    await mailFolder(dir, { from: 'Cloud patching <patching@example.org>' }).send(mail);
    await sink.send(mail);

    expect(readdirSync(dir)).toEqual([`${mail.messageId}.eml`]);
    expect(readFileSync(join(dir, `${mail.messageId}.eml`), 'utf8')).toBe(smtp.received[0]?.raw);
  });

  it('saves only one file for a mail that is sent twice', async () => {
    const dir = folder();
    const twoForms = { ...mail, html: '<p>x</p>' };

    await mailFolder(dir).send(twoForms);
    const [file = ''] = readdirSync(dir);
    const first = readFileSync(join(dir, file));
    await mailFolder(dir).send({ ...twoForms, messageId: `<${mail.messageId}>` });

    expect(readdirSync(dir)).toEqual([file]);
    expect(readFileSync(join(dir, file))).toEqual(first);
  });

  it('does not let a Message-ID write a file outside the mail folder', async () => {
    const dir = folder();

    await mailFolder(dir).send({ ...mail, messageId: '../../etc/passwd%00@host' });

    expect(readdirSync(dir)).toEqual(['..%2F..%2Fetc%2Fpasswd%2500@host.eml']);
  });

  it('fails without leaving a partial file if the mail folder cannot be created', async () => {
    const dir = folder();
    writeFileSync(dir, 'a file');

    await expect(mailFolder(dir).send(mail)).rejects.toMatchObject({
      name: 'MailError',
      outcome: 'not sent',
    });
    expect(existsSync(join(dir, '..', `${mail.messageId}.eml`))).toBe(false);
  });
});

type Handler<Name extends keyof SMTPServerOptions> = NonNullable<SMTPServerOptions[Name]>;
type Changes = { [Key in keyof SmtpSettings]?: SmtpSettings[Key] | undefined };

let smtpOfTest: Smtp | undefined;

/** A running relay and a transport to it; both are closed after the test. */
async function relay(
  how: {
    scheme?: 'smtp' | 'smtps';
    options?: SMTPServerOptions;
    settings?: Changes & { host?: string };
  } = {},
): Promise<{ smtp: Smtp; sink: MailTransport }> {
  const smtp = await startSmtp({ key: certificate.key, cert: certificate.cert, ...how.options });
  smtpOfTest = smtp;
  onTestFinished(() => smtp.close());
  const { host = '127.0.0.1', ...settings } = how.settings ?? {};
  return {
    smtp,
    sink: transport({
      url: `${how.scheme ?? 'smtp'}://${host}:${smtp.port}`,
      ca: certificate.ca,
      ...settings,
    }),
  };
}

function transport(changes: Changes): MailTransport {
  const settings = { url: 'smtp://127.0.0.1', from: 'Cloud patching <patching@example.org>', ...changes };
  const set = Object.entries(settings).filter(([, value]) => value !== undefined);
  const sink = smtpTransport(Object.fromEntries(set) as unknown as SmtpSettings);
  onTestFinished(() => sink.close());
  return sink;
}

function folder(): string {
  const dir = mkdtempSync(join(tmpdir(), 'nightshift-mail-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  return join(dir, 'mail');
}

function onRcpt(answers: Record<string, Error>): Handler<'onRcptTo'> {
  return ({ address }, _, done) => done(answers[address]);
}

function everybody(error: Error): Handler<'onRcptTo'> {
  return onRcpt({ 'ann@example.org': error, 'bob@example.org': error });
}

function afterData(error: Error): Handler<'onData'> {
  return (stream, _, done) => void stream.resume().on('end', () => done(error));
}

const onAuth: Handler<'onAuth'> = ({ username, password }, _, done) =>
  username === 'nightshift' && password === 'pa:ss'
    ? done(null, { user: username })
    : done(null, { message: 'wrong', responseCode: 535 });

/** Closes the connection instead of replying. */
function cutIt(): void {
  smtpOfTest?.cut();
}

function cutAtEnd(stream: NodeJS.ReadableStream): void {
  stream.resume().on('end', () => smtpOfTest?.cut());
}

function parsed(raw: string): { headers: Record<string, string>; body: string } {
  const end = raw.indexOf('\r\n\r\n');
  const lines = raw
    .slice(0, end)
    .replaceAll(/\r\n[ \t]+/g, ' ')
    .split('\r\n');
  const headers = lines.map((line) => [
    line.slice(0, line.indexOf(':')).toLowerCase(),
    line.slice(line.indexOf(':') + 1).trim(),
  ]);
  return { headers: Object.fromEntries(headers), body: raw.slice(end + 4) };
}

/** RFC 2047, Q encoding in UTF-8. */
function decodedWords(value: string): string {
  return value
    .replaceAll(/\?=\s+=\?/g, '?==?')
    .replaceAll(/=\?UTF-8\?Q\?([^?]*)\?=/gi, (_, words: string) =>
      quotedPrintable(words.replaceAll('_', ' ')),
    );
}

function decodedText(headers: Record<string, string>, body: string): string {
  expect(headers['content-type']).toBe('text/plain; charset=utf-8');
  expect(headers['content-transfer-encoding']).toBe('quoted-printable');
  return quotedPrintable(body.replaceAll('=\r\n', ''));
}

function quotedPrintable(text: string): string {
  const bytes = text.replaceAll(/=([0-9A-F]{2})/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
  return Buffer.from(bytes, 'latin1').toString('utf8');
}

/** RFC 6376 with relaxed canonicalization: the tags of the signature, the hash of the body, and whether it is valid. */
function checkDkim(raw: string, key: KeyObject) {
  const end = raw.indexOf('\r\n\r\n');
  const fields = raw.slice(0, end).split(/\r\n(?![ \t])/);
  const relaxed = (field: string) => {
    const [name = '', ...value] = field.split(':');
    const unfolded = value
      .join(':')
      .replaceAll(/\r\n/g, '')
      .replaceAll(/[ \t]+/g, ' ');
    return `${name.toLowerCase().trim()}:${unfolded.trim()}`;
  };
  const signature = fields.find((field) => /^DKIM-Signature:/i.test(field)) ?? '';
  const tags: Record<string, string> = Object.fromEntries(
    signature
      .slice('DKIM-Signature:'.length)
      .split(';')
      .map((tag) => [
        tag.slice(0, tag.indexOf('=')).trim(),
        tag.slice(tag.indexOf('=') + 1).replaceAll(/\s/g, ''),
      ]),
  );
  const body = raw
    .slice(end + 4)
    .replaceAll(/[ \t]+(?=\r\n)/g, '')
    .replaceAll(/[ \t]+/g, ' ')
    .replace(/(\r\n)*$/, '\r\n');
  const signed = (tags.h ?? '').split(':').map((name) => {
    const field = fields.findLast((one) => one.toLowerCase().startsWith(`${name.toLowerCase()}:`));
    return field === undefined ? '' : `${relaxed(field)}\r\n`;
  });
  const unsigned = relaxed(signature.replace(/([;\s]b=)[^;]*/, '$1'));
  return {
    tags,
    bodyHash: createHash('sha256').update(body, 'latin1').digest('base64'),
    isSigned: createVerify('RSA-SHA256')
      .update(signed.join('') + unsigned, 'latin1')
      .verify(key, tags.b ?? '', 'base64'),
  };
}

/** Message, stack, fields and causes of an error. */
function everythingIn(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return `${error.stack} ${JSON.stringify(error)} ${everythingIn(error.cause)}`;
}
