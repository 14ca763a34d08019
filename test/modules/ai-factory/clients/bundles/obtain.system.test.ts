/** Downloading, verifying and storing bundles from a local mirror, including interrupted downloads. */
import { randomBytes } from 'node:crypto';
import {
  existsSync,
  lstatSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { BundleRequest, ObtainedBundle } from '../../../../../src/modules/ai-factory/bundles/bundle.ts';
import {
  type BundleSettings,
  openBundles,
} from '../../../../../src/modules/ai-factory/clients/bundles/bundles.ts';
import { freeBytes } from '../../../../../src/modules/ai-factory/clients/bundles/unpack.ts';
import { answer, cutAfter, type MirrorServer, type Oddity, startMirror } from '../../support/mirror.ts';
import { makeSigners, type Signers } from '../../support/signers.ts';
import { bundle, sha256, tgz } from './tar-maker.ts';

let mirror: MirrorServer;
let signers: Signers;
let dir: string;
let opened: ReturnType<typeof openBundles>[] = [];

beforeAll(async () => {
  [mirror, signers] = await Promise.all([startMirror(), makeSigners()]);
});
afterAll(() => mirror.stop());
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'ns-bundles-'));
  mirror.files.clear();
  mirror.requests.length = 0;
});
afterEach(() => {
  for (const one of opened) one.close();
  opened = [];
  rmSync(dir, { recursive: true, force: true });
});

const silent = new AbortController().signal;
const noProgress = () => undefined;

const HERE = { 'downloads.test': '127.0.0.1', 'other.test': '127.0.0.1' };

function open(more: Partial<BundleSettings> = {}) {
  const bundles = openBundles({
    dir,
    channel: {
      products: ['AI Factory'],
      lists: [],
      senders: [],
      hosts: [mirror.host, 'other.test', `other.test:${mirror.port}`],
      bundle: 'ai-factory-{version}.tar.gz',
      dkim: [],
      ...signers.pinned,
    },
    ca: mirror.ca,
    addresses: HERE,
    reserve: 0,
    pauseMs: () => 0,
    ...more,
  });
  opened.push(bundles);
  return bundles;
}

function pathOf(version: string): string {
  return `/${version}/ai-factory-${version}.tar.gz`;
}

/** Puts an unsigned release on the mirror. */
function publish(version: string, archive = bundle(version)): Buffer {
  mirror.files.set(pathOf(version), archive);
  return archive;
}

/** Adds `SHA256SUMS` and its signature. */
async function signSums(version: string, how: 'pgp' | 'minisign' = 'pgp', who: 'team' | 'stranger' = 'team') {
  const archive = mirror.files.get(pathOf(version))!;
  const sums = Buffer.from(`${sha256(archive)}  ai-factory-${version}.tar.gz\n`);
  mirror.files.set(`/${version}/SHA256SUMS`, sums);
  const end = how === 'pgp' ? 'asc' : 'minisig';
  mirror.files.set(`/${version}/SHA256SUMS.${end}`, await signers[who][how](sums));
}

function requestFor(version: string, more: Partial<BundleRequest> = {}): BundleRequest {
  return { version, url: mirror.url(pathOf(version)), saidBy: 'unsigned mail', signatureUrls: [], ...more };
}

async function obtain(wish: BundleRequest, more: Partial<BundleSettings> = {}) {
  return (await open(more).obtain(wish, noProgress, silent)) as ObtainedBundle;
}

const archiveRequests = (version: string) => mirror.requests.filter(({ path }) => path === pathOf(version));

