/** New mails in a mailing list's archive: an mbox behind a URL, gzipped or not. Implements the `AnnouncementSource` port. */

import { createHash, randomUUID } from 'node:crypto';
import { mkdir, open, rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { pipeline, Readable } from 'node:stream';
import { createGunzip } from 'node:zlib';
import { DAY_MS } from '../../../../common/time/duration.ts';
import type { StreamedResponse } from '../../../../core/http-client/client.ts';
import type { PageLimits } from '../../../../core/mail/mailbox.ts';
import type {
  AnnouncementSource,
  SourceCursor,
  SourcePage,
} from '../../announcements/announcement-source.ts';
import { type CacheValidators, getIfChanged, type WebSource } from './conditional-get.ts';
import { SourceError } from './error.ts';
import { mboxSource } from './mbox.ts';

export interface ArchiveSettings extends WebSource {
  /** Local copy of the archive while it is read. Its folder is created. */
  readonly file: string;
}

/** Placeholder in the URL for the first day to fetch, as in HyperKitty's `export/….mbox.gz?start={since}`. */
const SINCE = '{since}';

const MOST_BYTES = 1024 * 1024 * 1024;
/** Archives filter by the `Date` header, which may be some days older than the mail's arrival. */
const OVERLAP_DAYS = 14;
/** Moving the start day makes the archive send mails again, so it moves rarely. */
const MOVES_ON_DAYS = 60;
const BEGINNING = '1970-01-01';
const GZIP = Buffer.from([0x1f, 0x8b]);

/** Which version of the archive was read, and how far. */
interface ArchivePosition {
  readonly since: string;
  readonly version: CacheValidators;
  /** Hash of the unpacked archive. */
  readonly digest: string;
  /** Cursor of `mboxSource`. */
  readonly mbox: SourceCursor;
  readonly isRead: boolean;
}

const START: ArchivePosition = { since: BEGINNING, version: {}, digest: '', mbox: {}, isRead: true };

/**
 * Fetches the whole archive when it has changed, and continues where it stopped reading. With `{since}` in the URL, only
 * recent mails are fetched; a mail that is archived more than two weeks after its date is then missed.
 */
export function archiveSource(name: string, settings: ArchiveSettings): AnnouncementSource {
  const { file } = settings;
  const mbox = mboxSource(name, { mbox: file, settledMs: 0 });
  /** Digest of the local copy, if this process wrote it. */
  let kept: string | undefined;

  async function renew(place: ArchivePosition, signal: AbortSignal): Promise<ArchivePosition | undefined> {
    const at = { ...settings, url: settings.url.replaceAll(SINCE, place.since) };
    return getIfChanged(name, at, { known: place.version, signal }, async (answer, version) => {
      const digest = await keep(answer, file);
      kept = digest;
      return { ...place, version, digest, isRead: digest === place.digest };
    });
  }

  return {
    name,
    kind: 'mail',
    async read(after, limits) {
      limits.signal.throwIfAborted();
      const before = placeIn(after);
      const canContinue = !before.isRead && kept === before.digest && (await exists(file));
      // An archive that was not read to its end is fetched again, even if the server says it is unchanged.
      const known = before.isRead ? before : { ...before, version: {} };
      const place = canContinue ? before : await renew(known, limits.signal);
      if (place === undefined || (place.isRead && place.digest === before.digest && before.isRead))
        return {
          items: [],
          cursor: place === undefined ? (after ?? cursorAt(before)) : cursorAt(place),
          more: false,
        };
      return readPage(mbox, place, { limits, asksSince: settings.url.includes(SINCE) });
    },
  };
}

async function readPage(
  mbox: AnnouncementSource,
  place: ArchivePosition,
  { limits, asksSince }: { readonly limits: PageLimits; readonly asksSince: boolean },
): Promise<SourcePage> {
  const page = await mbox.read(place.mbox, limits);
  const at = { ...place, mbox: page.cursor, isRead: !page.more };
  return { ...page, cursor: cursorAt(page.more || !asksSince ? at : withLaterStart(at)) };
}

/** Moves the start day forward once it is too long ago. */
function withLaterStart(place: ArchivePosition): ArchivePosition {
  const day = (ago: number): string => new Date(Date.now() - ago * DAY_MS).toISOString().slice(0, 10);
  if (place.since > day(MOVES_ON_DAYS)) return place;
  // The ETag belongs to the archive since the old start day.
  return { ...place, since: day(OVERLAP_DAYS), version: {} };
}

/** Writes the unpacked archive to the file atomically. Returns its digest. */
async function keep({ body }: StreamedResponse, file: string): Promise<string> {
  await mkdir(dirname(file), { recursive: true, mode: 0o700 });
  const temporary = `${file}.${randomUUID()}.part`;
  const hash = createHash('sha256');
  const handle = await open(temporary, 'wx', 0o600);
  try {
    let bytes = 0;
    for await (const chunk of unpacked(body)) {
      bytes += chunk.length;
      if (bytes > MOST_BYTES)
        throw new SourceError(`the uncompressed archive is larger than ${MOST_BYTES / 1024 ** 3} GiB`, {
          retryable: false,
        });
      hash.update(chunk);
      await handle.writeFile(chunk);
    }
    await handle.close();
    await rename(temporary, file);
  } catch (error) {
    await handle.close().catch(() => {});
    await rm(temporary, { force: true });
    throw error;
  }
  return hash.digest('hex').slice(0, 32);
}

/** Unpacks up to two layers of gzip: some servers send the file unpacked, others compress it a second time. */
async function* unpacked(chunks: AsyncIterable<Buffer>, layers = 2): AsyncGenerator<Buffer> {
  const source = chunks[Symbol.asyncIterator]();
  let head = Buffer.alloc(0);
  while (head.length < GZIP.length) {
    const { value, done } = await source.next();
    if (done === true) break;
    head = Buffer.concat([head, value]);
  }
  const whole = withHead(head, source);
  if (layers === 0 || !head.subarray(0, 2).equals(GZIP)) yield* whole;
  else yield* unpacked(gunzipped(whole), layers - 1);
}

async function* withHead(head: Buffer, rest: AsyncIterator<Buffer>): AsyncGenerator<Buffer> {
  yield head;
  for (let next = await rest.next(); next.done !== true; next = await rest.next()) yield next.value;
}

/** Errors of the source reach the reader, and the source stops when the reader does. */
function gunzipped(chunks: AsyncIterable<Buffer>): AsyncIterable<Buffer> {
  const gunzip = createGunzip();
  pipeline(Readable.from(chunks), gunzip, () => {});
  return gunzip;
}

async function exists(file: string): Promise<boolean> {
  return stat(file).then(
    () => true,
    () => false,
  );
}

function cursorAt({ since, version, digest, mbox, isRead }: ArchivePosition): SourceCursor {
  return { ...mbox, ...version, since, digest, left: isRead ? 0 : 1 };
}

function placeIn(cursor: SourceCursor | undefined): ArchivePosition {
  const { since, etag, modified, digest, left, ...mbox } = cursor ?? {};
  if (typeof since !== 'string' || typeof digest !== 'string') return START;
  const version = {
    ...(typeof etag === 'string' && { etag }),
    ...(typeof modified === 'string' && { modified }),
  };
  return { since, version, digest, mbox, isRead: left !== 1 };
}
