/** New mails in a maildir or in a folder of `.eml` files, one file per mail. Implements the `AnnouncementSource` port. */

import { type FileHandle, open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { messageOf } from '../../../../common/errors.ts';
import { compareText } from '../../../../common/text/compare-text.ts';
import { looksLikeUtf16, NOT_UTF8 } from '../../../../common/text/decode-text.ts';
import { joinClauses } from '../../../../common/text/sentence.ts';
import type { PageLimits } from '../../../../core/mail/mailbox.ts';
import type {
  AnnouncementSource,
  SourceCursor,
  SourceItem,
} from '../../announcements/announcement-source.ts';
import { SourceError } from './error.ts';
import { watchPath } from './watch-path.ts';

/** A file that changed this recently may still be written to, or share its timestamp with a later one. */
const SETTLED_MS = 1000;

interface FilesSettings {
  /** A missing folder is an error. */
  readonly folders: readonly string[];
  readonly isMail: (file: string) => boolean;
  readonly settledMs?: number;
}

interface MailFile {
  readonly path: string;
  /** Orders files with the same timestamp. */
  readonly name: string;
  /** The file's ctime: when it was created, renamed or written to. Unlike mtime, it cannot be backdated. */
  readonly changedNs: bigint;
}

/** All mails of a maildir, read or unread. A mail whose flags change is returned again. */
export function maildirSource(
  name: string,
  { maildir, settledMs }: { readonly maildir: string; readonly settledMs?: number },
): AnnouncementSource {
  const folders = ['new', 'cur'].map((folder) => join(maildir, folder));
  return filesSource(name, {
    folders,
    isMail: (file) => !file.startsWith('.'),
    ...(settledMs && { settledMs }),
  });
}

/** All `.eml` files of a folder. A file that is overwritten is returned again. */
export function emlFolderSource(
  name: string,
  { folder, settledMs }: { readonly folder: string; readonly settledMs?: number },
): AnnouncementSource {
  const isMail = (file: string): boolean => !file.startsWith('.') && /\.eml$/i.test(file);
  return filesSource(name, { folders: [folder], isMail, ...(settledMs && { settledMs }) });
}

/**
 * Returns files in the order of their ctime. If some are younger than `settledMs`, waits once; later ones are left to the
 * next read. If the clock was set back, all files are read again.
 */
function filesSource(name: string, settings: FilesSettings): AnnouncementSource {
  /** Files after the last page, so that the next page need not list the folders again. */
  let rest: { readonly after: string; readonly files: readonly MailFile[] } | undefined;

  return {
    name,
    kind: 'mail',
    async watch(watcher) {
      await Promise.all(settings.folders.map((folder) => watchPath(folder, watcher)));
    },
    async read(after, { most, maxBytes, signal }: PageLimits) {
      signal.throwIfAborted();
      try {
        const known = rest !== undefined && rest.after === JSON.stringify(after) ? rest.files : undefined;
        const files = known ?? (await settledFiles(settings, positionIn(after), signal));
        const page = files.slice(0, most);
        const items: SourceItem[] = [];
        for (const file of page) {
          signal.throwIfAborted();
          const item = await readMail(file, maxBytes);
          if (item !== undefined) items.push(item);
        }
        const cursor = cursorAt(page.at(-1)) ?? after ?? {};
        const left = files.slice(most);
        rest = left.length === 0 ? undefined : { after: JSON.stringify(cursor), files: left };
        return { items, cursor, more: left.length > 0 };
      } catch (error) {
        signal.throwIfAborted();
        throw new SourceError(joinClauses(`announcements.sources.${name} cannot be read`, messageOf(error)), {
          retryable: true,
          cause: error,
        });
      }
    },
  };
}

/** All files after the cursor that are no longer being written to, oldest first. */
async function settledFiles(
  settings: FilesSettings,
  after: Pick<MailFile, 'changedNs' | 'name'> | undefined,
  signal: AbortSignal,
): Promise<readonly MailFile[]> {
  const { settledMs = SETTLED_MS } = settings;
  // File timestamps are finer than the milliseconds of `Date.now()`.
  const nowNs = (): bigint => BigInt(Date.now() + 1) * 1_000_000n;
  const position = after === undefined || after.changedNs > nowNs() ? undefined : after;
  const list = async (): Promise<readonly MailFile[]> =>
    (await filesIn(settings)).filter((file) => position === undefined || inOrder(position, file) < 0);

  const listedAt = nowNs();
  const files = await list();
  const settledBy = listedAt - BigInt(Math.ceil(settledMs * 1e6));
  if (files.every(({ changedNs }) => changedNs <= settledBy)) return files.toSorted(inOrder);
  await pause(settledMs, undefined, { signal });
  return (await list()).filter(({ changedNs }) => changedNs <= listedAt).toSorted(inOrder);
}

async function filesIn({ folders, isMail }: FilesSettings): Promise<readonly MailFile[]> {
  const found: MailFile[] = [];
  for (const folder of folders) {
    const entries = await readdir(folder, { withFileTypes: true });
    const names = entries.filter((entry) => entry.isFile() && isMail(entry.name)).map(({ name }) => name);
    for (const name of names) {
      const path = join(folder, name);
      const changedNs = await changedAt(path);
      if (changedNs !== undefined) found.push({ path, name, changedNs });
    }
  }
  return found;
}

/** Undefined if the file is gone: it was renamed, and is found under its new name next time. */
async function changedAt(path: string): Promise<bigint | undefined> {
  try {
    return (await stat(path, { bigint: true })).ctimeNs;
  } catch (error) {
    if (isGone(error)) return undefined;
    throw error;
  }
}

async function readMail({ path }: MailFile, maxBytes: number): Promise<SourceItem | undefined> {
  let file: FileHandle | undefined;
  try {
    file = await open(path);
    const { size, mtime } = await file.stat();
    const buffer = Buffer.alloc(Math.min(size, maxBytes));
    const { bytesRead } = await file.read(buffer, 0, buffer.length, 0);
    const raw = buffer.subarray(0, bytesRead);
    // It would pass for a mail that announces nothing, and a withdrawal could be missed.
    if (looksLikeUtf16(raw)) throw new Error(`${path} ${NOT_UTF8}`);
    return { kind: 'mail', raw, isCut: size > bytesRead, receivedAt: mtime.toISOString() };
  } catch (error) {
    if (isGone(error)) return undefined;
    throw error;
  } finally {
    await file?.close();
  }
}

function inOrder(a: Pick<MailFile, 'changedNs' | 'name'>, b: Pick<MailFile, 'changedNs' | 'name'>): number {
  if (a.changedNs !== b.changedNs) return a.changedNs < b.changedNs ? -1 : 1;
  return compareText(a.name, b.name);
}

function cursorAt(file: MailFile | undefined): SourceCursor | undefined {
  return file && { changedNs: String(file.changedNs), name: file.name };
}

function positionIn(cursor: SourceCursor | undefined): Pick<MailFile, 'changedNs' | 'name'> | undefined {
  const { changedNs, name } = cursor ?? {};
  if (typeof changedNs !== 'string' || !/^\d{1,25}$/.test(changedNs) || typeof name !== 'string')
    return undefined;
  return { changedNs: BigInt(changedNs), name };
}

function isGone(error: unknown): boolean {
  return error instanceof Error && 'code' in error && error.code === 'ENOENT';
}