describe('downloading a bundle that can be verified', () => {
  it("keeps the vendor's spelling of the version in the name of the archive", async () => {
    publish('2027.01.1');
    await signSums('2027.01.1');

    expect(await obtain(requestFor('2027.01.1', { version: '2027.1.1' }))).toMatchObject({
      state: 'verified',
      archive: join(dir, '2027.1.1/ai-factory-2027.01.1.tar.gz'),
    });
  });

  it.each(['pgp', 'minisign'] as const)('verifies a bundle with a signed checksum file (%s)', async (how) => {
    const archive = publish('2.4.0');
    await signSums('2.4.0', how);

    const got = await obtain(requestFor('2.4.0', { sha256: sha256(archive) }));

    expect(got).toMatchObject({
      state: 'verified',
      version: '2.4.0',
      bytes: archive.length,
      sha256: sha256(archive),
      files: 4,
    });
    expect(got.signedBy).toMatch(how === 'pgp' ? /^PGP [0-9A-F]{40}$/ : /^minisign [0-9A-F]{16}$/);
    expect(got.path).toBe(join(dir, '2.4.0/content/ai-factory-2.4.0'));
    expect(readFileSync(join(got.path!, 'RELEASE'), 'utf8')).toBe('2.4.0\n');
    expect(readFileSync(got.archive!)).toEqual(archive);
  });

  it.each(['pgp', 'minisign'] as const)(
    'verifies a bundle with a signature of the archive itself (%s)',
    async (how) => {
      const archive = publish('2.4.0');
      mirror.files.set(
        `${pathOf('2.4.0')}.${how === 'pgp' ? 'asc' : 'minisig'}`,
        await signers.team[how](archive),
      );

      expect(await obtain(requestFor('2.4.0'))).toMatchObject({ state: 'verified' });
    },
  );

  it.each(['signed mail', 'person'] as const)(
    'verifies a bundle against a checksum from this source: %s',
    async (saidBy) => {
      const archive = publish('2.4.0');

      const got = await obtain(requestFor('2.4.0', { saidBy, sha256: sha256(archive) }));

      expect(got).toMatchObject({ state: 'verified' });
      expect(got.signedBy).toBeUndefined();
    },
  );

  it('stores a bundle without world-readable files or temporary files', async () => {
    const archive = publish('2.4.0');
    await obtain(requestFor('2.4.0', { saidBy: 'person', sha256: sha256(archive) }));

    const folder = join(dir, '2.4.0');
    expect(readdirSync(folder).toSorted()).toEqual(['ai-factory-2.4.0.tar.gz', 'bundle.json', 'content']);
    expect(readdirSync(dir).toSorted()).toEqual(['2.4.0', 'latest']);
    expect(
      [folder, join(folder, 'ai-factory-2.4.0.tar.gz')].map((path) =>
        (statSync(path).mode & 0o7777).toString(8),
      ),
    ).toEqual(['750', '640']);
  });

  it('downloads the checksum file and signature from the links in the mail, including their query strings', async () => {
    const archive = publish('2.4.0');
    const sums = Buffer.from(sha256(archive));
    mirror.files.set('/sums/x.sha256', sums);
    mirror.files.set('/sums/x.sha256.asc', await signers.team.pgp(sums));

    const got = await obtain(
      requestFor('2.4.0', {
        url: `${mirror.url(pathOf('2.4.0'))}?sig=hush`,
        checksumUrl: mirror.url('/sums/x.sha256?sig=hush'),
        signatureUrls: [mirror.url('/sums/x.sha256.asc?sig=hush')],
      }),
    );

    expect(got).toMatchObject({ state: 'verified' });
    expect(readFileSync(join(dir, '2.4.0/bundle.json'), 'utf8')).not.toContain('hush');
  });
});

