/** Announcement sources, channel and inventory as they are built from the configuration. */
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { readConfig } from '../../../../src/core/config/read-config.ts';
import { openAnnouncements } from '../../../../src/modules/ai-factory/clients/open-announcements.ts';
import { releaseMail } from '../support/release-watch.ts';

const LIMITS = { most: 10, maxBytes: 100_000, signal: new AbortController().signal };

let cwd: string;
let server: Server;
let asked: string[];
beforeEach(async () => {
  cwd = mkdtempSync(join(tmpdir(), 'ns-open-'));
  asked = [];
  server = createServer((request, response) => {
    asked.push(`${request.url} ${request.headers.authorization ?? '-'}`);
    const feed = '<rss><channel><item><title>AI Factory v2.4.3</title><guid>g</guid></item></channel></rss>';
    response.end(request.url === '/rss.xml' ? feed : inMbox('2.4.4'));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
});
afterEach(async () => {
  server.closeAllConnections();
  server.close();
  await once(server, 'close');
  rmSync(cwd, { recursive: true });
});

function inMbox(version: string): string {
  return `From x Tue Nov 24 10:00:00 2026\n${releaseMail(version).replaceAll('\r\n', '\n')}\n`;
}

async function open(yaml: string) {
  writeFileSync(join(cwd, 'nightshift.yaml'), yaml);
  const config = await readConfig({ env: { TOKEN: 't0ken' }, cwd, path: 'nightshift.yaml', jobs: {} });
  return openAnnouncements({
    config,
    mailbox: (name) => {
      throw new Error(`${name} is asked for`);
    },
    onClose: () => {},
  });
}

it('creates no announcement clients if `announcements` is not configured', async () => {
  expect(await open('dryRun: true')).toEqual({});
});

it('judges mails by the channel file as it is now, without a restart', async () => {
  const writeChannel = (sender: string) =>
    writeFileSync(
      join(cwd, 'channel.yaml'),
      `{ products: [AI Factory], lists: [ai-factory-announce.lists.ai-factory.example], senders: [${sender}],
         hosts: [downloads.ai-factory.example], bundle: 'ai-factory-{version}.tar.gz' }`,
    );
  writeChannel('other@ai-factory.example');
  const { announcements } = await open('announcements: { channel: channel.yaml, sources: {} }');
  const raw = Buffer.from(releaseMail('2.4.0'));
  const look = async () => ({
    version: await announcements!.channelVersion(),
    kind: (
      await announcements!.judge({ kind: 'mail', raw, isCut: false, receivedAt: '2026-11-24T10:00:00Z' })
    ).kind,
  });

  const before = await look();
  expect(await look()).toEqual(before);
  writeChannel('release@ai-factory.example');
  const after = await look();

  expect([before.kind, after.kind]).toEqual(['reject', 'release']);
  expect(after.version).not.toBe(before.version);
});

it('opens every type of announcement source with the default trust settings', async () => {
  mkdirSync(join(cwd, 'Maildir/new'), { recursive: true });
  mkdirSync(join(cwd, 'Maildir/cur'));
  mkdirSync(join(cwd, 'drop'));
  writeFileSync(join(cwd, 'Maildir/new/1'), releaseMail('2.4.0'));
  writeFileSync(join(cwd, 'list.mbox'), inMbox('2.4.1'));
  writeFileSync(join(cwd, 'drop/a.eml'), releaseMail('2.4.2'));
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const { announcements } = await open(`
stateDir: state
mailboxes: { announcements: { imap: 'imaps://imap.example.org', user: me, password: env:TOKEN } }
announcements:
  sources:
    list: { mailbox: announcements }
    maildir: { maildir: Maildir }
    mbox: { mbox: list.mbox }
    drop: { folder: drop }
    notes: { feed: '${url}/rss.xml' }
    archive: { archive: '${url}/all.mbox', token: env:TOKEN }
`);

  const [list, ...others] = announcements!.sources;
  const found = await Promise.all(
    others.map(async (source) => {
      const { items } = await source.read(undefined, LIMITS);
      const evaluated = await Promise.all(items.map((item) => announcements!.judge(item)));
      return [
        source.name,
        source.kind,
        source.watch !== undefined,
        ...evaluated.map(({ kind, version }) => `${kind} ${version}`),
      ];
    }),
  );

  expect(found).toEqual([
    ['maildir', 'mail', true, 'release 2.4.0'],
    ['mbox', 'mail', true, 'release 2.4.1'],
    ['drop', 'mail', true, 'release 2.4.2'],
    ['notes', 'feed', false, 'release 2.4.3'],
    ['archive', 'mail', false, 'release 2.4.4'],
  ]);
  expect(list?.watch).toBeDefined();
  await expect(list!.read(undefined, LIMITS)).rejects.toThrow('announcements is asked for');
  expect(asked.toSorted()).toEqual(['/all.mbox Bearer t0ken', '/rss.xml -']);
});

it('rereads the inventory on each request, and schedules reminders for the morning of a working day', async () => {
  writeFileSync(join(cwd, 'site.yaml'), 'installed: { AI Factory: 2.3.9 }');
  const { releaseSite } = await open(
    'timezone: Europe/London\nannouncements: { inventory: site.yaml, remind: 2wd }',
  );
  const before = await releaseSite!.inventory();
  writeFileSync(join(cwd, 'site.yaml'), 'installed: { AI Factory: 2.4.0 }');
  const after = await releaseSite!.inventory();

  expect([before?.installed, after?.installed]).toEqual([
    { 'AI Factory': '2.3.9' },
    { 'AI Factory': '2.4.0' },
  ]);
  // Two working days after Friday is Tuesday.
  expect(releaseSite!.remindAt(new Date('2026-11-27T15:00:00Z'))).toEqual(new Date('2026-12-01T09:00:00Z'));
  expect((await releaseSite!.matrix()).components.length).toBeGreaterThan(3);
  expect(await releaseSite!.names()).toContain('AI Factory');
  expect(releaseSite!.delivers).toBe(false);
});

it('schedules no release reminders and returns no inventory if neither is configured', async () => {
  const { releaseSite } = await open('announcements: { remind: never }');

  expect(releaseSite!.remindAt(new Date())).toBeUndefined();
  expect(await releaseSite!.inventory()).toBeUndefined();
});

it('downloads pages only from trusted hosts, and leaves the query string out of the error', async () => {
  const { releaseSite } = await open('announcements: {}');

  const failed: unknown = await releaseSite!
    .page('https://elsewhere.example/notes.html?sig=hunter2', LIMITS.signal)
    .catch((error: unknown) => error);

  expect(failed).toMatchObject({ name: 'SourceError', retryable: false });
  expect(String(failed)).toContain(
    'elsewhere.example/notes.html cannot be read. elsewhere.example is not one of the allowed hosts',
  );
  expect(String(failed)).not.toContain('hunter2');
});

it('accepts a bundle delivery configuration that has no SSH settings', async () => {
  const { bundles, releaseSite } = await open(
    'stateDir: state\nannouncements: { bundles: { deliver: { host: bastion, dir: /srv/bundles } } }',
  );

  expect(releaseSite!.delivers).toBe(true);
  expect(await bundles!.held('2.4.0')).toBeUndefined();
});
