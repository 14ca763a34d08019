/** Reading and writing data files, plain or compressed, without replacing a file by accident. */
import { mkdtempSync, readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { afterAll, expect, it } from 'vitest';
import { dataFileAt, readDataFile } from '../../../src/core/installation/data-files.ts';

const dir = mkdtempSync(join(tmpdir(), 'ns-data-'));
afterAll(() => rmSync(dir, { recursive: true }));

function file(name: string, bytes: string | Buffer): string {
  writeFileSync(join(dir, name), bytes);
  return join(dir, name);
}

it.each([
  ['unchanged', 'fleet.json', '{"name":"ü"}'],
  ['without a byte order mark', 'windows.json', '\ufeff{"name":"ü"}'],
  ['decompressed', 'fleet.json.gz', gzipSync('{"name":"ü"}')],
  ['decompressed, regardless of its name', 'renamed.json', gzipSync('{"name":"ü"}')],
])('returns the text of a data file %s', async (_, name, bytes) => {
  expect(await readDataFile(file(name, bytes))).toBe('{"name":"ü"}');
});

it.each([
  ['that does not exist', join(dir, 'none.json'), 'the file does not exist'],
  [
    'in Windows-1250',
    file('hosts.yaml', Buffer.from('tags: [nie-rusza\xe6]', 'latin1')),
    'the file is not UTF-8; save it as UTF-8',
  ],
  ['that is a folder', dir, 'the file is a directory'],
  [
    'that is damaged',
    file('cut.gz', gzipSync('{"name":"a"}').subarray(0, 20)),
    'the file cannot be decompressed: unexpected end of file',
  ],
])('rejects a data file %s', async (_, path, why) => {
  await expect(readDataFile(path)).rejects.toThrow(`${path}\n  ${why}\n1 error; nothing was done.`);
});

it('refuses a large file before it reads it', async () => {
  const path = file('sparse.json', '');
  // An attempt to read this would fail with another error.
  truncateSync(path, 2 ** 33);

  await expect(readDataFile(path)).rejects.toThrow('the file is larger than 500 MiB');
});

it('writes a data file as one line of JSON, compressed if its name ends in .gz', async () => {
  for (const name of ['plan.json', 'plan.json.gz'])
    await (await dataFileAt(join(dir, name), { mayReplace: false }))({ name: 'ü' });

  expect(readFileSync(join(dir, 'plan.json'), 'utf8')).toBe('{"name":"ü"}\n');
  expect(gunzipSync(readFileSync(join(dir, 'plan.json.gz'))).toString()).toBe('{"name":"ü"}\n');
});

it.each([
  ['a folder', dir, true, 'cannot be written: it is a folder'],
  ['a file in a missing folder', join(dir, 'none/x'), true, 'cannot be written: the folder does not exist'],
  ['an existing file', file('mine.json', 'mine'), false, 'already exists; use --force to replace it'],
])('rejects %s as the output file before producing any data', async (_, path, mayReplace, why) => {
  await expect(dataFileAt(path, { mayReplace })).rejects.toThrow(`${path} ${why}`);
});

it('does not overwrite an output file that was created in the meantime', async () => {
  const write = await dataFileAt(join(dir, 'late.json'), { mayReplace: false });
  file('late.json', 'mine');

  await expect(write({})).rejects.toThrow('late.json cannot be written');
  expect(readFileSync(join(dir, 'late.json'), 'utf8')).toBe('mine');
});
