/** Unpacks a bundle into a new folder, atomically. */
import { createHash } from 'node:crypto';
import {
  chmod,
  type FileHandle,
  mkdir,
  open,
  readdir,
  readFile,
  rename,
  rm,
  rmdir,
  statfs,
} from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { extract } from 'tar-stream';
import { codeOf } from '../../../../common/errors.ts';
import {
  type ArchiveMember,
  ArchiveMembers,
  DEFAULT_UNPACK_LIMITS,
  type UnpackLimits,
} from '../../bundles/archive-members.ts';
import { ArchiveRefused } from '../../bundles/archive-refused.ts';
import { checkBundleSums, INNER_SUMS } from '../../bundles/bundle-sha256sums.ts';
import { BundleError } from './error.ts';
import { asStream, type OnPacked, unpackedTar } from './gunzip.ts';

export interface UnpackOptions {
  readonly signal: AbortSignal;
  readonly onPacked?: OnPacked;
  readonly budget?: UnpackLimits;
  /** Bytes to leave free on the disk. Default 256 MiB. */
  readonly reserve?: number;
  /** Syncs everything to the disk before the folder gets its name, so that it survives a power failure. */
  readonly durable?: true;
}

export interface UnpackResult {
  readonly files: number;
  /** Total size of the files. */
  readonly bytes: number;
  /** The single top-level folder; empty if there is more than one entry. */
  readonly root: string;
  /** The archive contains a `SHA256SUMS`, and its files match it. */
  readonly hasInnerSums: boolean;
}

/** Content of a member. Must be read, or skipped with `resume`. */
type Body = AsyncIterable<Buffer> & { resume(): unknown };

const RESERVE = 256 * 1024 ** 2;
const FOLDER_MODE = 0o755;
const LONGEST_SUMS = 4 * 1024 ** 2;

/**
 * Ignores owners, times and modes: files are 0644, or 0755 if they are executable in the archive. Unpacks into
 * `<dest>.partial`, which only this user can read, and renames it at the end. Throws `ArchiveRefused` with the reason, or
 * `BundleError` if `dest` or the partial folder already exists or the disk is full. After an error nothing is left behind,
 * including new parent folders.
 */
export async function unpackBundle(
  file: string,
  dest: string,
  unpacking: UnpackOptions,
): Promise<UnpackResult> {
  const folder = resolve(dest);
  const partial = `${folder}.partial`;
  await assertFree(folder);
  const made = await mkdir(dirname(folder), { recursive: true });
  let isCreatedHere = false;
  try {
    await mkdir(partial, { mode: 0o700 });
    isCreatedHere = true;
    const unpacked = await writeMembers(file, partial, unpacking);
    if (unpacking.durable) await syncAll(partial);
    await chmod(partial, FOLDER_MODE);
    await rename(partial, folder);
    return unpacked;
  } catch (error) {
    if (isCreatedHere) await rm(partial, { recursive: true, force: true });
    if (made !== undefined) await removeEmpty(dirname(folder), made);
    unpacking.signal.throwIfAborted();
    throw explained(error, { file, folder, isCreatedHere });
  }
}

async function writeMembers(file: string, folder: string, unpacking: UnpackOptions): Promise<UnpackResult> {
  const { signal, onPacked, budget = DEFAULT_UNPACK_LIMITS, reserve = RESERVE } = unpacking;
  const room = await freeBytes(folder);
  const writer = new Writer(folder, Math.max(0, room - reserve));
  const members = new ArchiveMembers(budget);
  const tar = extract();
  let broken: unknown;
  const chunks = unpackedTar(file, { budget, signal, ...(onPacked && { onPacked }) });
  const writing = pipeline(asStream(chunks), tar).catch((error: unknown) => {
    broken ??= error;
  });
  try {
    for await (const entry of tar) {
      signal.throwIfAborted();
      await writer.write(members.admit(entry.header), entry as unknown as Body);
    }
  } catch (error) {
    broken ??= error;
  }
  tar.destroy();
  await writing;
  if (broken !== undefined) throw broken;
  const root = members.root();
  const hasInnerSums = await writer.checkSums(root);
  return { files: writer.hashes.size, bytes: writer.bytes, root, hasInnerSums };
}

/** Writes members below one folder, which nobody else can write to. */
class Writer {
  readonly #folder: string;
  readonly #room: number;
  readonly #folders = new Set<string>(['']);
  /** SHA-256 of each file, by path. */
  readonly hashes = new Map<string, string>();
  bytes = 0;

