/** The demo can unpack the distribution's Redis without root. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { isDebian } from '../src/setup/install-prerequisites.js';
import { unpackRedis } from '../src/setup/unpack-redis.js';

it.skipIf(!isDebian())('unpacks a server that runs, and leaves nothing else behind', () => {
  const cache = mkdtempSync(join(tmpdir(), 'nightshift cache '));
  onTestFinished(() => rmSync(cache, { recursive: true }));

  unpackRedis(join(cache, 'redis'));

  expect(execFileSync(join(cache, 'redis', 'redis-server'), ['--version'], { encoding: 'utf8' })).toMatch(
    /^Redis server v=/,
  );
  expect(readdirSync(cache)).toEqual(['redis']);
});
