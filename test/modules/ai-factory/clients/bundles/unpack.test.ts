/** Unpacking gives the same files as tar, and rejects hostile archives with a reason. */
import { spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gunzipSync, gzipSync, zstdCompressSync } from 'node:zlib';
import { afterAll, describe, expect, it } from 'vitest';
import { DEFAULT_UNPACK_LIMITS } from '../../../../../src/modules/ai-factory/bundles/archive-members.ts';
import { unpackBundle } from '../../../../../src/modules/ai-factory/clients/bundles/unpack.ts';
import {
  bundle,
  END,
  gnuLongName,
  type MadeMember,
  member,
  pax,
  record,
  sealed,
  sha256,
  tar,
  tgz,
} from './tar-maker.ts';

const dir = mkdtempSync(join(tmpdir(), 'ns-unpack-'));
afterAll(() => rmSync(dir, { recursive: true, force: true }));

const signal = new AbortController().signal;
let count = 0;

/** A new folder for each archive, with `file` and the target `into`, which is two levels deep and does not exist. */
function place(archive: Buffer) {
  const home = join(dir, String((count += 1)));
  mkdirSync(home);
  const file = join(home, 'bundle.tar.gz');
  writeFileSync(file, archive);
  return { home, file, into: join(home, 'deep', 'into') };
}

async function unpack(archive: Buffer, how: Partial<Parameters<typeof unpackBundle>[2]> = {}) {
  const where = place(archive);
  const result = await unpackBundle(where.file, where.into, { signal, ...how });
  return { ...where, ...result };
}

/** All files and folders below, with their content. */
function below(folder: string): Record<string, string> {
  const found = readdirSync(folder, { recursive: true, withFileTypes: true });
  return Object.fromEntries(
    found
      .map((entry) => join(entry.parentPath, entry.name))
      .toSorted()
      .map((path) => [
        path.slice(folder.length + 1),
        statSync(path).isDirectory() ? 'folder' : readFileSync(path, 'utf8'),
      ]),
  );
}

const good: MadeMember = { name: 'good', body: 'good' };

