/** New mails in an mbox file, across log rotation. Implements the `AnnouncementSource` port. */

import { createHash } from 'node:crypto';
import type { Stats } from 'node:fs';
import { type FileHandle, open, readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { isRetryable, messageOf } from '../../../../common/errors.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { PageLimits } from '../../../../core/mail/mailbox.ts';
import type {
  AnnouncementSource,
  SourceCursor,
  SourceItem,
  SourcePage,
} from '../../announcements/announcement-source.ts';
import { SourceError } from './error.ts';
import { type MboxMail, mailsOf } from './mbox-mails.ts';
import { watchPath } from './watch-path.ts';

/** After a write this recent, the last mail may be incomplete. */
const SETTLED_MS = 1000;
/** Bytes hashed at the beginning and before the cursor, to recognize the file that was read. */
const HASHED_BYTES = 64 * 1024;
const CHUNK_BYTES = 256 * 1024;
/** Suffixes of rotated files, as logrotate writes them: `.1`, `-20261124`. */
const ROTATED_SUFFIX = /^[.-]\d[\d.-]*$/;

export interface MboxSettings {
  readonly mbox: string;
  readonly settledMs?: number;
}

/** How far the file was read, and a hash of what comes before that. */
interface MboxPosition {
  readonly offset: number;
  readonly before: string;
}

/**
 * Returns mails in the order of the file. A rotated file is read to its end first, if it is in the same folder under
 * its old name plus a number or a date. A file that was overwritten or had mails removed is read from its beginning.
 */
export function mboxSource(name: string, settings: MboxSettings): AnnouncementSource {
  return {
    name,
    kind: 'mail',
    watch: (watcher) => watchPath(settings.mbox, watcher),
    async read(after, limits) {
      limits.signal.throwIfAborted();
      let file: FileHandle | undefined;
      let old: FileHandle | undefined;
      try {
        file = await open(settings.mbox);
        const position = positionIn(after);
        old =
          position && !(await isRead(file, position))
            ? await findRotated(settings.mbox, position)
            : undefined;
        const page = await readPage(old ?? file, { position, settings, limits });
        // After the rotated file comes the new one.
        return old === undefined ? page : { ...page, more: page.items.length > 0 };
      } catch (error) {
        limits.signal.throwIfAborted();
        const retryable = isRetryable(error) || (error instanceof Error && 'syscall' in error);
        const why = joinClauses(`announcements.sources.${name} cannot be read`, messageOf(error));
        throw new SourceError(why, { retryable, cause: error });
      } finally {
        await old?.close();
        await file?.close();
      }
    },
  };
}

/** Opens the rotated file that was read up to the position, if it has more mails. */
async function findRotated(mbox: string, position: MboxPosition): Promise<FileHandle | undefined> {
  const [folder, own] = [dirname(mbox), basename(mbox)];
  for (const name of await readdir(folder)) {
    if (!name.startsWith(own) || !ROTATED_SUFFIX.test(name.slice(own.length))) continue;
    const file = await open(join(folder, name)).catch(() => undefined);
    const stats = await file?.stat();
    if (file && stats?.isFile() && stats.size > position.offset && (await isRead(file, position)))
      return file;
    await file?.close();
  }
}

interface PageRequest {
  readonly position: MboxPosition | undefined;
  readonly settings: MboxSettings;
  readonly limits: PageLimits;
}

async function readPage(file: FileHandle, { position, settings, limits }: PageRequest): Promise<SourcePage> {
  const { settledMs = SETTLED_MS } = settings;
  const { signal } = limits;
  const { wasStill, size, mtimeMs, mtime } = await settled(file, settledMs, signal);
  // Start at the beginning if this is not the file that was read.
  const known = position !== undefined && (await isRead(file, position)) ? position.offset : 0;
  let page = await readMails(file, { from: known, size, limits });
  // If no mail begins at the position, the mail before it has grown since.
  if (page.length === 0 && known > 0 && known < size) page = await readMails(file, { from: 0, size, limits });

  const isStill = wasStill && isSame(await file.stat(), { size, mtimeMs });
  const mails = page.filter(({ isLast }) => !isLast || isStill);
  const endsAt = mails.at(-1)?.endsAt ?? known;
  const items = mails.map(
    ({ raw, isCut }): SourceItem => ({ kind: 'mail', raw, isCut, receivedAt: mtime.toISOString() }),
  );
  const isLeft = mails.length < page.length;
  return { items, cursor: await cursorAt(file, endsAt), more: !isLeft && mails.length > 0 && endsAt < size };
}

/** Waits once if the file was just written to. `wasStill`: it has not changed for `settledMs`. */
async function settled(file: FileHandle, settledMs: number, signal: AbortSignal) {
  const first = await file.stat();
  if (first.mtimeMs <= Date.now() - settledMs) return { wasStill: true, ...statOf(first) };
  await pause(settledMs, undefined, { signal });
  const second = await file.stat();
  return { wasStill: isSame(first, second), ...statOf(second) };
}

type FileStat = Pick<Stats, 'size' | 'mtimeMs'>;

function statOf({ size, mtimeMs, mtime }: Stats): FileStat & Pick<Stats, 'mtime'> {
  return { size, mtimeMs, mtime };
}

function isSame(a: FileStat, b: FileStat): boolean {
  return a.size === b.size && a.mtimeMs === b.mtimeMs;
}

async function readMails(
  file: FileHandle,
  { from, size, limits }: { readonly from: number; readonly size: number; readonly limits: PageLimits },
): Promise<readonly MboxMail[]> {
  const mails: MboxMail[] = [];
  if (from >= size) return mails;
  const chunks = chunksOf(file, { from, size, signal: limits.signal });
  for await (const mail of mailsOf(chunks, { offset: from, maxBytes: limits.maxBytes })) {
    mails.push(mail);
    if (mails.length === limits.most) break;
  }
  if (mails.length === 0 && from === 0 && !(await isBlank(file)))
    throw new SourceError(
      'the file is not in mbox format: its first line is not a `From …` line with a date',
      {
        retryable: false,
      },
    );
  return mails;
}

/** Unlike a stream, leaves the file open when the reader stops early. */
async function* chunksOf(
  file: FileHandle,
  { from, size, signal }: { readonly from: number; readonly size: number; readonly signal: AbortSignal },
): AsyncGenerator<Buffer> {
  for (let at = from; at < size;) {
    signal.throwIfAborted();
    const length = Math.min(CHUNK_BYTES, size - at);
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, at);
    if (bytesRead === 0) return;
    yield buffer.subarray(0, bytesRead);
    at += bytesRead;
  }
}

async function isBlank(file: FileHandle): Promise<boolean> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(HASHED_BYTES), 0, HASHED_BYTES, 0);
  return buffer.toString('latin1', 0, bytesRead).trim() === '';
}

/** Whether this is the file that was read up to the position. */
async function isRead(file: FileHandle, { offset, before }: MboxPosition): Promise<boolean> {
  return (await file.stat()).size >= offset && (await hashBefore(file, offset)) === before;
}

async function cursorAt(file: FileHandle, offset: number): Promise<SourceCursor> {
  return { offset, before: await hashBefore(file, offset) };
}

async function hashBefore(file: FileHandle, offset: number): Promise<string> {
  const hash = createHash('sha256');
  const length = Math.min(HASHED_BYTES, offset);
  for (const position of [0, offset - length]) {
    const { buffer, bytesRead } = await file.read(Buffer.alloc(length), 0, length, position);
    hash.update(buffer.subarray(0, bytesRead));
  }
  return hash.digest('hex').slice(0, 32);
}

function positionIn(cursor: SourceCursor | undefined): MboxPosition | undefined {
  const { offset, before } = cursor ?? {};
  if (typeof offset !== 'number' || typeof before !== 'string') return undefined;
  return { offset, before };
}
