/** Archive bombs are rejected with bounded memory, without killing the process or leaving files behind. */
import { execFile } from 'node:child_process';
import { createWriteStream, mkdirSync, mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { createGzip, gzipSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { END, member, tar } from './tar-maker.ts';
import type { Ended } from './unpack-process.ts';

const dir = mkdtempSync(join(tmpdir(), 'ns-bombs-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const PROCESS = join(import.meta.dirname, 'unpack-process.ts');
/**
 * An empty Node process takes 60 to 75 MB, and the buffers between file, zlib and disk a few times 512 KiB. Holding a bomb
 * in memory would take a gigabyte.
 */
const MOST_MB = 200;

/** A stream of zeros. */
function* zeros(bytes: number): Generator<Buffer> {
  const chunk = Buffer.alloc(1024 * 1024);
  for (let left = bytes; left > 0; left -= chunk.length) yield chunk.subarray(0, left);
}

function* manyMembers(count: number): Generator<Buffer> {
  for (let i = 0; i < count; i += 100)
    yield Buffer.concat(Array.from({ length: 100 }, (_, j) => member({ name: `f${i + j}` })));
  yield END;
}

function* oneFile(bytes: number): Generator<Buffer> {
  yield member({ name: 'zeros', size: bytes });
  yield* zeros(bytes);
  yield END;
}

/** Bombs by name. */
const GIB = 1024 ** 3;
const bombs: Readonly<Record<string, () => Generator<Buffer>>> = {
  '1 GiB of zeros': () => oneFile(GIB),
  '200,000 files': () => manyMembers(200_000),
  'a nested archive': function* () {
    const inner = gzipSync(tar({ name: 'zeros', body: Buffer.alloc(100 * 1024 * 1024) }));
    yield member({ name: 'inner.tar.gz', body: gzipSync(inner) });
    yield END;
  },
  'a file name of 1 GiB': function* () {
    yield member({ name: 'l', type: 'L', size: GIB });
    yield* zeros(GIB);
  },
  'an endless end-of-archive marker': function* () {
    yield tar({ name: 'a', body: 'a' });
    yield* zeros(GIB);
  },
};

describe('decompression bombs', () => {
  it.each<[bomb: string, reason: string | undefined]>([
    ['1 GiB of zeros', 'ratio'],
    ['200,000 files', 'too-many-members'],
    ['a file name of 1 GiB', 'ambiguous-header'],
    ['an endless end-of-archive marker', 'ratio'],
    // The inner archive is not unpacked.
    ['a nested archive', undefined],
  ])(
    'handles an archive with %s without crashing, exceeding the memory limit or leaving files behind',
    async (bomb, reason) => {
      const home = join(dir, bomb.replaceAll(/\W/g, '-'));
      mkdirSync(home);
      const file = join(home, 'bomb.tar.gz');
      await pipeline(Readable.from(bombs[bomb]!()), createGzip({ level: 1 }), createWriteStream(file));

      const { stdout } = await promisify(execFile)(process.execPath, [PROCESS, file, join(home, 'into')]);

      const ended = JSON.parse(stdout) as Ended;
      expect(ended.reason).toBe(reason);
      expect(ended.rssMb).toBeLessThan(MOST_MB);
      expect(readdirSync(home)).toEqual(reason === undefined ? ['bomb.tar.gz', 'into'] : ['bomb.tar.gz']);
    },
  );
});