describe('unpacking a bundle', () => {
  it('unpacks a bundle with its folder and checksum file, and normalizes the file permissions', async () => {
    const { into, files, root, hasInnerSums } = await unpack(bundle('2.4.0'));

    expect({ files, root, hasInnerSums }).toEqual({ files: 4, root: 'ai-factory-2.4.0', hasInnerSums: true });
    expect(below(into)).toMatchObject({
      'ai-factory-2.4.0': 'folder',
      'ai-factory-2.4.0/RELEASE': '2.4.0\n',
      'ai-factory-2.4.0/images/blob.bin': 'an image',
    });
    const modeOf = (path: string) => (statSync(join(into, path)).mode & 0o7777).toString(8);
    expect(
      ['', 'ai-factory-2.4.0/images', 'ai-factory-2.4.0/RELEASE', 'ai-factory-2.4.0/platform-setup.sh'].map(
        modeOf,
      ),
    ).toEqual(['755', '755', '644', '755']);
  });

  it.each<[string, Buffer, Record<string, string>]>([
    [
      'without a top-level folder',
      tgz(good, { name: 'scripts/run.sh', body: 'x' }),
      { good: 'good', scripts: 'folder', 'scripts/run.sh': 'x' },
    ],
    ['made with tar -C . .', tgz({ name: './' }, { name: './good', body: 'good' }), { good: 'good' }],
    [
      'with a GNU long name',
      tgz(good, gnuLongName(`${'d'.repeat(90)}/${'f'.repeat(90)}`), { name: 'cut', body: 'long' }),
      { good: 'good', ['d'.repeat(90)]: 'folder', [`${'d'.repeat(90)}/${'f'.repeat(90)}`]: 'long' },
    ],
    [
      'with a name that needs a PAX header',
      tgz(good, pax({ path: 'grün/ß' }), { name: 'gr_n', body: 'pax' }),
      { good: 'good', grün: 'folder', 'grün/ß': 'pax' },
    ],
    [
      'with a global comment, like the output of git archive',
      tgz(pax({ comment: 'f00' }, 'g'), good),
      { good: 'good' },
    ],
    [
      'in several gzip members',
      Buffer.concat([gzipSync(tar(good).subarray(0, 700)), gzipSync(tar(good).subarray(700))]),
      { good: 'good' },
    ],
    [
      'with folders that are only marked by a trailing slash',
      tgz(good, { name: 'a/', type: '0' }, pax({ path: 'b/' }), { name: 'b' }),
      { good: 'good', a: 'folder', b: 'folder' },
    ],
    ['with an empty file', tgz(good, { name: 'empty' }), { good: 'good', empty: '' }],
    ['with the same size in two headers', tgz(pax({ size: '4' }), good), { good: 'good' }],
  ])('unpacks an archive %s', async (_, archive, expected) => {
    expect(below((await unpack(archive)).into)).toEqual(expected);
  });

  it("unpacks the same files as the system's tar", async () => {
    const home = mkdtempSync(join(dir, 'made-'));
    mkdirSync(join(home, 'tree/docs'), { recursive: true });
    writeFileSync(join(home, 'tree/docs/a'), 'a'.repeat(3000));
    for (const format of ['gnu', 'pax', 'ustar']) {
      const made = spawnSync('tar', [
        '-C',
        home,
        `--format=${format}`,
        '-czf',
        join(home, 'made.tgz'),
        'tree',
      ]);
      expect(made.status).toBe(0);

      const { into } = await unpack(readFileSync(join(home, 'made.tgz')));

      expect(below(into)['tree/docs/a']).toBe('a'.repeat(3000));
    }
  });

  it('unpacks a bundle into an existing folder only if the folder is empty', async () => {
    const { file, into } = place(tgz(good));
    mkdirSync(into, { recursive: true });
    await unpackBundle(file, into, { signal });

    await expect(unpackBundle(file, into, { signal })).rejects.toThrow('already exists and is not empty');
    expect(below(into)).toEqual({ good: 'good' });
  });

  it('reports progress while unpacking a bundle', async () => {
    const seen: number[] = [];
    const archive = tgz(good, { name: 'zeros', body: Buffer.alloc(5_000_000) });

    await unpack(archive, { onPacked: (done, all) => seen.push(done / all) });

    expect(seen.length).toBeGreaterThan(5);
    expect(seen).toEqual(seen.toSorted((a, b) => a - b));
    expect(seen.at(-1)).toBe(1);
  });
});

const body = Buffer.from('x'.repeat(600));
const cut = (archive: Buffer, bytes: number) => archive.subarray(0, archive.length - bytes);
const zipped = tgz(good, { name: 'body', body });
/** Changes the last byte of the CRC. */
const wrongCrc = Buffer.from(zipped);
wrongCrc[zipped.length - 5]! ^= 0xff;
const wrongLength = Buffer.from(zipped);
wrongLength[zipped.length - 1]! ^= 0xff;
const wrongHeader = member(good);
wrongHeader[0]! ^= 1;
const goesOn = member(good);
goesOn.write('../x', 50);
const noUtf8 = member({ name: 'a?b', body: 'x' });
noUtf8[1] = 0xff;
sealed(noUtf8.subarray(0, 512));
const sums = (text: string) => tgz(good, { name: 'SHA256SUMS', body: text });

