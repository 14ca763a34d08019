/** A run's log file: redacted JSON lines, readable while it grows, and never a reason for the run to fail. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { RunLogs } from '../../../../src/core/engine/runs/run-log.ts';
import { openTestBed } from '../../../support/engine.ts';
import { CLI, jobOf } from '../support/jobs.ts';

describe('the log of a run', () => {
  let dir: string;

  beforeEach(() => {
    dir = mkdtempSync(join(tmpdir(), 'ns-'));
  });
  afterEach(() => rmSync(dir, { recursive: true }));

  function text(logs: RunLogs, run: string): string {
    return logs.read(run, 0, 100_000).text.toString();
  }

  it('the run log has one redacted JSON line per message, with the job, run, step and attempt', () => {
    const logs = new RunLogs(dir, (line) => line.replaceAll('hunter2', '…'));
    const log = logs.open('try', 'try~1');

    log.log.info('begins', { password: 'hunter2' });
    log.forStep('migrate', 2).warn('slow');
    log.close();

    const [first, second] = text(logs, 'try~1')
      .trim()
      .split('\n')
      .map((line) => JSON.parse(line) as object);
    expect(first).toMatchObject({
      level: 'info',
      job: 'try',
      run: 'try~1',
      message: 'begins',
      password: '…',
    });
    expect(second).toMatchObject({ level: 'warn', step: 'migrate', try: 2, message: 'slow' });
  });

  it('the run log can be read by byte ranges while it grows', () => {
    const logs = new RunLogs(dir);
    const log = logs.open('try', 'try~1');
    log.log.info('one');
    const first = logs.read('try~1', 0, 10);
    log.log.info('two');
    const rest = logs.read('try~1', first.next, 100_000);
    log.close();

    expect(Buffer.concat([first.text, rest.text]).toString()).toBe(text(logs, 'try~1'));
    expect(rest.next).toBe(rest.size);
    expect(logs.read('try~1', rest.size + 5, 10).text).toHaveLength(0);
    expect(logs.read('try~unheard', 0, 10)).toEqual({ text: Buffer.alloc(0), next: 0, size: 0 });
  });

  it('the run log keeps buffered lines in order when it is read or closed', () => {
    const logs = new RunLogs(dir);
    const log = logs.open('try', 'try~1');
    const soon = log.forStep('migrate', 1, { soon: true });
    const messages = (): string[] =>
      [...text(logs, 'try~1').matchAll(/"message":"(\w+)"/g)].map(([, message]) => message ?? '');

    soon.info('begins');
    log.forStep('migrate', 1).info('moves');
    soon.info('done');
    expect(messages()).toEqual(['begins', 'moves', 'done']);
    soon.info('last');
    log.close();
    expect(messages()).toEqual(['begins', 'moves', 'done', 'last']);
  });

  it('the run log ignores messages after it is closed, because its file descriptor may have been reused', () => {
    const logs = new RunLogs(dir);
    const left = logs.open('try', 'try~left');
    const late = left.forStep('migrate', 1);
    left.close();
    const next = logs.open('try', 'try~next');

    late.info('at last');

    next.close();
    expect(text(logs, 'try~left')).toBe('');
    expect(text(logs, 'try~next')).toBe('');
  });
});

it('a run is still executed if its log cannot be written, and the daemon reports the problem', async () => {
  const testBed = await openTestBed();
  writeFileSync(join(testBed.stateDir, 'logs'), 'no folder');
  const { engine } = await testBed.engine({ try: jobOf(async (ctx) => ctx.log.info('begins')) });

  const outcome = await engine.work(await engine.create({ job: 'try', ...CLI }));
  await testBed.close();

  expect(outcome).toBe('succeeded');
  expect(testBed.logged.join()).toMatch(/the log of a run cannot be written .*EEXIST/);
});