describe('downloading a bundle that cannot be verified', () => {
  it('leaves a bundle unverified if its checksum comes only from an unsigned mail, and does not point `latest` to it', async () => {
    const archive = publish('2.4.0');

    const got = await obtain(requestFor('2.4.0', { sha256: sha256(archive) }));

    expect(got).toMatchObject({ state: 'unverified', files: 4 });
    expect(got.why).toBe(
      'the checksum of the bundle matches the one from the mail, but no trusted signature confirms it',
    );
    expect(existsSync(join(dir, 'latest'))).toBe(false);
  });

  it('leaves a bundle unverified if there is no checksum or signature', async () => {
    publish('2.4.0');

    expect((await obtain(requestFor('2.4.0'))).why).toBe('no checksum or signature was found for the bundle');
  });

  it('verifies an unverified bundle once a signature is published, without downloading it again', async () => {
    publish('2.4.0');
    const wish = requestFor('2.4.0');
    const first = await obtain(wish);
    await signSums('2.4.0');

    const second = await obtain(wish);

    expect([first.state, second.state]).toEqual(['unverified', 'verified']);
    expect(archiveRequests('2.4.0')).toHaveLength(1);
    expect(existsSync(join(second.path!, 'RELEASE'))).toBe(true);
  });
});

describe('refusing a bundle and keeping only the reason', () => {
  const inside = (version: string) => readdirSync(join(dir, version));

  it('downloads a bundle twice if it does not match the announced checksum, then refuses it until a new download is requested', async () => {
    publish('2.4.0');
    const wish = requestFor('2.4.0', { sha256: 'f'.repeat(64) });

    const got = await obtain(wish);
    const again = await obtain(wish);

    expect(got).toMatchObject({ state: 'refused', reason: 'checksum' });
    expect(got.why).toContain(`according to the mail it should be ${'f'.repeat(64)}`);
    expect(again).toEqual(got);
    expect(archiveRequests('2.4.0')).toHaveLength(2);
    expect(inside('2.4.0')).toEqual(['bundle.json']);

    await obtain({ ...wish, again: true });
    expect(archiveRequests('2.4.0')).toHaveLength(4);
  });

  it('refuses a bundle that does not match the signed checksum file, even if it matches the checksum in the mail', async () => {
    publish('2.4.0', bundle('2.4.0', 'good'));
    await signSums('2.4.0');
    const other = publish('2.4.0', bundle('2.4.0', 'evil'));

    const got = await obtain(requestFor('2.4.0', { sha256: sha256(other), saidBy: 'signed mail' }));

    expect(got).toMatchObject({ state: 'refused', reason: 'checksum' });
    expect(got.why).toContain('according to SHA256SUMS');
  });

  it('refuses a bundle that is signed with an untrusted key that has the same name as the trusted key', async () => {
    publish('2.4.0');
    await signSums('2.4.0', 'pgp', 'stranger');

    const got = await obtain(requestFor('2.4.0'));

    expect(got).toMatchObject({ state: 'refused', reason: 'signature' });
    expect(got.why).toMatch(
      /SHA256SUMS is signed with the PGP key [0-9A-F]{16}, which is not a trusted key$/,
    );
  });

  it('refuses a bundle whose signature belongs to a different file', async () => {
    publish('2.4.0');
    await signSums('2.4.0');
    mirror.files.set('/2.4.0/SHA256SUMS.asc', await signers.team.pgp(Buffer.from('something else')));

    expect(await obtain(requestFor('2.4.0'))).toMatchObject({ state: 'refused', reason: 'signature' });
  });

  it('refuses a malicious archive even if it is signed', async () => {
    publish('2.4.0', tgz({ name: '../out', body: 'x' }));
    await signSums('2.4.0');

    const got = await obtain(requestFor('2.4.0'));

    expect(got).toMatchObject({ state: 'refused', reason: 'path-escape' });
    expect(got.path).toBeUndefined();
    expect(inside('2.4.0')).toEqual(['bundle.json']);
  });

  it('refuses a signed old release that is offered as a new release', async () => {
    const old = publish('2.4.0', bundle('2.3.9'));
    mirror.files.set(`${pathOf('2.4.0')}.asc`, await signers.team.pgp(old));

    expect(await obtain(requestFor('2.4.0'))).toMatchObject({
      state: 'refused',
      reason: 'other-version',
      why: 'the archive contains a different release, 2.3.9',
    });
  });
});

