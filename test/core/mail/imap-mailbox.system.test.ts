/** The IMAP client against a real Dovecot: reads in order from a cursor, and never changes the mailbox. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { imapMailbox, type MailboxSettings } from '../../../src/core/mail/imap-mailbox.ts';
import type { Mailbox, MailboxCursor, PageLimits } from '../../../src/core/mail/mailbox.ts';
import { eventually } from '../../support/engine.ts';
import { startImapProxy } from '../../support/imap-proxy.ts';
import { type MailPeers, startMailPeers, WHY_NO_MAIL_PEERS } from '../../support/mail-peers.ts';
import { freePort } from '../../support/ports.ts';
import { makeCertificate } from '../../support/smtp.ts';

/** Short pauses instead of minutes. */
const SOON = {
  broken: { firstMs: 20, maxMs: 200 },
  login: { firstMs: 60_000, maxMs: 120_000 },
};

describe.skipIf(WHY_NO_MAIL_PEERS !== undefined)(
  `a mailbox on a real Dovecot${WHY_NO_MAIL_PEERS === undefined ? '' : ` (${WHY_NO_MAIL_PEERS})`}`,
  () => {
    let peers: MailPeers;
    let users = 0;
    let user = '';

    beforeAll(async () => {
      peers = await startMailPeers();
    });
    afterAll(() => peers.stop());

    function open(change: Partial<MailboxSettings> = {}): Mailbox {
      const { imapsUrl: url, ca, password } = peers;
      return imapMailbox({ name: 'bounces', url, user, password, ca, pauses: SOON, ...change });
    }

    /** A new inbox with mails of these texts. */
    function inbox(...texts: string[]): void {
      users += 1;
      user = `reader${users}`;
      for (const text of texts) put(text);
    }

    function put(text: string): void {
      peers.put(user, `Subject: ${text}\r\nMessage-ID: <${text.slice(0, 20)}@x.example>\r\n\r\n${text}\r\n`);
    }

    async function read(mailbox: Mailbox, after?: MailboxCursor, limits: Partial<PageLimits> = {}) {
      const signal = new AbortController().signal;
      const page = await mailbox.read(after, { most: 10, maxBytes: 1000, signal, ...limits });
      const texts = page.mails.map(
        ({ raw }) => /^Subject: (.*?)\r?$/m.exec(Buffer.from(raw).toString())?.[1],
      );
      return { ...page, texts };
    }

    it.each([
      ['TLS', () => peers.imapsUrl],
      ['STARTTLS', () => peers.imapUrl],
    ])('reads a mailbox over %s, oldest mail first, and continues from the last position', async (_, url) => {
      inbox('one', 'two', 'three');
      const mailbox = open({ url: url() });

      const first = await read(mailbox, undefined, { most: 2 });
      const second = await read(mailbox, first.cursor);
      const third = await read(mailbox, second.cursor);
      put('four');
      const fourth = await read(mailbox, third.cursor);

      expect([first.texts, second.texts, third.texts, fourth.texts]).toEqual([
        ['one', 'two'],
        ['three'],
        // For UIDs after the last mail, the server returns the last mail.
        [],
        ['four'],
      ]);
      expect([first.more, second.more]).toEqual([true, false]);
      expect(third.cursor).toEqual(second.cursor);
      expect(Math.abs(first.mails[0]!.receivedAt.getTime() - Date.now())).toBeLessThan(600_000);
    });

    it('reads an empty mailbox, and returns mails that arrive later', async () => {
      inbox();
      const empty = await read(open());
      put('one');

      expect(empty.texts).toEqual([]);
      expect((await read(open(), empty.cursor)).texts).toEqual(['one']);
    });

    it('leaves the mailbox unchanged, and does not mark mails as read', async () => {
      inbox('one');

      await read(open());

      expect(peers.inbox(user)).toHaveLength(1);
      expect(peers.flags(user)).toEqual(['']);
    });

    it('truncates a mail from the mailbox to the requested length', async () => {
      inbox('a'.repeat(500_000));

      const page = await read(open(), undefined, { maxBytes: 1000 });

      expect(page.mails[0]?.raw).toHaveLength(1000);
      expect(page.mails[0]?.isCut).toBe(true);
      expect((await read(open(), undefined, { maxBytes: 2_000_000 })).mails[0]?.isCut).toBe(false);
    });

    it.each([
      [1000, false],
      [1001, true],
    ])(
      'takes a mail of %i bytes for cut only if it is, whatever size the server reports',
      async (length, isCut) => {
        inbox('one');
        const raw = 'Subject: one\r\n\r\n'.padEnd(length, 'x');
        const fetched = (size: number) => ({
          FETCH: `* 1 FETCH (UID 1 RFC822.SIZE ${size} INTERNALDATE "08-Jan-2027 10:00:00 +0000" BODY[]<0> {${length}}\r\n${raw})\r\nTAG OK done`,
        });

        const page = await read(open((await startImapProxy(peers, fetched(isCut ? 900 : 9000))).address));
        const next = await read(open((await startImapProxy(peers, fetched(9500))).address), page.cursor);

        expect(page.mails.map((mail) => [mail.raw.length, mail.isCut])).toEqual([[1000, isCut]]);
        expect(next).toMatchObject({ texts: [], renumbered: false });
      },
    );

    it('continues from a position that was stored with the size of its mail', async () => {
      inbox('one');
      const { cursor, mails } = await read(open());
      put('two');

      const next = await read(open(), { ...cursor, mark: `${mails[0]!.receivedAt.getTime()} 9000` });

      expect(next).toMatchObject({ texts: ['two'], renumbered: false });
    });

    it('reads a renumbered mailbox from the beginning, and reports the renumbering', async () => {
      inbox('one', 'two');
      const before = await read(open());
      peers.renumber(user);
      put('three');

      const after = await read(open(), before.cursor);

      expect(after.texts).toEqual(['three']);
      expect(after.renumbered).toBe(true);
      expect(after.cursor.uidValidity).not.toBe(before.cursor.uidValidity);
      expect((await read(open(), after.cursor)).renumbered).toBe(false);
    });

    it.each([
      ['fewer new mails than were lost', ['fourth']],
      ['more new mails than were lost', ['fourth', 'the fifth', 'the sixth']],
    ])('hides nothing in a mailbox that was restored from a backup, and has %s', async (_, added) => {
      inbox('one');
      const first = await read(open());
      const restore = peers.backUp(user);
      for (const text of ['two', 'three']) put(text);
      const before = await read(open(), first.cursor);
      restore();
      for (const text of added) put(text);

      const after = await read(open(), before.cursor);

      expect(after.cursor.uidValidity).toBe(before.cursor.uidValidity);
      expect(after.texts).toEqual(['one', ...added]);
      expect((await read(open(), after.cursor)).texts).toEqual([]);
    });

    it('does not immediately retry a mailbox login with a wrong password, so that the account does not get locked', async () => {
      inbox('one');
      const mailbox = open({ password: 'hunter2' });

      const refused = await read(mailbox).catch((error: unknown) => error);
      const held = await read(mailbox).catch((error: unknown) => error);

      expect(refused).toMatchObject({ name: 'MailboxError', retryable: false });
      expect(String(refused)).toMatch(
        /mailbox bounces \(127\.0\.0\.1:\d+, INBOX\) cannot be read\. The login of reader\d+ was refused/,
      );
      expect(String(held)).toMatch(/was refused \(.*\); the next attempt will not be before 2\d{3}-/);
      expect(String(refused) + String(held)).not.toContain('hunter2');
    });

    it('retries the mailbox login immediately when the rejected password has been replaced', async () => {
      inbox('one');
      let password = 'expired';
      const mailbox = open({ password: () => Promise.resolve(password) });
      await expect(read(mailbox)).rejects.toThrow('was refused');

      ({ password } = peers);

      expect((await read(mailbox)).mails).toHaveLength(1);
    });

    it.each([
      { title: 'an untrusted CA', change: () => ({ ca: makeCertificate().ca }) },
      { title: 'another name', change: () => ({ url: peers.imapsUrl.replace('127.0.0.1', 'localhost') }) },
    ])('does not read a mailbox whose server has a bad certificate ($title)', async ({ change }) => {
      inbox('one');

      const failed = read(open(change()));

      await expect(failed).rejects.toMatchObject({ name: 'MailboxError', retryable: false });
      await expect(failed).rejects.toThrow('Its certificate is not trusted');
    });

    it('treats a missing mailbox as a permanent error, and an unreachable server as retryable', async () => {
      inbox('one');
      const url = `imaps://127.0.0.1:${await freePort()}`;

      await expect(read(open({ folder: 'Bounces' }))).rejects.toMatchObject({ retryable: false });
      await expect(read(open({ folder: 'Bounces' }))).rejects.toThrow('The folder does not exist');
      await expect(read(open({ url }))).rejects.toMatchObject({ retryable: true });
      await expect(read(open({ url }))).rejects.toThrow('ECONNREFUSED');
    });

    it.each([
      ['EXAMINE', 'TAG NO [SERVERBUG] Internal error', 'Internal error'],
      ['SEARCH', 'TAG NO [SERVERBUG] Internal error', 'search for new mails failed'],
      ['SEARCH', '* BYE Server shutting down', 'Connection not available'],
      ['SEARCH', '* SEARCH one', 'InvalidSearchResponse'],
      ['FETCH', 'TAG OK Done', 'did not send the new mails'],
      ['FETCH', 'TAG NO [SERVERBUG] Internal error', 'Internal error'],
    ])('fails the read if %s is answered with "%s"', async (command, answer, says) => {
      inbox('one');
      const { address } = await startImapProxy(peers, { [command]: answer });

      await expect(read(open(address))).rejects.toMatchObject({
        retryable: true,
        message: expect.stringContaining(says),
      });
    });

    it('does not take a flag that somebody sets during the read for a mail', async () => {
      inbox('one');
      const { address } = await startImapProxy(peers, { FETCH: String.raw`* 1 FETCH (UID 1 FLAGS (\Seen))` });

      const { texts, cursor } = await read(open(address));

      expect(texts).toEqual(['one']);
      expect(await read(open(address), cursor)).toMatchObject({ texts: [], renumbered: false });
    });

    /** Notifications of a watcher, which is stopped after the test. */
    function watch(mailbox: Mailbox) {
      const heard = { told: 0, troubles: [] as string[] };
      const stop = new AbortController();
      const watching = mailbox.watch({
        tell: () => {
          heard.told += 1;
        },
        troubled: (why) => void heard.troubles.push(String(why)),
        signal: stop.signal,
      });
      onTestFinished(async () => {
        stop.abort();
        await watching;
      });
      return heard;
    }

    it('watching a mailbox calls the listener immediately, and again for each new mail', async () => {
      inbox('one');
      const heard = watch(open());
      await eventually('a first word', async () => heard.told === 1);

      put('two');
      await eventually('word of the second mail', async () => heard.told === 2);

      expect(heard.troubles).toEqual([]);
    });

    it('polls a watched mailbox in addition to using IMAP IDLE', async () => {
      inbox('one');
      const heard = watch(open({ pollMs: 10 }));
      await eventually('a first word', async () => heard.told === 1);

      for (let i = 2; i < 6; i += 1) {
        put(`mail ${i}`);
        await eventually(`word of mail ${i}`, async () => heard.told >= i);
      }

      expect(heard.troubles).toEqual([]);
    });

    it.each([
      ['refuses IDLE', 'TAG NO Not now', true],
      ['ends IDLE at once', 'TAG OK Done', false],
    ])('waits for the next poll if the server %s', async (_, answer, isReported) => {
      inbox('one');
      const proxy = await startImapProxy(peers, { IDLE: answer });
      const heard = watch(open({ ...proxy.address, pollMs: 100 }));
      await eventually('several polls', async () => proxy.count('NOOP') > 3);

      expect(proxy.count('IDLE')).toBeLessThanOrEqual(proxy.count('NOOP') + 1);
      expect(heard.troubles.join().includes('has refused IDLE')).toBe(isReported);
      put('two');
      await eventually('word of the second mail', async () => heard.told === 2);
    });

    it('reconnects to a watched mailbox after the server dies, and reports mails that arrived meanwhile', async () => {
      inbox('one');
      const heard = watch(open());
      await eventually('a first word', async () => heard.told === 1);

      await peers.restartDovecot();
      put('two');
      await eventually('word after the restart', async () => heard.told >= 2);
      const told = heard.told;
      put('three');
      await eventually('word of the third mail', async () => heard.told > told);

      expect(heard.troubles.length).toBeGreaterThan(0);
      expect(heard.troubles.join()).toContain('mailbox bounces (');
    });
  },
);

describe('settings of a mailbox', () => {
  it.each([
    { url: 'https://imap.example.org', says: 'must have the form imaps://host' },
    { url: 'imaps://kim:hunter2@imap.example.org', says: 'set user and password with their own keys' },
  ])('rejects invalid mailbox settings before connecting: $says', ({ url, says }) => {
    const open = () => imapMailbox({ name: 'bounces', url, user: 'kim', password: 'x' });
    expect(open).toThrow(says);
    expect(open).not.toThrow('hunter2');
  });
});
