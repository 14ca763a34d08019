/** Contract tests for every source of announcements. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { PageLimits } from '../../../src/core/mail/mailbox.ts';
import type {
  AnnouncementSource,
  SourceCursor,
  SourceItem,
} from '../../../src/modules/ai-factory/announcements/announcement-source.ts';

/** A source with its backend, initially empty. */
export interface Side {
  /** Opens the source again, as another process would. */
  open(): AnnouncementSource;
  /** Adds an announcement for each subject, in this order. */
  add(...subjects: string[]): Promise<void>;
  /** Adds malformed content that is not an announcement. */
  addGarbage(): Promise<void>;
  /** Makes the backend fail from now on. */
  breakDown(): Promise<void>;
  close(): Promise<void>;
}

/** Capabilities that a source lacks; callers comment why. */
export interface Limits {
  /** Number of announcements added at once; limited by what a feed holds. */
  readonly most?: number;
}

const never = new AbortController().signal;

/** Subject of a mail or title of an entry. */
export function subjectOf(item: SourceItem): string | undefined {
  if (item.kind === 'news') return item.entry.title;
  return /^Subject: (.*?)\r?$/m.exec(Buffer.from(item.raw).toString('latin1'))?.[1];
}

/** Reads everything after a cursor, page by page. Serializes the cursor as JSON, as the table that stores it does. */
export async function readOn(
  source: AnnouncementSource,
  after?: SourceCursor,
  limits: Partial<PageLimits> = {},
) {
  const pages: (string | undefined)[][] = [];
  let cursor = after;
  for (;;) {
    const page = await source.read(cursor, { most: 50, maxBytes: 100_000, signal: never, ...limits });
    if (page.items.length > 0) pages.push(page.items.map(subjectOf));
    cursor = JSON.parse(JSON.stringify(page.cursor)) as SourceCursor;
    if (!page.more) return { subjects: pages.flat(), pages, cursor };
  }
}

export function describeSource(
  name: string,
  bringUp: () => Promise<Side>,
  { most = 500 }: Limits = {},
): void {
  describe(`a source of announcements: ${name}`, () => {
    let side: Side;
    beforeEach(async () => {
      side = await bringUp();
    });
    afterEach(() => side.close());

    it('reads an empty announcement source, and picks up announcements that arrive later', async () => {
      const empty = await readOn(side.open());
      await side.add('one');

      expect(empty.subjects).toEqual([]);
      expect((await readOn(side.open(), empty.cursor)).subjects).toEqual(['one']);
    });

    it('returns announcements in order, the oldest first', async () => {
      await side.add('one', 'two');
      await side.add('three');

      expect((await readOn(side.open())).subjects).toEqual(['one', 'two', 'three']);
    });

    it('returns each announcement once, even if another process continues reading', async () => {
      await side.add('one');
      const first = await readOn(side.open());
      await side.add('two', 'three');
      const second = await readOn(side.open(), first.cursor);
      const third = await readOn(side.open(), second.cursor);
      await side.add('four');
      const fourth = await readOn(side.open(), third.cursor);

      expect([first, second, third, fourth].map(({ subjects }) => subjects)).toEqual([
        ['one'],
        ['two', 'three'],
        [],
        ['four'],
      ]);
      expect(third.cursor).toEqual(second.cursor);
    });

    it('returns announcements again if the reader crashed before saving its cursor', async () => {
      await side.add('one', 'two', 'three');
      const source = side.open();
      const { cursor } = await source.read(undefined, { most: 1, maxBytes: 1000, signal: never });

      // Read, but the cursor was not saved.
      await source.read(cursor, { most: 1, maxBytes: 1000, signal: never });
      const same = await readOn(source, cursor, { most: 1 });
      const other = await readOn(side.open(), cursor, { most: 1 });

      expect(same.subjects).toEqual(['two', 'three']);
      expect(other.subjects).toEqual(['two', 'three']);
    });

    it(`reads ${most} simultaneous announcements page by page, and returns each one once and in order`, async () => {
      const all = Array.from({ length: most }, (_, n) => `mail ${String(n).padStart(4, '0')}`);
      await side.add(...all);

      const { pages, subjects } = await readOn(side.open(), undefined, { most: 40 });

      expect(subjects).toEqual(all);
      expect(pages).toHaveLength(Math.ceil(most / 40));
      expect(Math.max(...pages.map((page) => page.length))).toBe(Math.min(40, most));
    });

    it('continues reading announcements after malformed content', async () => {
      await side.add('one');
      await side.addGarbage();
      await side.add('two');

      const { subjects, cursor } = await readOn(side.open());

      expect(subjects.filter((subject) => subject === 'one' || subject === 'two')).toEqual(['one', 'two']);
      expect((await readOn(side.open(), cursor)).subjects).toEqual([]);
    });

    it('truncates each announcement to the requested size', async () => {
      await side.add(`long ${'x'.repeat(500)}`, 'short');

      const page = await side.open().read(undefined, { most: 2, maxBytes: 400, signal: never });

      const lengths = page.items.map((item) =>
        item.kind === 'mail' ? item.raw.length : item.entry.title.length + item.entry.text.length,
      );
      expect(page.items).toHaveLength(2);
      expect(Math.max(...lengths)).toBeLessThanOrEqual(400);
      for (const item of page.items.filter((each) => each.kind === 'mail'))
        expect(item.isCut).toBe(item.raw.length === 400);
    });

    it('reads an announcement source from the start if the saved cursor belongs to a different source', async () => {
      await side.add('one');

      expect((await readOn(side.open(), { odd: 'cursor', offset: 'x', uid: 'x' })).subjects).toEqual(['one']);
    });

    it('does not read an announcement source after the run was aborted', async () => {
      await side.add('one');
      const stopped = { most: 1, maxBytes: 1000, signal: AbortSignal.abort(new Error('the run is over')) };

      await expect(side.open().read(undefined, stopped)).rejects.toThrow('the run is over');
    });

    it('if an announcement source fails, the error says whether a retry can help', async () => {
      await side.add('one');
      await side.breakDown();

      await expect(readOn(side.open())).rejects.toMatchObject({
        name: expect.stringMatching(/^(Source|Mailbox)Error$/),
        retryable: expect.any(Boolean),
        message: expect.stringMatching(/\S+ \S+ \S+/),
      });
    });
  });
}
