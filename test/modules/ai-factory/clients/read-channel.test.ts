/** Channel files: trusted senders, hosts and pinned keys, with every error and its location. */
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateKey } from 'openpgp';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { readChannel, SHIPPED_CHANNEL } from '../../../../src/modules/ai-factory/clients/read-channel.ts';

const shipped = readFileSync(SHIPPED_CHANNEL, 'utf8');

let dir: string;
beforeAll(() => {
  dir = mkdtempSync(join(tmpdir(), 'nightshift-channel-'));
  cpSync(join(SHIPPED_CHANNEL, '../keys'), join(dir, 'keys'), { recursive: true });
});
afterAll(() => rmSync(dir, { recursive: true, force: true }));

function write(text: string): string {
  const path = join(dir, 'channel.yaml');
  writeFileSync(path, text);
  return path;
}

describe('reading the channel file', () => {
  it('the default trust settings for announcements trust only the example senders', async () => {
    const { lists, senders, hosts, dkim, ownMx } = await readChannel();

    for (const name of [...lists, ...senders, ...hosts, ...dkim, ownMx]) expect(name).toMatch(/\.example$/);
  });

  it('loads all keys in the key file, but trusts only those whose fingerprints are listed', async () => {
    const { pgp } = await readChannel();

    expect(pgp.fingerprints).toEqual(['C43DDEB8AFDA547B24614FED6F402FEAA743A941']);
    expect(pgp.keys).toContain('BEGIN PGP PUBLIC KEY BLOCK');
  });

  it('accepts fingerprints with spaces and host names in upper case', async () => {
    const path = write(
      shipped
        .replace(
          'C43DDEB8AFDA547B24614FED6F402FEAA743A941',
          '"c43d deb8 afda 547b 2461  4fed 6f40 2fea a743 a941"',
        )
        .replace('[downloads.ai-factory.example]', '[Downloads.AI-Factory.example]'),
    );

    expect(await readChannel(path)).toEqual(await readChannel());
  });

  it('reads a key file that contains several PGP key blocks', async () => {
    const { publicKey } = await generateKey({ userIDs: [{ name: 'x' }], format: 'armored' });
    const first = readFileSync(join(dir, 'keys/release.asc'), 'utf8');
    writeFileSync(join(dir, 'keys/both.asc'), `${publicKey}\nwords between\n${first}`);

    const { pgp } = await readChannel(write(shipped.replace('keys/release.asc', 'keys/both.asc')));
    expect(pgp.fingerprints).toHaveLength(1);
  });

  it('does not require a key file if no fingerprints are listed', async () => {
    const { pgp, minisign } = await readChannel(write(shipped.replace(/^pgp:[^]*/m, '')));

    expect({ pgp, minisign }).toEqual({ pgp: { fingerprints: [], keys: '' }, minisign: [] });
  });

  it('reports the location of every error in the trust settings for announcements', async () => {
    const path = write(
      shipped
        .replace('senders: [release@ai-factory.example]', 'senders: [release]')
        .replace('hosts: [downloads', 'hosts: [https://downloads')
        .replace('-{version}.', '.')
        .replace('products:', 'product:')
        .replace('RWQBN2', 'RWQ')
        .replace('C43DDEB8', 'C43D'),
    );

    const error = await readChannel(path).catch((fault: Error) => fault);
    expect(error).toMatchObject({ name: 'DataFileError' });
    expect((error as Error).message.split('\n')).toEqual([
      path,
      '  products: is missing',
      '  senders[0]: "release" is not a valid mail address',
      '  hosts[0]: "https://downloads.ai-factory.example" is not a valid domain name (example.org)',
      '  bundle: must be a file name that contains {version} exactly once, such as ai-factory-{version}.tar.gz',
      '  pgp.fingerprints[0]: is not a valid PGP key fingerprint. Expected 40 hexadecimal digits',
      '  minisign[0]: is not a valid minisign public key. Expected 56 characters that start with RW',
      '  product: unknown key, did you mean `products`?',
      '7 errors; nothing was done.',
    ]);
  });

  it.each([
    [
      'a pinned key that is missing in the key file',
      (text: string) => text.replace('[C43D', '[A43D'),
      /does not contain the key with the fingerprint A43D[0-9A-F]{36}/,
    ],
    [
      'a key file without keys',
      (text: string) => text.replace('keys/release.asc', 'channel.yaml'),
      /does not contain the key/,
    ],
    [
      'a missing key file',
      (text: string) => text.replace('keys/release.asc', 'keys/none.asc'),
      /none\.asc\n {2}the file does not exist/,
    ],
    [
      'fingerprints without a key file',
      (text: string) => text.replace(/ {2}keys: .*/, ''),
      /pgp: must set both `fingerprints` and `keys`, or neither/,
    ],
    ['invalid YAML', () => 'a: [\n', /line [12]: /],
  ])(
    'rejects the trust settings for announcements if they contain an error (%s)',
    async (_, change, words) => {
      await expect(readChannel(write(change(shipped)))).rejects.toThrow(words);
    },
  );
});
