/** Partial download on the disk, which a later process can resume. */
import { createHash, type Hash } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { type FileHandle, open, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { z } from 'zod';
import type { DownloadedPart } from '../../bundles/http-range-response.ts';
import { writeAll } from './unpack.ts';

/** `from` identifies the link without its query, which may be a key. */
const State = z.object({ from: z.string(), etag: z.string().optional() });

/** Size of writes. Sockets deliver only 16 KiB at a time. */
const BLOCK = 1024 * 1024;

/** Data in `<file>.part`, metadata in `<file>.part.json`. For one process at a time. */
export class PartialDownload {
  readonly #file: string;
  readonly #from: string;
  readonly #handle: FileHandle;
  #hash: Hash;
  #etag: string | undefined;
  #bytes: number;
  #buffered: Buffer[] = [];
  #bufferedBytes = 0;
  #writing: Promise<void> = Promise.resolve();

  private constructor(file: string, from: string, handle: FileHandle) {
    this.#file = file;
    this.#from = from;
    this.#handle = handle;
    this.#hash = createHash('sha256');
    this.#bytes = 0;
  }

  /** Resumes the existing download if it is of the same link and has an ETag. Otherwise starts with an empty file. */
  static async open(file: string, from: string, signal: AbortSignal): Promise<PartialDownload> {
    const state = State.safeParse(await readJson(`${file}.part.json`));
    const handle = await open(`${file}.part`, 'a+', 0o640);
    const part = new PartialDownload(file, from, handle);
    try {
      const there = (await handle.stat()).size;
      if (there > 0 && state.success && state.data.from === from && state.data.etag !== undefined) {
        for await (const chunk of createReadStream(`${file}.part`, { highWaterMark: BLOCK, signal }))
          part.#hash.update(chunk as Buffer);
        part.#bytes = there;
        part.#etag = state.data.etag;
      } else await handle.truncate(0);
      return part;
    } catch (error) {
      await handle.close();
      throw error;
    }
  }

  /** What to resume from: nothing without an ETag. */
  get known(): DownloadedPart {
    return this.#etag === undefined ? { bytes: 0 } : { bytes: this.#bytes, etag: this.#etag };
  }

  get folder(): string {
    return dirname(this.#file);
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Discards all bytes. `etag` is that of the file which follows. */
  async restart(etag: string | undefined): Promise<void> {
    await this.#writing.catch(() => undefined);
    await this.#handle.truncate(0);
    this.#buffered = [];
    this.#bufferedBytes = 0;
    this.#bytes = 0;
    this.#hash = createHash('sha256');
    this.#etag = etag;
    const state: z.output<typeof State> = { from: this.#from, ...(etag !== undefined && { etag }) };
    await writeFile(`${this.#file}.part.json`, JSON.stringify(state), { mode: 0o640 });
  }

  /** Writes in the background; a disk error is thrown by a later call. */
  async push(chunk: Buffer): Promise<void> {
    this.#buffered.push(chunk);
    this.#bufferedBytes += chunk.length;
    this.#bytes += chunk.length;
    if (this.#bufferedBytes >= BLOCK) await this.#flush();
  }

  /** Resolves once everything pushed is written to the file. */
  async settle(): Promise<void> {
    await this.#flush();
    await this.#writing;
  }

  /** Syncs the complete file to the disk and gives it its final name. Returns its SHA-256. */
  async finish(): Promise<string> {
    await this.settle();
    await this.#handle.chmod(0o640);
    await this.#handle.sync();
    await this.#handle.close();
    await rename(`${this.#file}.part`, this.#file);
    await rm(`${this.#file}.part.json`, { force: true });
    await syncFolder(dirname(this.#file));
    return this.#hash.digest('hex');
  }

  /** Closes the file, and deletes it if it cannot be resumed. */
  async leave(): Promise<void> {
    await this.settle().catch(() => undefined);
    await this.#handle.close().catch(() => undefined);
    if (this.known.bytes > 0) return;
    for (const end of ['.part', '.part.json']) await rm(`${this.#file}${end}`, { force: true });
  }

  async #flush(): Promise<void> {
    await this.#writing;
    const chunks = this.#buffered;
    this.#buffered = [];
    this.#bufferedBytes = 0;
    if (chunks.length === 0) return;
    this.#writing = writeChunks(this.#handle, chunks);
    // The next await throws the error; until then it must not count as an unhandled rejection.
    this.#writing.catch(() => undefined);
    for (const chunk of chunks) this.#hash.update(chunk);
  }
}

async function writeChunks(handle: FileHandle, chunks: Buffer[]): Promise<void> {
  const whole = chunks.reduce((sum, { length }) => sum + length, 0);
  const { bytesWritten } = await handle.writev(chunks);
  if (bytesWritten < whole) await writeAll(handle, Buffer.concat(chunks).subarray(bytesWritten));
}

/** Syncs the directory entries of a folder to the disk. */
export async function syncFolder(folder: string): Promise<void> {
  const handle = await open(folder, 'r');
  try {
    await handle.sync();
  } finally {
    await handle.close();
  }
}

/** Undefined if the file does not exist or is not valid JSON. */
export async function readJson(path: string): Promise<unknown> {
  try {
    return JSON.parse(await readFile(path, 'utf8'));
  } catch {
    return undefined;
  }
}

/** Size of a file in bytes; undefined if it does not exist. */
export async function sizeOfFile(path: string): Promise<number | undefined> {
  return stat(path).then(
    ({ size }) => size,
    () => undefined,
  );
}
