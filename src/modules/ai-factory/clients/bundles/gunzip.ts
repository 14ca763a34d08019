/** Unpacks a gzipped tar as a stream. Throws `ArchiveRefused` if the data is damaged, ambiguous or too large. */
import { open } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { createGunzip, type Gunzip } from 'node:zlib';
import type { UnpackLimits } from '../../bundles/archive-members.ts';
import { ArchiveRefused } from '../../bundles/archive-refused.ts';
import { StrictTarChecker } from './strict-tar.ts';

const CHUNK = 256 * 1024;
const GZIP = [0x1f, 0x8b, 0x08] as const;

/** Reports progress in compressed bytes. */
export type OnPacked = (readBytes: number, allBytes: number) => void;

/**
 * The bytes of the tar, after checking its structure and its compression ratio. Reads only as fast as the consumer.
 * Throws errors of the file system unchanged.
 */
export async function* unpackedTar(
  file: string,
  {
    budget,
    onPacked,
    signal,
  }: { readonly budget: UnpackLimits; readonly onPacked?: OnPacked; readonly signal: AbortSignal },
): AsyncGenerator<Buffer, void, undefined> {
  const handle = await open(file, 'r');
  try {
    const { size } = await handle.stat();
    const magic = Buffer.alloc(GZIP.length);
    await handle.read(magic, 0, magic.length, 0);
    if (!GZIP.every((byte, i) => magic[i] === byte)) throw notGzip(magic);
    const gunzip = createGunzip({ chunkSize: CHUNK });
    const packed = handle.createReadStream({ start: 0, highWaterMark: CHUNK, autoClose: false, signal });
    packed.on('error', (error) => gunzip.destroy(error));
    packed.pipe(gunzip);
    try {
      yield* checked(gunzip, size, { budget, ...(onPacked && { onPacked }) });
    } finally {
      packed.destroy();
      gunzip.destroy();
    }
  } finally {
    await handle.close();
  }
}

async function* checked(
  gunzip: Gunzip,
  size: number,
  { budget, onPacked }: { readonly budget: UnpackLimits; readonly onPacked?: OnPacked },
): AsyncGenerator<Buffer, void, undefined> {
  const tarChecker = new StrictTarChecker();
  let unpacked = 0;
  try {
    for await (const chunk of gunzip as AsyncIterable<Buffer>) {
      unpacked += chunk.length;
      const most = Math.max(budget.ratioFrom, gunzip.bytesWritten * budget.ratio);
      if (unpacked > most)
        throw new ArchiveRefused(
          'ratio',
          `the archive expands to more than ${budget.ratio} times its compressed size`,
        );
      tarChecker.push(chunk);
      onPacked?.(gunzip.bytesWritten, size);
      yield chunk;
    }
  } catch (error) {
    throw refusalOf(error);
  }
  if (gunzip.bytesWritten < size) throw dataBehind();
  tarChecker.end();
}

function notGzip(magic: Buffer): ArchiveRefused {
  const kinds: readonly (readonly [string, string])[] = [
    ['28b52f', 'zstd'],
    ['425a68', 'bzip2'],
    ['fd377a', 'xz'],
    ['504b03', 'zip'],
  ];
  const kind = kinds.find(([bytes]) => magic.toString('hex') === bytes)?.[1];
  return new ArchiveRefused(
    'not-gzip',
    `the archive is not compressed with gzip${kind === undefined ? '' : `, but with ${kind}`}`,
  );
}

/** Turns zlib's errors into `ArchiveRefused`; other errors stay unchanged. */
function refusalOf(error: unknown): unknown {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  if (code === 'Z_BUF_ERROR') return new ArchiveRefused('truncated', 'the archive is truncated');
  // The file does begin with a gzip header, so this is data after the first gzip member.
  if (error instanceof Error && error.message === 'incorrect header check') return dataBehind();
  if (code === 'Z_DATA_ERROR' || code === 'Z_NEED_DICT')
    return new ArchiveRefused('corrupt', `the archive is damaged (${(error as Error).message})`);
  return error;
}

function dataBehind(): ArchiveRefused {
  return new ArchiveRefused('data-after-end', 'the archive has extra data after the end of the gzip stream');
}

export function asStream(chunks: AsyncIterable<Buffer>): Readable {
  return Readable.from(chunks, { objectMode: false, highWaterMark: CHUNK });
}