  constructor(folder: string, room: number) {
    this.#folder = folder;
    this.#room = room;
  }

  async write(member: ArchiveMember, body: Body): Promise<void> {
    this.bytes += member.bytes;
    if (this.bytes > this.#room) throw noRoom(this.#folder);
    if (member.kind === 'directory') {
      await this.#makeFolder(member.path);
      body.resume();
      return;
    }
    await this.#makeFolder(parentOf(member.path));
    const handle = await open(join(this.#folder, member.path), 'wx', 0o600);
    try {
      const hash = createHash('sha256');
      for await (const chunk of body) {
        hash.update(chunk);
        await writeAll(handle, chunk);
      }
      await handle.chmod(member.executable ? 0o755 : 0o644);
      this.hashes.set(member.path, hash.digest('hex'));
    } finally {
      await handle.close();
    }
  }

  /** False if the archive contains no checksum list. */
  async checkSums(root: string): Promise<boolean> {
    const path = root === '' ? INNER_SUMS : `${root}/${INNER_SUMS}`;
    if (!this.hashes.has(path)) return false;
    const bytes = await readFile(join(this.#folder, path));
    if (bytes.length > LONGEST_SUMS)
      throw new ArchiveRefused('inner-checksum', `the ${INNER_SUMS} file in the bundle is too large`);
    checkBundleSums(bytes.toString('utf8'), root, this.hashes);
    return true;
  }

  async #makeFolder(path: string): Promise<void> {
    if (this.#folders.has(path)) return;
    await this.#makeFolder(parentOf(path));
    const place = join(this.#folder, path);
    await mkdir(place, { mode: FOLDER_MODE });
    // The umask may have removed permissions.
    await chmod(place, FOLDER_MODE);
    this.#folders.add(path);
  }
}

/** Syncs all files and folders to the disk, one after the other. */
async function syncAll(folder: string): Promise<void> {
  const below = await readdir(folder, { recursive: true, withFileTypes: true });
  for (const path of [...below.map((one) => join(one.parentPath, one.name)), folder]) {
    const handle = await open(path, 'r');
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  }
}

export async function writeAll(handle: FileHandle, chunk: Buffer): Promise<void> {
  for (let at = 0; at < chunk.length;) at += (await handle.write(chunk, at)).bytesWritten;
}

/** Free bytes on the folder's disk. */
export async function freeBytes(folder: string): Promise<number> {
  const { bavail, bsize } = await statfs(folder);
  return bavail * bsize;
}

function parentOf(path: string): string {
  return path.slice(0, Math.max(0, path.lastIndexOf('/')));
}

/** Throws unless the folder is missing or empty. */
async function assertFree(folder: string): Promise<void> {
  const there = await readdir(folder).catch((error: unknown) => {
    if (codeOf(error) === 'ENOENT') return [];
    throw new BundleError(`${folder} exists and is not a folder`, { retryable: false, cause: error });
  });
  if (there.length > 0)
    throw new BundleError(`${folder} already exists and is not empty; it was left unchanged`, {
      retryable: false,
    });
}

/** Removes the folder and its parents up to `last`, as long as they are empty. */
async function removeEmpty(folder: string, last: string): Promise<void> {
  for (let place = folder; place.startsWith(last); place = dirname(place)) {
    try {
      await rmdir(place);
    } catch {
      // The folder is in use by now.
      return;
    }
  }
}

function noRoom(folder: string): BundleError {
  return new BundleError(
    `the disk that holds ${dirname(folder)} does not have enough free space to unpack the bundle`,
    {
      retryable: true,
    },
  );
}

function explained(error: unknown, place: { file: string; folder: string; isCreatedHere: boolean }): unknown {
  if (error instanceof ArchiveRefused || error instanceof BundleError) return error;
  const code = codeOf(error);
  if (code === 'ENOSPC' || code === 'EDQUOT') return noRoom(place.folder);
  if (code === 'EEXIST' && !place.isCreatedHere) {
    const why = `${place.folder}.partial already exists. Another process is unpacking a bundle there, or was interrupted. If no such process is running, remove that folder`;
    return new BundleError(why, { retryable: false });
  }
  if (error instanceof Error && error.message.startsWith('Invalid tar header'))
    return new ArchiveRefused('not-tar', 'the file has a damaged tar header, or is not a tar archive');
  if (error instanceof Error && error.message === 'Unexpected end of data')
    return new ArchiveRefused('truncated', 'the archive ends in the middle of an entry');
  return error;
}
