/** Runs that wait for other runs or for an approval continue, both with and without a daemon. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { shortRunName } from '../../../src/common/run-names.ts';
import type { RunRecord } from '../../../src/core/engine/runs/runs.ts';
import { eventually } from '../../support/engine.ts';
import { openSite, type Running, type Site } from '../../support/nightshift.ts';
import { chanceOf } from '../engine/support/chance.ts';
import { type CutEvents, readCut } from '../http/support/cut-events.ts';
import { OPERATE, TOKENS } from '../http/support/server.ts';
import askFirst from './patient-jobs/ask-first.ts';
import awaitChild from './patient-jobs/await-child.ts';
import leaveChild from './patient-jobs/leave-child.ts';
import writeLog from './patient-jobs/write-log.ts';

const HEADERS = { authorization: `Bearer ${OPERATE}` };

describe('without a daemon', () => {
  let site: Site;
  beforeEach(async () => {
    site = await openSite();
    site.write(
      'nightshift.yaml',
      `dryRun: false
stateDir: state
jobsDir: ${join(import.meta.dirname, 'patient-jobs')}
jobs:
  leave-child: { armed: true, options: { file: ${join(site.dir, 'answers')} } }
  await-child: { armed: true, options: { lines: 100 } }
`,
    );
  });
  afterEach(() => site.close());

  it('resumes both a waiting run and the child run that it is waiting for when no daemon is running', async () => {
    const running = site.start('run', 'await-child', '--go', '--follow');
    await running.says('start writer {2}done');
    running.child.kill('SIGINT');
    const { out } = await running.ended;
    const [, id = ''] = /To continue it: nightshift resume (\S+)/.exec(out) ?? [];

    const resumed = await site.nightshift('resume', id);

    expect(resumed).toMatchObject({
      exit: 0,
      out: expect.stringMatching(/^await-child~\S+ resumed.\n\nIt has said all.\n$/),
    });
  });

  it.skipIf(!existsSync('/usr/bin/script'))(
    'shows the progress of the child run that a run is waiting for',
    async () => {
      const shown = await site.onTerminal('run', 'await-child', '--go');

      const lines = shown.split('\r\u001b[K').map((line) => line.trimEnd());
      expect(lines).toContainEqual(expect.stringMatching(/^line \d+$/));
    },
  );

  it("the --follow flag shows the messages of each child run under that run's name", async () => {
    const { out } = await site.nightshift('run', 'await-child', '--go', '--follow', '-o', 'lines=3');

    expect(out.match(/(?<= {2}writer {2})line \d/g)).toEqual(['line 0', 'line 1', 'line 2']);
    expect(out).not.toContain('(attempt 2)');
  });

  it('warns that no daemon will continue the child runs that are still waiting', async () => {
    const { out } = await site.nightshift('run', 'leave-child', '--go');

    expect(out).toMatch(
      /goes on by itself\.\n\n1 child run is still waiting, and no daemon is running\. To start one: nightshift daemon\n$/,
    );
  });
});

describe('a daemon with its API', () => {
  let site: Site;
  let service: Running;
  let url: string;

  beforeAll(async () => {
    site = await openSite();
    const file = `options: { file: ${join(site.dir, 'answers')} }`;
    site.write(
      'nightshift.yaml',
      `dryRun: false
stateDir: state
http: { listen: '127.0.0.1:0', ${TOKENS} }
engine: { leaseMs: 3000, renewMs: 200, reconcileMs: 200 }
jobsDir: ${join(import.meta.dirname, 'patient-jobs')}
jobs:
  ask-first: { armed: true, ${file} }
  leave-child: { armed: true, ${file} }
  write-log: { armed: true, options: { lines: 400 } }
`,
    );
    await begin();
  });
  beforeEach(() => site.write('answers', ''));
  afterAll(() => site.close());

  async function begin(): Promise<void> {
    service = site.start('daemon');
    let said = '';
    service.child.stderr?.on('data', (text: string) => {
      said += text;
    });
    url = await eventually('the daemon to listen', async () => /"url":"(http:[^"]+)"/.exec(said)?.[1]);
  }

  async function post<T>(path: string, body: unknown): Promise<T> {
    const answer = await fetch(`${url}/api/v1/${path}`, {
      method: 'POST',
      headers: { ...HEADERS, 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    return (await answer.json()) as T;
  }

  async function start(job: string): Promise<string> {
    return (await post<RunRecord>(`jobs/${job}/runs`, { go: true })).id;
  }

  function reaches(run: string, state: string): Promise<RunRecord> {
    return eventually(`${run} to be ${state}`, async () => {
      const answer = await fetch(`${url}/api/v1/runs/${encodeURIComponent(run)}`, { headers: HEADERS });
      const record = (await answer.json()) as RunRecord;
      return record.state === state && record;
    });
  }

  const answers = (): string => readFileSync(join(site.dir, 'answers'), 'utf8');

  it('lists the jobs through the API', async () => {
    const { out } = await site.nightshift('jobs');

    for (const { summary } of [askFirst, awaitChild, leaveChild, writeLog]) expect(out).toContain(summary);
  });

  it('says that a run has not ended if --follow stops at its wait', async () => {
    const { exit, out } = await site.nightshift('run', 'ask-first', '--go', '--follow');
    const [run = ''] = /ask-first~[\w-]+/.exec(out) ?? [];
    const log = await site.nightshift('log', '--follow', run);
    await site.nightshift('cancel', run);
    await reaches(run, 'cancelled');

    expect([exit, log.exit]).toEqual([3, 3]);
    for (const text of [out, log.err])
      expect(text).toMatch(/The run has not ended[^]*nightshift show ask-first/);
  });

  it('accepts an approval over HTTP', async () => {
    const run = await start('ask-first');
    const waiting = await reaches(run, 'waiting');

    const held = await post(`runs/${run}/approve`, { key: 'go on', answer: 'yes', why: 'looks good' });
    const over = await reaches(run, 'succeeded');

    expect(waiting.waiting?.for).toBe('an answer to "Continue?"');
    expect(held).toEqual({ answer: 'yes', by: 'kim', why: 'looks good' });
    expect(over.report?.headline).toBe('kim said yes.');
    expect(answers()).toBe('yes by kim\n');
  });

  it('accepts an approval from the command line, and uses only the first answer', async () => {
    const run = await start('ask-first');
    await reaches(run, 'waiting');

    const other = await site.nightshift('approve', run, 'go in', '--answer', 'no');
    const first = await site.nightshift('approve', run, 'go on', '--answer', 'no', '--reason', 'not tonight');
    await reaches(run, 'succeeded');
    const late = await site.nightshift('approve', run, 'go on', '--answer', 'yes');

    expect(other.out).toContain(
      `${shortRunName(run)}: answered "go in" with no. The run is still waiting for an answer to "go on".\n`,
    );
    expect(first.exit).toBe(0);
    expect(first.out).toMatch(
      /: answered "go on" with no\.\n(1 daemon received the request: |The run has continued and ended: succeeded)/,
    );
    expect(late.exit).toBe(2);
    expect(late.err).toContain(`${run} has already ended (succeeded)`);
    expect(answers()).toBe('no by kim\n');
  });

  it('continues a waiting child run after its parent has ended and the daemon was killed', async () => {
    const parent = await start('leave-child');
    const ended = await reaches(parent, 'succeeded');
    const child = `${parent}~later`;
    await reaches(child, 'waiting');
    service.child.kill('SIGKILL');
    await service.ended;
    await begin();

    const still = await reaches(child, 'waiting');
    const said = await site.nightshift('approve', child, 'go on', '--answer', 'yes');
    const over = await reaches(child, 'succeeded');

    expect(ended.report?.headline).toBe(`${child} goes on by itself.`);
    expect(still.parent).toBe(parent);
    expect(said.exit).toBe(0);
    expect(answers()).toBe('yes by kim\n');
    expect(Date.parse(over.endedAt ?? '')).toBeGreaterThan(Date.parse(ended.endedAt ?? ''));
  });

  it('a client that follows a log loses no lines, even if the connection breaks at any byte and the daemon is killed', async () => {
    const chance = chanceOf(11);
    const run = await start('write-log');
    const events: CutEvents = { lines: [], last: '', end: undefined };
    let breaks = 0;
    const deaths: number[] = [];

    while (events.end === undefined) {
      const path = `${url}/api/v1/runs/${encodeURIComponent(run)}/log`;
      await readCut(path, HEADERS, { events, mostBytes: chance.int(1, 4000) });
      breaks += 1;
      if (events.lines.length > 100 * (deaths.length + 1) && deaths.length < 2) {
        deaths.push(events.lines.length);
        service.child.kill('SIGKILL');
        await service.ended;
        await begin();
      }
    }

    const log = readFileSync(join(site.dir, 'state/logs', `${run}.ndjson`), 'utf8');
    expect(`${events.lines.join('\n')}\n`).toBe(log);
    expect(Number(events.last)).toBe(Buffer.byteLength(log));
    expect(JSON.parse(events.end)).toEqual({ state: 'succeeded' });
    expect(deaths).toHaveLength(2);
    expect(breaks).toBeGreaterThan(30);
    const messages = log
      .split('\n')
      .slice(0, -1)
      .map((line) => (JSON.parse(line) as { message: string }).message);
    expect(new Set(messages.filter((message) => message.startsWith('line '))).size).toBe(400);
  });
});