describe('refusing a malicious archive without leaving files behind', () => {
  it.each<[reason: string, what: string, Buffer]>([
    ['path-escape', '../', tgz(good, { name: '../out', body: 'x' })],
    ['path-escape', '.. in the middle', tgz(good, { name: 'a/../../out', body: 'x' })],
    ['path-escape', '.. at the end', tgz(good, { name: 'a/..', type: '5' })],
    ['path-escape', './..', tgz(good, { name: './../out', body: 'x' })],
    ['path-escape', 'in a PAX header', tgz(good, pax({ path: '../out' }), { name: 'fine', body: 'x' })],
    [
      'path-escape',
      'in a GNU long name',
      tgz(good, gnuLongName(`${'../'.repeat(40)}out`), { name: 'fine', body: 'x' }),
    ],
    ['path-escape', 'in the ustar prefix', tgz(good, { name: 'out', body: 'x', prefix: '..' })],
    ['absolute-path', '/etc', tgz(good, { name: '/etc/out', body: 'x' })],
    ['absolute-path', '//', tgz(good, { name: '//server/out', body: 'x' })],
    ['drive-path', 'C:', tgz(good, { name: 'C:out', body: 'x' })],
    ['backslash', '..\\', tgz(good, { name: '..\\out', body: 'x' })],
    ['control-character', 'a line feed', tgz(good, { name: 'a\nb', body: 'x' })],
    ['control-character', 'an escape', tgz(good, { name: 'a\u001b[2Jb', body: 'x' })],
    [
      'control-character',
      'a right-to-left override',
      tgz(good, pax({ path: 'a\u202egz.b' }), { name: 'x', body: 'x' }),
    ],
    ['control-character', 'a NUL by PAX', tgz(good, pax({ path: 'a\0b' }), { name: 'x', body: 'x' })],
    ['control-character', 'data after the end of the name', tgz(goesOn)],
    ['leading-dash', '-rf', tgz(good, { name: '-rf', body: 'x' })],
    ['leading-dash', 'in a folder', tgz(good, { name: 'a/--help', body: 'x' })],
    ['no-name', 'no name', tgz(good, { name: '', body: 'x' })],
    ['no-name', 'an empty part', tgz(good, { name: 'a//b', body: 'x' })],
    ['name-too-long', '300 characters', tgz(good, gnuLongName('n'.repeat(300)), { name: 'n', body: 'x' })],
    ['name-too-long', '400 folders', tgz(good, gnuLongName('n/'.repeat(400)), { name: 'n', body: 'x' })],
    ['not-utf8', 'invalid byte sequences', tgz(good, noUtf8)],
    ['duplicate', 'a file twice', tgz(good, good)],
    [
      'duplicate',
      'in two forms of Unicode',
      tgz(good, pax({ path: 'u\u0308' }), { name: 'u', body: 'x' }, pax({ path: '\u00fc' }), {
        name: 'u',
        body: 'x',
      }),
    ],
    ['duplicate', 'a folder twice', tgz(good, { name: 'a/' }, { name: 'a/' })],
    ['duplicate', 'once with ./', tgz(good, { name: './good', body: 'evil' })],
    ['file-as-folder', 'below a file', tgz(good, { name: 'good/x', body: 'x' })],
    ['file-as-folder', 'in place of a folder', tgz({ name: 'a/b', body: 'x' }, { name: 'a', body: 'x' })],
    [
      'mixed-roots',
      'beside the folder of the release',
      tgz({ name: 'ai-factory-1.0.0/a', body: 'x' }, { name: 'evil.sh', body: 'x' }),
    ],
    ['mixed-roots', 'two folders', tgz({ name: 'a/x', body: 'x' }, { name: 'b/x', body: 'x' })],
    ['link', 'a symbolic link', tgz(good, { name: 'l', type: '2', link: '/etc/passwd' })],
    ['link', 'a symbolic link inside', tgz(good, { name: 'l', type: '2', link: 'good' })],
    [
      'link',
      'a file through a link',
      tgz({ name: 'l', type: '2', link: '/tmp' }, { name: 'l/out', body: 'x' }),
    ],
    ['link', 'a hard link', tgz(good, { name: 'l', type: '1', link: 'good' })],
    ['link', 'a link with contents', tgz(good, { name: 'l', type: '2', link: 'good', body: 'x' })],
    ['device', 'a character device', tgz(good, { name: 'null', type: '3' })],
    ['device', 'a block device', tgz(good, { name: 'sda', type: '4' })],
    ['device', 'a pipe', tgz(good, { name: 'pipe', type: '6' })],
    ['unknown-kind', 'a volume label', tgz(good, { name: 'v', type: 'V' })],
    ['unknown-kind', 'a contiguous file', tgz(good, { name: 'c', type: '7', body: 'x' })],
    ['sparse', 'the old GNU format', tgz(good, { name: 's', type: 'S', magic: 'ustar  \0', body: 'x' })],
    [
      'sparse',
      'in a PAX header',
      tgz(good, pax({ 'GNU.sparse.major': '1', 'GNU.sparse.name': '../out' }), { name: 's', body: 'x' }),
    ],
    ['setuid', 'user', tgz(good, { name: 's', body: 'x', mode: 0o4755 })],
    ['setuid', 'group', tgz(good, { name: 's', body: 'x', mode: 0o2755 })],
    ['empty', 'nothing', tgz()],
    ['empty', 'a folder', tgz({ name: 'a/' })],
    ['not-gzip', 'a plain tar', tar(good)],
    ['not-gzip', 'zstd', zstdCompressSync(tar(good))],
    ['not-gzip', 'no bytes', Buffer.alloc(0)],
    ['not-tar', 'text', gzipSync('hello '.repeat(200))],
    ['not-tar', 'a damaged header', tgz(good, wrongHeader)],
    ['not-tar', 'the V7 tar format', tgz({ ...good, magic: '\0\0\0\0\0\0\0\0' })],
    ['truncated', 'a truncated gzip trailer', cut(zipped, 4)],
    ['truncated', 'a truncated gzip stream', cut(zipped, 40)],
    [
      'truncated',
      'a tar archive truncated in a file',
      gzipSync(cut(tar(good, { name: 'body', body }), 1024 + 512)),
    ],
    [
      'truncated',
      'a tar archive truncated in a header',
      gzipSync(cut(tar(good, { name: 'body', body }), 1024 + 1024 + 100)),
    ],
    ['truncated', 'a size without any data', gzipSync(member({ ...good, size: 99_999 }))],
    ['corrupt', 'wrong CRC', wrongCrc],
    ['corrupt', 'wrong length', wrongLength],
    ['no-end-mark', 'no end-of-archive marker', gzipSync(member(good))],
    [
      'no-end-mark',
      'half an end-of-archive marker',
      gzipSync(Buffer.concat([member(good), Buffer.alloc(512)])),
    ],
    ['data-after-end', 'data after the gzip stream', Buffer.concat([zipped, Buffer.from('more')])],
    ['data-after-end', 'zeros after the gzip stream', Buffer.concat([zipped, Buffer.alloc(8)])],
    [
      'data-after-end',
      'a second tar',
      gzipSync(Buffer.concat([tar(good), tar({ name: 'second', body: 'x' })])),
    ],
    ['ambiguous-header', 'PAX: a global path', tgz(pax({ path: '../out' }, 'g'), good)],
    ['ambiguous-header', 'PAX: a global size', tgz(pax({ size: '0' }, 'g'), good)],
    ['ambiguous-header', 'PAX: another size', tgz(pax({ size: '0' }), { name: 'body', body })],
    ['ambiguous-header', 'PAX: an invalid size', tgz(pax({ size: '0x4' }), good)],
    ['ambiguous-header', 'PAX: a link target on a regular file', tgz(pax({ linkpath: '/etc' }), good)],
    [
      'ambiguous-header',
      'PAX: a record with the wrong length',
      tgz(member({ name: 'p', type: 'x', body: `99${record('path', 'a').slice(1)}` }), good),
    ],
    [
      'ambiguous-header',
      'PAX: two paths',
      tgz(member({ name: 'p', type: 'x', body: record('path', 'a') + record('path', 'b') }), good),
    ],
    ['ambiguous-header', 'PAX twice', tgz(pax({ path: 'a' }), pax({ path: 'b' }), good)],
    ['ambiguous-header', 'a PAX header without an entry', tgz(good, pax({ path: 'a' }))],
    ['ambiguous-header', 'a long name and a path', tgz(gnuLongName('a'), pax({ path: 'b' }), good)],
    ['ambiguous-header', 'a folder with contents', tgz(good, { name: 'a', type: '5', body })],
    [
      'ambiguous-header',
      'a file with a trailing slash in its name',
      tgz(good, { name: 'a/', type: '0', body }),
    ],
    [
      'ambiguous-header',
      'a file with a trailing slash only in its PAX name',
      tgz(good, pax({ path: 'a/' }), { name: 'a', body }),
    ],
    [
      'ambiguous-header',
      'a long name in an obsolete format',
      tgz(good, member({ name: 'a', type: 'N', body: 'b\0' }), { name: 'c', body: 'x' }),
    ],
    ['ambiguous-header', 'a negative size', tgz({ ...good, size: '-0000000004' })],
    ['ambiguous-header', 'a negative binary size', tgz({ ...good, size: '\u00ff'.repeat(12) })],
    [
      'ambiguous-header',
      'an oversized extended header',
      tgz(member({ name: 'p', type: 'x', size: 100_000 }), good),
    ],
    ['inner-checksum', 'another file', sums(`${sha256('bad')}  good\n`)],
    ['inner-checksum', 'a file that is not there', sums(`${sha256('good')}  good\n${sha256('x')}  gone\n`)],
    ['inner-checksum', 'an invalid checksum file', sums('see our site\n')],
  ])('refuses a malicious archive with the error code %s (case: %s)', async (reason, _, archive) => {
    const { home, file, into } = place(archive);

    await expect(unpackBundle(file, into, { signal })).rejects.toMatchObject({
      name: 'ArchiveRefused',
      reason,
      retryable: false,
    });

    expect(readdirSync(home)).toEqual(['bundle.tar.gz']);
    expect(existsSync(join(dirname(home), 'out'))).toBe(false);
  });

  it.each<[string, Buffer, Partial<typeof DEFAULT_UNPACK_LIMITS>]>([
    ['too-many-members', tgz(good, { name: 'b' }, { name: 'c' }), { members: 2 }],
    ['too-large', tgz(good, { name: 'big', body }), { bytes: 600 }],
    ['too-large', gzipSync(member({ ...good, size: '77777777777' })), { bytes: 2 ** 30 }],
    ['ratio', tgz(good, { name: 'zeros', body: Buffer.alloc(4 * 2 ** 20) }), { ratioFrom: 2 ** 20 }],
  ])(
    'reports the error code %s for an archive that exceeds an unpacking limit',
    async (reason, archive, budget) => {
      const { home, file, into } = place(archive);

      await expect(
        unpackBundle(file, into, { signal, budget: { ...DEFAULT_UNPACK_LIMITS, ...budget } }),
      ).rejects.toMatchObject({ reason });

      expect(readdirSync(home)).toEqual(['bundle.tar.gz']);
    },
  );

  it('keeps an existing empty target folder when an archive is refused', async () => {
    const { file, into } = place(tgz({ name: '../out', body: 'x' }));
    mkdirSync(into, { recursive: true });

    await expect(unpackBundle(file, into, { signal })).rejects.toMatchObject({ reason: 'path-escape' });

    expect(readdirSync(dirname(into))).toEqual(['into']);
    expect(readdirSync(into)).toEqual([]);
  });
});