describe('the bundle store', () => {
  it('returns an already verified bundle from disk without network access, even if the request gives a different checksum', async () => {
    const archive = publish('2.4.0');
    const got = await obtain(requestFor('2.4.0', { saidBy: 'person', sha256: sha256(archive) }));
    mirror.requests.length = 0;

    const again = await obtain(requestFor('2.4.0', { sha256: 'e'.repeat(64) }));

    expect(again).toEqual(got);
    expect(await open().held('2.4.0')).toEqual(got);
    expect(mirror.requests).toEqual([]);
  });

  it('returns nothing for a bundle that has not been downloaded, and throws for an invalid version', async () => {
    expect(await open().held('2.4.0')).toBeUndefined();
    await expect(open().held('../2.4.0')).rejects.toThrow('is not a valid version');
  });

  it('downloads a stored bundle again if its archive was truncated', async () => {
    const archive = publish('2.4.0');
    const wish = requestFor('2.4.0', { saidBy: 'person', sha256: sha256(archive) });
    const { archive: path = '' } = await obtain(wish);
    writeFileSync(path, 'short');

    expect(await obtain(wish)).toMatchObject({ state: 'verified' });
    expect(readFileSync(path)).toEqual(archive);
  });

  it('points `latest` to the highest version that is not a pre-release', async () => {
    for (const version of ['2.4.0', '2.10.0', '2.9.1', '3.0.0-rc1']) {
      const archive = publish(version);
      await obtain(requestFor(version, { saidBy: 'person', sha256: sha256(archive) }));
    }

    expect(readlinkSync(join(dir, 'latest'))).toBe('2.10.0');
    expect(lstatSync(join(dir, 'latest')).isSymbolicLink()).toBe(true);
  });

  it('keeps the newest bundles and the latest download when it deletes old bundles', async () => {
    for (const version of ['2.4.0', '2.4.2', '2.4.3', '2.4.1']) {
      const archive = publish(version);
      await obtain(requestFor(version, { saidBy: 'person', sha256: sha256(archive) }), { keep: 2 });
    }

    expect(readdirSync(dir).toSorted()).toEqual(['2.4.1', '2.4.2', '2.4.3', 'latest']);
  });

  it('keeps a partial download for a week, and leaves no files for an unavailable bundle', async () => {
    const monthAgo = new Date(Date.now() - 30 * 86_400_000);
    for (const [version, at] of [
      ['2.3.0', monthAgo],
      ['2.3.1', new Date()],
    ] as const) {
      const folder = join(dir, version);
      mkdirSync(folder);
      writeFileSync(join(folder, 'x.part'), 'half');
      for (const place of [join(folder, 'x.part'), folder]) utimesSync(place, at, at);
    }

    expect(await obtain(requestFor('9.9.9'))).toMatchObject({ state: 'absent' });

    expect(readdirSync(dir)).toEqual(['2.3.1']);
  });

  it('lets only one process lock a bundle, and takes over the lock of a dead process', async () => {
    const archive = publish('2.4.0');
    const wish = requestFor('2.4.0', { saidBy: 'person', sha256: sha256(archive) });
    let release = () => {};
    mirror.odd(pathOf('2.4.0'), (_request, _response, usual) => (release = usual));
    const first = obtain(wish);
    await expect.poll(() => archiveRequests('2.4.0').length).toBe(1);

    await expect(obtain(wish)).rejects.toMatchObject({
      retryable: true,
      message: expect.stringContaining('another process is working on'),
    });
    release();
    expect(await first).toMatchObject({ state: 'verified' });

    rmSync(join(dir, '2.4.0'), { recursive: true });
    writeFileSync(
      join(dir, '.2.4.0.lock'),
      JSON.stringify({ host: (await import('node:os')).hostname(), pid: 2 ** 22 + 1, id: 'x' }),
    );
    expect(await obtain(wish)).toMatchObject({ state: 'verified' });
  });
});

