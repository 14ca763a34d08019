/** What it costs to look hosts up in a large known_hosts file that ssh-keygen has hashed, counted in hashes. */
import { execFileSync } from 'node:child_process';
import crypto from 'node:crypto';
import { appendFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it, onTestFinished, vi } from 'vitest';
import { lookupNames } from '../../../../src/core/hosts/ssh/known-hosts.ts';
import { readLinesAbout } from '../../../../src/core/hosts/ssh/known-hosts-files.ts';

const HOSTS = 2100;
const KEY = `ssh-ed25519 ${Buffer.from(`\0\0\0\vssh-ed25519\0\0\0 ${'k'.repeat(32)}`).toString('base64')}`;

function hashedFleet() {
  const dir = mkdtempSync(join(tmpdir(), 'nightshift-known-hosts-'));
  const file = join(dir, 'known_hosts');
  writeFileSync(file, Array.from({ length: HOSTS }, (_, index) => `hv${index + 1} ${KEY}\n`).join(''));
  execFileSync('ssh-keygen', ['-H', '-f', file], { stdio: 'ignore' });
  const hashes = vi.spyOn(crypto, 'hash');
  syncBuiltinESMExports();
  onTestFinished(() => {
    hashes.mockRestore();
    syncBuiltinESMExports();
    rmSync(dir, { recursive: true });
  });
  const linesOf = async (...names: [string, ...string[]]) =>
    (await readLinesAbout([file], lookupNames(names, 22))).map(({ line }) => line);
  // An HMAC consists of two hashes.
  return { file, linesOf, hashCount: () => hashes.mock.calls.length / 2 };
}

it('hashes each line once for a name, however many logins ask for it', async () => {
  const { linesOf, hashCount } = hashedFleet();

  const together = await Promise.all([linesOf('hv2000', 'hv2000'), linesOf('hv2000')]);
  const later = await linesOf('hv2000');

  expect([...together, later]).toEqual([[2000], [2000], [2000]]);
  expect(hashCount()).toBe(HOSTS);
});

it('lets other work run while it hashes', async () => {
  const { linesOf, hashCount } = hashedFleet();
  let mostInOneTurn = 0;

  const found = linesOf('hv7');
  for (let before = 0; before < HOSTS; before = hashCount()) {
    await nextTurn();
    mostInOneTurn = Math.max(mostInOneTurn, hashCount() - before);
  }

  expect(await found).toEqual([7]);
  expect(mostInOneTurn).toBeLessThan(HOSTS / 4);
});

it('sees a revocation that was added after a name was looked up, and keeps the order of the file', async () => {
  const { file, linesOf } = hashedFleet();
  await linesOf('hv9', 'hv3');

  appendFileSync(file, `@revoked * ${KEY}\n@revoked hv3 ${KEY}\nhv9 ${KEY}\n`);

  expect(await linesOf('hv9', 'hv3')).toEqual([9, HOSTS + 1, HOSTS + 2, HOSTS + 3]);
});

it('searches only until a name is listed, and passes over the lines of hosts that it has found', async () => {
  const { linesOf, hashCount } = hashedFleet();

  expect(await linesOf('10.0.0.9', 'hv9', 'hv3')).toEqual([9]);
  expect(await linesOf('hv3')).toEqual([3]);

  expect(hashCount()).toBe(3 * HOSTS - 1);
});
