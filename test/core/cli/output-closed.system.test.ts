/** Closing a command's output neither stops its run nor leaves a private Redis running. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { COMPILE_CACHE } from '../../support/compile-cache.ts';
import { eventually } from '../../support/engine.ts';
import { BINARY, openSite, type Site } from '../../support/nightshift.ts';

async function site(): Promise<Site> {
  const opened = await openSite();
  onTestFinished(() => opened.close());
  return opened;
}

it.each([
  ['its output is closed', (child: ReturnType<Site['start']>['child']) => void child.stdout?.destroy()],
  ['its terminal is closed', (child: ReturnType<Site['start']>['child']) => void child.kill('SIGHUP')],
])('a run continues when %s, and its log records the event', async (_, leave) => {
  const { start, pings, dir } = await site();
  const running = start('run', 'send-ping', '--go', '--follow', '-o', 'restMs=1000', '-o', 'times=4');
  await running.says('ping 1 {2}done');

  leave(running.child);
  const { exit, out, err } = await running.ended;

  const [id = ''] = out.split(':');
  expect(pings()).toEqual(['ping 1', 'ping 2', 'ping 3', 'ping 4']);
  expect(exit).toBe(0);
  expect(err).toContain(`${id}: the output was closed, but the run continues.`);
  expect(readFileSync(join(dir, 'state/logs', `${id}.ndjson`), 'utf8')).toContain('output was closed');
});

it.each([
  [
    'when the output of a read-only command is closed',
    'runs',
    (child: ReturnType<typeof spawn>) => child.stdout?.destroy(),
  ],
  ['when it is interrupted', 'show', (child: ReturnType<typeof spawn>) => child.kill('SIGINT')],
])('leaves no private Redis running %s', async (_, command, leave) => {
  const dir = mkdtempSync(join(tmpdir(), 'ns-closed-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  writeFileSync(join(dir, 'nightshift.yaml'), 'stateDir: state\n');
  const env = { PATH: process.env.PATH, HOME: dir, ...COMPILE_CACHE };
  const run = (...args: readonly string[]) =>
    spawn(process.execPath, [BINARY, '-c', 'nightshift.yaml', ...args], { cwd: dir, env, stdio: 'pipe' });
  const server = join(dir, 'state/redis/redis.pid');
  await once(run('claims'), 'exit');

  const child = run(command, ...(command === 'show' ? ['none'] : []));
  const ended = once(child, 'exit');
  await eventually('its Redis to run', async () => existsSync(server));
  leave(child);
  await ended;

  expect(existsSync(join(dir, 'state/redis'))).toBe(true);
  expect(existsSync(server)).toBe(false);
});