describe('invalid download requests', () => {
  it.each<[string, (version: string) => Partial<BundleRequest>, string]>([
    ['an invalid URL', () => ({ url: 'downloads' }), 'is not a valid URL'],
    [
      'a different version in the file name',
      () => ({ url: mirror.url(pathOf('2.4.1')) }),
      'does not have the file name of the 2.4.0 bundle',
    ],
    [
      'a path in the name',
      () => ({ url: mirror.url('/x/..%2fai-factory-2.4.0.tar.gz') }),
      'does not have the file name',
    ],
    ['another file', () => ({ url: mirror.url('/2.4.0/evil.tar.gz') }), 'does not have the file name'],
  ])('rejects a download request with %s', async (_, more, words) => {
    await expect(obtain(requestFor('2.4.0', more('2.4.0')))).rejects.toMatchObject({
      retryable: false,
      message: expect.stringContaining(words),
    });
    expect(mirror.requests).toEqual([]);
  });

  it.each<[string, () => string]>([
    ['not one of the allowed hosts', () => `https://evil.test:${mirror.port}`],
    ['not one of the allowed hosts', () => 'https://downloads.test'],
    ['does not use https', () => `http://${mirror.host}`],
    ['user name or password', () => `https://u:p@${mirror.host}`],
    ['is an IP address', () => `https://127.0.0.1:${mirror.port}`],
    ['is an IP address', () => `https://[::1]:${mirror.port}`],
  ])('refuses an invalid bundle link, and gives the reason "%s"', async (words, origin) => {
    const got = await obtain(requestFor('2.4.0', { url: `${origin()}${pathOf('2.4.0')}` }));

    expect(got).toMatchObject({ state: 'refused', reason: 'place', why: expect.stringContaining(words) });
    expect(mirror.requests).toEqual([]);
  });

  // Only loopback addresses, so that nothing leaves this machine if the check breaks.
  it.each(['127.0.0.1', '::1', '::ffff:127.0.0.1'])(
    'refuses a download host that resolves to %s',
    async (address) => {
      publish('2.4.0');

      const got = await obtain(requestFor('2.4.0'), {
        addresses: {},
        resolve: async () => [address],
      });

      expect(got).toMatchObject({
        state: 'refused',
        reason: 'place',
        why: expect.stringContaining(`resolves to ${address}`),
      });
      expect(mirror.requests).toEqual([]);
    },
  );
});

