/** The announcement source contract for web archives and feeds, which are refetched only when changed. */
// @module-tag slow
import { once } from 'node:events';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { archiveSource } from '../../../src/modules/ai-factory/clients/announcements/archive.ts';
import { newsFeed } from '../../../src/modules/ai-factory/clients/announcements/news-feed.ts';
import { readNewsFeed } from '../../../src/modules/ai-factory/clients/announcements/read-news-feed.ts';
import { describeSource, readOn, type Side } from './contract.ts';
import { garbage, mailOf } from './mails.ts';

type Answer = (request: IncomingMessage, response: ServerResponse) => void;

async function serve(answer: Answer) {
  const server = createServer(answer).listen(0, '127.0.0.1');
  await once(server, 'listening');
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    close: async () => {
      server.closeAllConnections();
      server.close();
      await once(server, 'close');
    },
  };
}

const FROM = 'From release@x.example Tue Nov 24 10:00:00 2026';
const inMbox = (mail: string | Buffer) =>
  Buffer.concat([Buffer.from(`${FROM}\n`), Buffer.from(mail), Buffer.from('\n')]);

/** A growing archive on a server with ETags. */
async function openArchive(pack: (mbox: Buffer) => Buffer, headers = {}): Promise<Side> {
  let mbox = Buffer.alloc(0);
  let status = 200;
  const dir = mkdtempSync(join(tmpdir(), 'ns-archive-'));
  const server = await serve((request, response) => {
    const etag = `"${mbox.length}"`;
    if (status === 200 && request.headers['if-none-match'] === etag) response.writeHead(304).end();
    else response.writeHead(status, { etag, ...headers }).end(pack(mbox));
  });
  return {
    open: () =>
      archiveSource('archive', {
        url: `${server.url}/all.mbox.gz?token=hunter2`,
        file: join(dir, 'x', 'all.mbox'),
      }),
    add: async (...subjects) => {
      mbox = Buffer.concat([mbox, ...subjects.map((one) => inMbox(mailOf(one)))]);
    },
    addGarbage: async () => {
      mbox = Buffer.concat([mbox, inMbox(garbage()), Buffer.from('\n')]);
    },
    breakDown: async () => {
      status = 503;
    },
    close: async () => {
      await server.close();
      rmSync(dir, { recursive: true });
    },
  };
}

const ITEMS = {
  rss: (subject: string, n: number) =>
    `<item><title><![CDATA[${subject}]]></title><link>https://docs.x.example/${n}</link><guid isPermaLink="false">g${n}</guid><pubDate>Fri, 21 Aug 2026 00:00:00 GMT</pubDate><description>&lt;p&gt;Words of ${subject}&lt;/p&gt;</description></item>`,
  atom: (subject: string, n: number) =>
    `<entry><title type="html">${subject}</title><link rel="self" href="https://x.example/feed"/><link href="https://docs.x.example/${n}"/><id>g${n}</id><updated>2026-08-21T00:00:00Z</updated><content type="html">Words of ${subject}</content></entry>`,
};
const AROUND = {
  rss: (items: string) =>
    `<?xml version="1.0"?><rss version="2.0"><channel><title>News</title>${items}</channel></rss>`,
  atom: (items: string) =>
    `<?xml version="1.0"?><feed xmlns="http://www.w3.org/2005/Atom"><title>News</title>${items}</feed>`,
};

async function openFeed(kind: keyof typeof ITEMS): Promise<Side> {
  const items: string[] = [];
  let status = 200;
  const server = await serve((_, response) => {
    response.writeHead(status).end(AROUND[kind](items.toReversed().join('\n')));
  });
  return {
    open: () => newsFeed('news', { url: `${server.url}/rss.xml` }),
    add: async (...subjects) => subjects.forEach((one) => items.push(ITEMS[kind](one, items.length))),
    addGarbage: async () =>
      void items.push(
        '<item><odd/></item><entry/>',
        ITEMS[kind]('&amp;#0; \u202e &lt;script>', items.length),
      ),
    breakDown: async () => {
      status = 500;
    },
    close: server.close,
  };
}

describeSource('a gzipped archive', () => openArchive((mbox) => gzipSync(mbox)));
describeSource('an archive as it is', () => openArchive((mbox) => mbox));
describeSource('an archive that the server packs once more', () =>
  openArchive((mbox) => gzipSync(gzipSync(mbox)), { 'content-encoding': 'gzip' }),
);
describeSource('a feed in RSS', () => openFeed('rss'));
describeSource('a feed in Atom', () => openFeed('atom'));

let closings: (() => unknown)[];
let dir: string;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'ns-archive-'));
  closings = [];
});
afterEach(async () => {
  for (const close of closings) await close();
  rmSync(dir, { recursive: true });
});

async function serving(answer: Answer) {
  const asked: string[] = [];
  const server = await serve((request, response) => {
    asked.push(`${request.url} ${request.headers['if-none-match'] ?? '-'}`);
    answer(request, response);
  });
  closings.push(server.close);
  return { url: server.url, asked };
}

