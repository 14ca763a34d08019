/** What a host keeps of a command that runs for long, prints much, or leaves a process behind. */
import { spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { DAY_MS } from '../../../src/common/time/duration.ts';
import { ENDED, formatRequest, OMITTED, RUN_REQUEST } from '../../../src/core/steps/detached-script.ts';
import { eventually } from '../../support/engine.ts';
import { thisMachine } from '../../support/this-machine.ts';

const WAIT = 'touch ~/waiting; while [ -e ~/waiting ]; do sleep 0.1; done';

let HOME: string;
beforeEach(() => {
  HOME = mkdtempSync(join(tmpdir(), 'ns-'));
});
afterEach(() => rmSync(HOME, { recursive: true, maxRetries: 10 }));

const send = (...words: string[]) =>
  thisMachine({ HOME }).run(RUN_REQUEST, { input: formatRequest(words), timeoutMs: 60_000 });
const begin = (name: string, script: string) =>
  send('begin', name, '1 1 1', 'apart', '', '1000000 ', 'sh', '-c', script);
const record = (name: string) => join(HOME, '.nightshift', name);

it('keeps the end of a long output, although a background process holds the stream open', async () => {
  const { stdout, stderr } = await begin('long', `(${WAIT}) & seq 300000; echo summary`);

  expect(stdout.split(OMITTED)).toHaveLength(2);
  expect(stdout.slice(-16)).toBe('\n300000\nsummary\n');
  expect(stderr.trim()).toBe(`${ENDED}0`);
});

it('says that the end of a long output is missing if it was never written', async () => {
  await begin('cut', 'echo first');
  writeFileSync(join(record('cut'), 'log.end'), '');

  expect((await send('follow', 'cut', '', '', '', '')).stdout).toContain(`first\n\n${OMITTED}\n`);
});

it('deletes a record a month after the end of its command, and not after its start', async () => {
  await begin('ended', 'true');
  const running = begin('running', WAIT);
  await eventually('the command to start', async () => existsSync(join(HOME, 'waiting')));
  const longAgo = new Date(Date.now() - 60 * DAY_MS);
  for (const name of ['ended', 'running']) utimesSync(record(name), longAgo, longAgo);

  await begin('second', 'true');
  rmSync(join(HOME, 'waiting'));
  const { stderr } = await running;
  await begin('third', 'true');

  expect(stderr.trim()).toBe(`${ENDED}0`);
  expect([existsSync(record('ended')), existsSync(record('running'))]).toEqual([false, true]);
});

it('releases the lock, and lets a background process go on printing', async () => {
  await begin('daemon', `(${WAIT}; echo late; echo late >&2; touch ~/survived) &`);
  await eventually(
    'the lock to be free',
    async () => spawnSync('flock', ['-sn', join(record('daemon'), 'lock'), 'true']).status === 0,
  );

  rmSync(join(HOME, 'waiting'));

  await eventually('the background process to end', async () => existsSync(join(HOME, 'survived')));
});