describe('unpacking a valid archive under difficult conditions', () => {
  it('leaves no files behind when unpacking is aborted', async () => {
    const stop = new AbortController();
    const { home, file, into } = place(tgz(good, { name: 'zeros', body: Buffer.alloc(9_000_000) }));

    const unpacking = unpackBundle(file, into, {
      signal: stop.signal,
      onPacked: () => stop.abort(new Error('enough')),
    });

    await expect(unpacking).rejects.toThrow('enough');
    expect(readdirSync(home)).toEqual(['bundle.tar.gz']);
  });

  it('reports a retryable error if the disk is too full to unpack the archive', async () => {
    const { home, file, into } = place(tgz(good));

    await expect(
      unpackBundle(file, into, { signal, reserve: Number.MAX_SAFE_INTEGER }),
    ).rejects.toMatchObject({
      name: 'BundleError',
      retryable: true,
    });
    expect(readdirSync(home)).toEqual(['bundle.tar.gz']);
  });

  it('does not touch a folder that another process is unpacking into', async () => {
    const { file, into } = place(tgz(good));
    mkdirSync(`${into}.partial`, { recursive: true });

    await expect(unpackBundle(file, into, { signal })).rejects.toThrow(
      'If no such process is running, remove that folder',
    );
    expect(existsSync(`${into}.partial`)).toBe(true);
  });

  it('accepts an archive with extra padding in its end-of-archive marker', async () => {
    const padded = gzipSync(Buffer.concat([gunzipSync(tgz(good)), END, END]));

    expect(below((await unpack(padded)).into)).toEqual({ good: 'good' });
  });
});