describe('downloading from an unreliable mirror', () => {
  // Large compared with the data in transit when a connection breaks.
  const big = bundle('2.4.0', randomBytes(4_000_000));
  const checksum = sha256(big);
  const good = () => requestFor('2.4.0', { saidBy: 'person', sha256: checksum });
  beforeEach(() => void publish('2.4.0', big));
  const cut = (bytes: number, headers?: Record<string, string>) => cutAfter(bytes, headers)(big);
  const half = Math.floor(big.length / 2);

  it('resumes the download with Range and If-Range after the mirror closes the connection', async () => {
    mirror.odd(pathOf('2.4.0'), cut(half), cut(500_000));

    expect(await obtain(good())).toMatchObject({ state: 'verified' });

    const [first, second, third] = archiveRequests('2.4.0');
    expect(first).toMatchObject({ range: undefined, acceptEncoding: 'identity' });
    expect(second?.range).toMatch(/^bytes=\d+-$/);
    expect(second?.ifRange).toMatch(/^"[0-9a-f]{16}"$/);
    expect(Number(third?.range?.match(/\d+/)?.[0])).toBeGreaterThan(Number(second?.range?.match(/\d+/)?.[0]));
  });

  it('restarts the download if the mirror closes the connection and sent no ETag', async () => {
    mirror.odd(pathOf('2.4.0'), cut(half, { etag: 'W/"weak"' }));

    expect(await obtain(good())).toMatchObject({ state: 'verified' });
    expect(archiveRequests('2.4.0').map(({ range }) => range)).toEqual([undefined, undefined]);
  });

  it('fails if the mirror keeps closing the connection, and resumes the download on the next call', async () => {
    mirror.odd(pathOf('2.4.0'), cut(half), ...Array.from({ length: 5 }, () => cut(0)));
    await expect(obtain(good())).rejects.toMatchObject({ name: 'BundleError', retryable: true });

    expect(await obtain(good())).toMatchObject({ state: 'verified' });
    expect(archiveRequests('2.4.0').at(-1)?.range).toMatch(/^bytes=\d+-$/);
  });

  it('repeats a download request after a timeout if the mirror stalls', async () => {
    const stall: Oddity = (_request, response) => {
      response.writeHead(200, { 'content-length': big.length });
      response.write(big.subarray(0, 100));
    };
    mirror.odd(pathOf('2.4.0'), stall);

    expect(await obtain(good(), { silentMs: 300 })).toMatchObject({ state: 'verified' });
  });

  it('restarts the download if the file changes on the mirror', async () => {
    const old = bundle('2.4.0', Buffer.alloc(2_000_000, 'old'));
    mirror.odd(pathOf('2.4.0'), cutAfter(half)(old));

    expect(await obtain(good())).toMatchObject({ state: 'verified' });
  });

  it.each<[string, () => Oddity]>([
    [
      'a different range than requested',
      () => answer(206, { 'content-range': `bytes 0-${big.length - 1}/${big.length}` }, big),
    ],
    ['no Content-Range header', () => answer(206, {}, big)],
    [
      'part of a different file',
      () =>
        answer(
          206,
          { etag: '"other"', 'content-range': `bytes ${half}-${big.length - 1}/${big.length}` },
          big.subarray(half),
        ),
    ],
    ['status 416', () => answer(416, { 'content-range': 'bytes */10' })],
    [
      'a part that ends early',
      () =>
        answer(
          206,
          { 'content-range': `bytes ${half}-${half + 9}/${big.length}` },
          big.subarray(half, half + 10),
        ),
    ],
  ])('restarts the download if the mirror answers a range request with %s', async (_, lie) => {
    mirror.odd(pathOf('2.4.0'), cut(half), lie());

    expect(await obtain(good())).toMatchObject({ state: 'verified' });
  });

  it('downloads the whole file again if wrong bytes in a range make the checksum fail', async () => {
    const lie: Oddity = (request, response) => {
      const from = Number(request.headers.range?.match(/\d+/)?.[0]);
      response.writeHead(206, {
        etag: String(request.headers['if-range']),
        'content-range': `bytes ${from}-${big.length - 1}/${big.length}`,
      });
      response.end(Buffer.alloc(big.length - from, 'lie'));
    };
    mirror.odd(pathOf('2.4.0'), cut(half), lie);

    expect(await obtain(good())).toMatchObject({ state: 'verified' });
    expect(archiveRequests('2.4.0').map(({ range }) => range !== undefined)).toEqual([false, true, false]);
  });

  it('treats a download that is shorter than its Content-Length as interrupted, and one that is longer as a different file', async () => {
    mirror.odd(
      pathOf('2.4.0'),
      (_request, response) => {
        response.writeHead(200, { 'content-length': big.length + 10 });
        response.write(big);
        response.socket?.end();
      },
      answer(200, { 'content-length': String(big.length - 10) }, big.subarray(0, big.length - 10)),
    );

    expect(await obtain(good())).toMatchObject({ state: 'verified' });
    expect(archiveRequests('2.4.0')).toHaveLength(3);
  });

  it('stores the bytes unchanged if the mirror declares gzip as the content encoding', async () => {
    mirror.odd(pathOf('2.4.0'), answer(200, { 'content-encoding': 'gzip' }, big));

    expect(await obtain(good())).toMatchObject({ state: 'verified' });
  });

  it('reports a bundle as absent until the mirror has it, and then downloads it', async () => {
    mirror.odd(pathOf('2.4.0'), answer(404));

    const got = await open().obtain(good(), noProgress, silent);

    expect(got).toMatchObject({ state: 'absent', againInMs: 600_000 });
    expect(await obtain(good())).toMatchObject({ state: 'verified' });
  });

  it('treats a web page with status 200 as a missing bundle', async () => {
    const page = answer(200, { 'content-type': 'text/html; charset=utf-8' }, '<p>Not found</p>');
    for (const path of ['/2.4.0/SHA256SUMS', `${pathOf('2.4.0')}.asc`]) mirror.odd(path, page);
    expect(await obtain(good())).toMatchObject({ state: 'verified' });

    mirror.odd(pathOf('2.4.1'), page);
    expect(await obtain(requestFor('2.4.1', { sha256: sha256(big) }))).toMatchObject({ state: 'absent' });
  });

  it.each<[string, Oddity]>([
    [
      'downloads too slowly',
      (_request, response) => {
        const drip = setInterval(() => response.write('a'), 20);
        response.writeHead(200).on('close', () => clearInterval(drip));
      },
    ],
    ['is temporarily unavailable', answer(503)],
  ])('verifies the bundle later, without downloading it again, if the checksum file %s', async (_, odd) => {
    mirror.odd('/2.4.0/SHA256SUMS', odd);
    await expect(obtain(good(), { smallMs: 500 })).rejects.toMatchObject({ retryable: true });
    expect(readdirSync(join(dir, '2.4.0'))).toEqual([expect.stringMatching(/\.unchecked$/)]);

    expect(await obtain(good())).toMatchObject({ state: 'verified' });
    expect(archiveRequests('2.4.0')).toHaveLength(1);
  });

  it('waits for a short Retry-After delay, and passes a long delay on to the caller', async () => {
    mirror.odd(
      pathOf('2.4.0'),
      answer(503, { 'retry-after': '0' }),
      answer(429),
      answer(503, { 'retry-after': '3600' }),
    );

    await expect(obtain(good())).rejects.toMatchObject({ retryable: true, againInMs: 3_600_000 });
    expect(await obtain(good())).toMatchObject({ state: 'verified' });
  });

  it('fails a bundle download with a permanent error if the mirror denies access', async () => {
    mirror.odd(pathOf('2.4.0'), answer(403));

    await expect(obtain({ ...good(), url: `${good().url}?sig=hush` })).rejects.toMatchObject({
      retryable: false,
      message: expect.not.stringContaining('hush'),
    });
  });

  it.each<[string, () => string]>([
    ['does not use https', () => 'http://downloads.test/x'],
    ['is not one of the allowed hosts', () => `https://evil.test:${mirror.port}/x`],
    ['is an IP address', () => `https://127.0.0.1:${mirror.port}/x`],
    ['is an IP address', () => `https://0x7f000001:${mirror.port}/`],
    ['does not use https', () => 'file:///etc/passwd'],
    ['user name or password', () => `https://a@downloads.test:${mirror.port}/x`],
    ['without a valid Location header', () => 'https://['],
  ])(
    'refuses to follow a redirect during a bundle download, and gives the reason "%s"',
    async (words, location) => {
      mirror.odd(pathOf('2.4.0'), answer(302, { location: location() }));

      const got = await obtain(good());

      expect(got).toMatchObject({ state: 'refused', reason: 'place', why: expect.stringContaining(words) });
      expect(await obtain(good())).toMatchObject({ state: 'verified' });
    },
  );

  it('uses the host name in requests and redirects for an internal mirror on another port', async () => {
    const url = `https://other.test${pathOf('2.4.0')}`;
    const hosts: (string | undefined)[] = [];
    mirror.odd(pathOf('2.4.0'), ({ headers: { host } }, response) => {
      hosts.push(host);
      response.writeHead(302, { location: `https://${host}${pathOf('2.4.0')}?again` }).end();
    });
    const bundles = open({ addresses: { 'other.test': `127.0.0.1:${mirror.port}` } });

    expect(await bundles.obtain({ ...good(), url }, noProgress, silent)).toMatchObject({ state: 'verified' });
    expect(hosts).toEqual(['other.test']);
  });

  it('follows up to five redirects between allowed hosts when downloading a bundle', async () => {
    const hop = (location: string) => answer(302, { location });
    mirror.odd(
      pathOf('2.4.0'),
      ...Array.from({ length: 5 }, () => hop(`https://other.test:${mirror.port}${pathOf('2.4.0')}?x`)),
    );
    expect(await obtain(good())).toMatchObject({ state: 'verified' });

    rmSync(join(dir, '2.4.0'), { recursive: true });
    mirror.odd(pathOf('2.4.0'), ...Array.from({ length: 6 }, () => hop(pathOf('2.4.0'))));
    expect(await obtain(good())).toMatchObject({
      state: 'refused',
      why: expect.stringContaining('more than 5 times'),
    });
  });

  it('fails the download if the bundle exceeds the size limit', async () => {
    await expect(obtain(good(), { maxBytes: 1000 })).rejects.toMatchObject({ retryable: false });

    const endless: Oddity = (_request, response) => {
      response.writeHead(200);
      response.write(Buffer.alloc(5000));
    };
    mirror.odd(pathOf('2.4.0'), endless);
    await expect(obtain(good(), { maxBytes: 1000 })).rejects.toMatchObject({ retryable: false });
  });

  it('fails with a permanent error if the mirror has an untrusted certificate', async () => {
    const { ca: _ca, ...untrusting } = { ca: undefined };
    const bundles = openBundles({
      dir,
      channel: {
        products: [],
        lists: [],
        senders: [],
        hosts: [mirror.host],
        bundle: 'ai-factory-{version}.tar.gz',
        dkim: [],
        ...signers.pinned,
      },
      addresses: HERE,
      ...untrusting,
    });
    opened.push(bundles);

    await expect(bundles.obtain(good(), noProgress, silent)).rejects.toMatchObject({
      retryable: false,
      message: expect.stringContaining('not trusted'),
    });
  });

  it('fails a bundle download with a retryable error if the mirror is down', async () => {
    const bundles = open({
      addresses: {},
      resolve: async () => {
        throw Object.assign(new Error('no such name'), { code: 'ENOTFOUND' });
      },
    });

    await expect(bundles.obtain(good(), noProgress, silent)).rejects.toMatchObject({ retryable: true });
  });

  it('does not download a bundle if the disk is full', async () => {
    await expect(obtain(good(), { reserve: Number.MAX_SAFE_INTEGER })).rejects.toMatchObject({
      retryable: true,
      message: expect.stringContaining('GiB free'),
    });
  });

  it('stops an endless download before the disk is full, and leaves no files behind', async () => {
    mirror.odd(pathOf('2.4.0'), (_request, response) => {
      const chunk = Buffer.alloc(1024 ** 2);
      const goOn = (): void => {
        while (response.write(chunk));
      };
      response.writeHead(200).on('drain', goOn);
      goOn();
    });
    const reserve = (await freeBytes(dir)) - 100 * 1024 ** 2;

    await expect(obtain(good(), { reserve })).rejects.toMatchObject({
      retryable: true,
      message: expect.stringContaining('GiB free'),
    });
    expect(readdirSync(dir)).toEqual([]);
  });

  it('keeps the partial download when the download is aborted', async () => {
    const stop = new AbortController();
    mirror.odd(pathOf('2.4.0'), (_request, response) => {
      response.writeHead(200, { 'content-length': big.length, etag: '"x"' });
      response.write(big.subarray(0, half));
    });
    const obtaining = open().obtain(
      good(),
      (done) => done > 0 && stop.abort(new Error('enough')),
      stop.signal,
    );

    await expect(obtaining).rejects.toThrow('enough');
    expect(statSync(join(dir, '2.4.0/ai-factory-2.4.0.tar.gz.part')).size).toBeGreaterThan(0);
    expect(existsSync(join(dir, '.2.4.0.lock'))).toBe(false);
  });
});