describe('an archive', () => {
  const file = (): string => join(dir, 'all.mbox');

  it('does not download an unchanged mailing list archive again for a later run or for the next page of results', async () => {
    const mbox = Buffer.concat(['one', 'two', 'three'].map((one) => inMbox(mailOf(one))));
    const { url, asked } = await serving((request, response) =>
      request.headers['if-none-match'] === '"v1"'
        ? response.writeHead(304).end()
        : response.writeHead(200, { etag: '"v1"' }).end(gzipSync(mbox)),
    );
    const source = archiveSource('archive', { url, file: file() });

    const { cursor, subjects } = await readOn(source, undefined, { most: 1 });
    const again = await readOn(source, cursor);

    expect(subjects).toEqual(['one', 'two', 'three']);
    expect(again).toEqual({ subjects: [], pages: [], cursor });
    expect(asked).toEqual(['/ -', '/ "v1"']);
  });

  it('starts the date filter for a mailing list archive a few days early, so that no mail is missed', async () => {
    const mails = ['one', 'two'];
    const { url, asked } = await serving((_, response) =>
      response
        .writeHead(200, { etag: '"same"' })
        .end(gzipSync(Buffer.concat(mails.map((one) => inMbox(mailOf(one)))))),
    );
    const open = () => archiveSource('archive', { url: `${url}/x.mbox.gz?start={since}`, file: file() });

    const first = await readOn(open());
    mails.shift();
    mails.push('three');
    const second = await readOn(open(), first.cursor);
    const third = await readOn(open(), second.cursor);

    expect(first.subjects).toEqual(['one', 'two']);
    expect(second.subjects).toContain('three');
    expect(third.subjects).toEqual([]);
    const daysAgo = (asked[1] ?? '').match(/\d{4}-\d\d-\d\d/)?.[0] ?? '';
    expect(asked[0]).toBe('/x.mbox.gz?start=1970-01-01 -');
    expect((Date.now() - Date.parse(daysAgo)) / 86_400_000).toBeCloseTo(14.5, -0.5);
    expect(asked[1]).not.toContain('"same"');
  });

  it.each([
    {
      title: 'that breaks off',
      body: gzipSync(inMbox(mailOf('one'))).subarray(0, 60),
      retryable: true,
      says: 'unexpected end',
    },
    {
      title: 'that is no archive',
      body: Buffer.from('<html>Sign in</html>'),
      retryable: false,
      says: 'not in mbox format',
    },
  ])(
    'a failed archive download reveals no secrets in its error and leaves no partial file: $title',
    async ({ body, retryable, says }) => {
      const { url } = await serving((_, response) => response.writeHead(200).end(body));
      const source = archiveSource('archive', { url: `${url}/x.mbox.gz?token=hunter2`, file: file() });

      const failed: unknown = await readOn(source).catch((error: unknown) => error);

      expect(failed).toMatchObject({ name: 'SourceError', retryable });
      expect(String(failed)).toContain(says);
      expect(String(failed)).not.toContain('hunter2');
      expect(readdirSync(dir).filter((name) => name.endsWith('.part'))).toEqual([]);
    },
  );

  it.each([
    [404, false, 'The server returned 404 with "gone away"'],
    [503, true, 'The server returned 503 with "gone away"'],
    [302, false, 'The server returned 302. Redirects are not followed, so configure the final URL'],
  ])('reports an error if the archive server responds with status %i', async (status, retryable, says) => {
    const { url } = await serving((_, response) =>
      response.writeHead(status, { location: '/x' }).end('gone away'),
    );

    const failed = readOn(archiveSource('archive', { url, file: file() }));

    await expect(failed).rejects.toMatchObject({ retryable });
    await expect(failed).rejects.toThrow(says);
  });
});

describe('a feed', () => {
  it('reads a feed in the format that Docusaurus generates', () => {
    const xml = AROUND.rss(
      '<item><title><![CDATA[AIsware v25.1.5]]></title><link>https://docs.x.example/blog/v25.1.5</link><guid>https://docs.x.example/blog/v25.1.5</guid><pubDate>Fri, 21 Aug 2026 00:00:00 GMT</pubDate></item>' +
        '<item><title><![CDATA[AI Factory v25.1.3]]></title><link>https://docs.x.example/blog/v25.1.3</link><guid isPermaLink="true">https://docs.x.example/blog/v25.1.3</guid><pubDate>Mon, 01 Jun 2026 00:00:00 GMT</pubDate><content:encoded>Fixes &amp;amp; CVE-2026-1&#8230;</content:encoded></item>',
    );

    expect(readNewsFeed(xml)).toEqual([
      {
        id: 'https://docs.x.example/blog/v25.1.3',
        title: 'AI Factory v25.1.3',
        link: 'https://docs.x.example/blog/v25.1.3',
        date: '2026-06-01T00:00:00.000Z',
        text: expect.stringContaining('Fixes &amp; CVE-2026-1'),
      },
      {
        id: 'https://docs.x.example/blog/v25.1.5',
        title: 'AIsware v25.1.5',
        link: 'https://docs.x.example/blog/v25.1.5',
        date: '2026-08-21T00:00:00.000Z',
        text: '',
      },
    ]);
  });

  it('uses the link to the page of a feed entry, not the link to the feed itself', () => {
    expect(readNewsFeed(AROUND.atom(ITEMS.atom('one', 1)))).toMatchObject([
      { id: 'g1', title: 'one', link: 'https://docs.x.example/1', text: 'Words of one' },
    ]);
  });

  it.each([
    [
      'declares entities of its own',
      '<!DOCTYPE x [<!ENTITY a "b">]><rss/>',
      'the feed declares XML entities, which are not allowed',
    ],
    ['is an HTML page', '<html><body>Sign in</body></html>', 'the document is not an RSS or Atom feed'],
    ['is nothing', '', ''],
  ])('rejects a feed that %s', (_, xml, says) => {
    expect(() => readNewsFeed(xml)).toThrow(says);
  });

  it('returns a feed entry again after it has changed', async () => {
    let words = 'first';
    const { url } = await serving((_, response) => response.end(AROUND.rss(ITEMS.rss(words, 1))));
    const { cursor } = await readOn(newsFeed('news', { url }));
    words = 'second';

    expect((await readOn(newsFeed('news', { url }), cursor)).subjects).toEqual(['second']);
  });
});
