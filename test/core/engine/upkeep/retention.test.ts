/** Expired runs, logs, mails and schedule history are deleted, but nothing that an open run tree needs. */
import { existsSync, readdirSync, utimesSync } from 'node:fs';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { CronJob } from '../../../../src/core/engine/cron.ts';
import type { Engine } from '../../../../src/core/engine/engine.ts';
import type { Job } from '../../../../src/core/engine/job.ts';
import { DISMISSED_FAILURES } from '../../../../src/core/engine/open-failures.ts';
import { openTestBed, type TestBed } from '../../../support/engine.ts';
import { CLI, type Context, jobOf, KIM } from '../support/jobs.ts';

const DAY_MS = 86_400_000;
const NOTHING = { runs: 0, logs: 0, mails: 0, instants: 0 };

let testBed: TestBed;
let redis: Redis;

beforeEach(async () => {
  testBed = await openTestBed();
  redis = testBed.redis.connect();
});
afterEach(async () => {
  redis.disconnect();
  await testBed.close();
});

const quiet = jobOf(async () => {});

async function engineOf(jobs: Record<string, Job> = { quiet }): Promise<Engine> {
  return (await testBed.engine(jobs)).engine;
}

/** Executes a run of the job until it ends or waits; resolves with its id. */
async function worked(engine: Engine, job = 'quiet', id?: string): Promise<string> {
  const run = await engine.create({ job, ...CLI, ...(id === undefined ? {} : { id }) });
  await engine.work(run);
  return run;
}

/** Moves creation and end of a run this many days into the past. */
async function age(run: string, days: number): Promise<void> {
  const then = Date.now() - days * DAY_MS;
  const key = `{nightshift}:run:${run}`;
  const [job, endedAt] = await redis.hmget(key, 'job', 'endedAt');
  await redis.hset(key, 'createdAt', then, ...(endedAt === null ? [] : ['endedAt', then]));
  await redis.zadd('{nightshift}:runs', then, run);
  await redis.zadd(`{nightshift}:runs:${job}`, then, run);
  const log = logOf(run);
  if (existsSync(log)) utimesSync(log, then / 1000, then / 1000);
}

function logOf(run: string): string {
  return join(testBed.stateDir, 'logs', `${run}.ndjson`);
}

/** Beside deliveries, which hang until a daemon takes them. */
async function keysOf(run: string): Promise<string[]> {
  return (await redis.keys(`*${run}*`)).filter((key) => !key.startsWith('{nightshift}:bell:'));
}

/** Creates ten newer runs, so that only age decides about the others. */
async function tenNewer(engine: Engine, ...jobs: string[]): Promise<void> {
  for (const job of jobs) for (let i = 0; i < 10; i += 1) await engine.create({ job, ...CLI });
}

describe('runs', () => {
  it('keeps only the newest successful runs of a job with a limit, but every failed or recent one', async () => {
    const check = jobOf(async ({ runId }) => {
      if (runId === 'check~0') throw new Error('the disk is full');
    });
    const { engine } = await testBed.engine({ check }, { keep: { successfulRunsByJob: { check: 12 } } });
    for (let n = 0; n < 16; n += 1)
      await age(await worked(engine, 'check', `check~${n}`), n < 3 ? 5 - n : 1 / n);
    expect(await (await engineOf({ check })).forget()).toEqual(NOTHING);

    expect(await engine.forget()).toMatchObject({ runs: 2 });
    expect((await engine.runs.ids('check')).slice(-2)).toEqual(['check~3', 'check~0']);
    expect(existsSync(logOf('check~1'))).toBe(false);

    for (let n = 3; n < 16; n += 1) await age(`check~${n}`, 2 + 1 / n);
    expect(await engine.forget()).toMatchObject({ runs: 1 });
  });

  describe('with a limit on failed runs', () => {
    const keep = { successfulRunsByJob: { check: 10 }, failedRuns: 12 };
    const logCount = () => readdirSync(join(testBed.stateDir, 'logs')).length;

    it('keeps as many runs after each day on which all of them have failed or were cancelled', async () => {
      const check = jobOf(() => Promise.reject(new Error('hv07 is down')));
      const { engine } = await testBed.engine({ check }, { keep });
      const kept: number[] = [];

      for (let day = 0; day < 4; day += 1) {
        for (let n = 0; n < 8; n += 1) {
          const id = await engine.create({ job: 'check', ...CLI, id: `check~${day}-${n}` });
          await (n === 0 ? engine.control.cancel(id, KIM) : engine.work(id));
          await age(id, 10 - day - n / 8);
        }
        await engine.forget();
        kept.push((await engine.runs.ids('check')).length);
      }

      expect(kept).toEqual([8, 12, 12, 12]);
      expect(logCount()).toBe(11);
    });

    it('keeps a run whose failure is open, and one that has not ended', async () => {
      const check = jobOf(async (ctx) => {
        if (ctx.runId === 'check~1') return ctx.sleep('rest', 3_600_000);
        const host = ctx.runId === 'check~0' ? 'hv01' : 'hv02';
        ctx.note({ subject: `host ${host}`, verdict: 'failed', code: 'target-failed', why: 'it is down' });
        throw new Error(`${host} is down`);
      });
      const { engine } = await testBed.engine({ check }, { keep });
      for (let n = 0; n < 16; n += 1) await age(await worked(engine, 'check', `check~${n}`), 20 - n);

      expect(await engine.forget()).toMatchObject({ runs: 2 });
      expect((await engine.runs.ids('check')).slice(-3)).toEqual(['check~4', 'check~1', 'check~0']);

      await engine.control.setRow({ table: DISMISSED_FAILURES, key: 'check~0', value: 'check~0' }, KIM);
      expect(await engine.forget()).toMatchObject({ runs: 1 });
    });

    it('limits the logs of runs and child runs that are no longer in Redis', async () => {
      const { engine } = await testBed.engine({ check: quiet }, { keep });
      for (let n = 0; n < 25; n += 1)
        for (const run of [`check~${n}`, `check~${n}~child`]) {
          engine.logs.open('check', run).close();
          const then = Date.now() / 1000 - (30 - n) * 86_400;
          utimesSync(logOf(run), then, then);
        }
      const withoutLimit = await testBed.engine(
        { check: quiet },
        { keep: { ...keep, failedRuns: undefined } },
      );
      expect(await withoutLimit.engine.forget()).toEqual(NOTHING);

      expect(await engine.forget()).toEqual({ ...NOTHING, logs: 6 });
      expect([existsSync(logOf('check~2~child')), existsSync(logOf('check~3'))]).toEqual([false, true]);
    });
  });

  it('deletes expired runs with all their Redis keys', async () => {
    const rich = jobOf(async (ctx) => {
      await ctx.lease('hypervisor hv01', 'it is drained');
      await ctx.slot('migrations', 2, 'they are slow');
      await ctx.step('plan', { effect: 'read' }, async () => 'x'.repeat(100_000));
      await ctx.step('promise', { effect: 'idempotent' }, async (scope) =>
        scope.mail('end', { to: ['kim@example.org'], subject: 'It has ended', text: '', atEnd: true }),
      );
      await ctx.approval('go', { question: 'Go?', withinMs: 60_000, otherwise: 'no' });
      await ctx.call('child', 'quiet', {});
      await ctx.mail('done', { to: ['ops@example.org'], subject: 'done', text: 'done' });
      ctx.note({ subject: 'hypervisor hv01', verdict: 'done', why: 'it was asked for' });
      ctx.report({ headline: 'done' });
      ctx.progress(1, 1, 'hypervisors');
    });
    const engine = await engineOf({ rich, quiet });
    const id = await worked(engine, 'rich');
    await engine.control.approve(id, { key: 'go', answer: 'yes', ...KIM });
    await engine.work(id);
    await engine.work(`${id}~child`);
    expect(await engine.work(id)).toBe('succeeded');
    await engine.sendMails();
    await tenNewer(engine, 'rich', 'quiet');
    await age(id, 91);
    await age(`${id}~child`, 91);
    expect((await keysOf(id)).length).toBeGreaterThan(8);
    const ended = (await engine.stats()).ended;

    const forgotten = await engine.forget();

    expect(forgotten).toEqual({ ...NOTHING, runs: 2, logs: 2 });
    expect(await keysOf(id)).toEqual([]);
    expect(await engine.runs.subjects()).toEqual([]);
    expect(await redis.zrange('{nightshift}:runs', '0', '-1')).toHaveLength(20);
    expect(await redis.zrange('{nightshift}:runs:rich', '0', '-1')).toHaveLength(10);
    expect(await redis.hkeys('{nightshift}:outbox')).toEqual([]);
    expect(await redis.hkeys('{nightshift}:outbox:state')).toEqual([]);
    expect(await redis.zcard('{nightshift}:outbox:settled')).toBe(0);
    expect(readdirSync(join(testBed.stateDir, 'logs'))).toEqual([]);
    expect((await engine.stats()).ended).toEqual(ended);
    expect(testBed.logged.filter((line) => line.startsWith('deleted expired'))).toHaveLength(1);
    expect(await engine.forget()).toEqual(NOTHING);
  });

  it('keeps the latest ten runs of each job, however old they are', async () => {
    const engine = await engineOf();
    for (let i = 0; i < 25; i += 1) await age(await worked(engine, 'quiet', `quiet~${i}`), 500 - i);

    expect((await engine.forget()).runs).toBe(15);

    const left = (await engine.runs.list({})).map(({ id }) => id);
    expect(left).toEqual(Array.from({ length: 10 }, (_, i) => `quiet~${24 - i}`));
  });

  it('keeps runs for the retention period after they end', async () => {
    const engine = await engineOf();
    const id = await worked(engine);
    await tenNewer(engine, 'quiet');
    await age(id, 200);
    await redis.hset(`{nightshift}:run:${id}`, 'endedAt', Date.now() - 89 * DAY_MS);

    expect((await engine.forget()).runs).toBe(0);
  });

  describe('with parent and child runs', () => {
    const starts = (how: 'start' | 'call') =>
      jobOf(async (ctx: Context) => {
        await ctx[how]('child', 'waits', {});
      });
    const waits = jobOf((ctx) => ctx.sleep('rest', 3_600_000));

    it('keeps a finished parent run while one of its child runs has not ended', async () => {
      const engine = await engineOf({ parent: starts('start'), waits });
      const id = await worked(engine, 'parent');
      await engine.work(`${id}~child`);
      await tenNewer(engine, 'parent', 'waits');
      await age(id, 200);
      await age(`${id}~child`, 200);

      const before = await engine.forget();
      await engine.control.kill(`${id}~child`, KIM);
      const justEnded = await engine.forget();
      await age(`${id}~child`, 91);
      const after = await engine.forget();

      expect([before.runs, justEnded.runs, after.runs]).toEqual([0, 0, 2]);
    });

    it('keeps finished child runs until their parent run has ended, because replaying the parent needs their results', async () => {
      const engine = await engineOf({ parent: starts('call'), waits });
      const id = await worked(engine, 'parent');
      await engine.control.kill(`${id}~child`, KIM);
      await tenNewer(engine, 'parent', 'waits');
      await age(id, 200);
      await age(`${id}~child`, 200);

      expect((await engine.forget()).runs).toBe(0);
      expect(await engine.work(id)).toBe('succeeded');
    });
  });

  it('deletes many expired runs in one pass, even if some runs between them are kept', async () => {
    const engine = await engineOf({ parent: quiet, quiet });
    for (let i = 0; i < 60; i += 1) {
      const id = `parent~${i}`;
      await engine.create({ job: 'parent', ...CLI, id });
      for (let j = 0; j < 3; j += 1) {
        await engine.create({ job: 'quiet', ...CLI, id: `${id}~${j}` });
        await redis.hset(`{nightshift}:run:${id}~${j}`, 'parent', id);
        await redis.rpush(`{nightshift}:run:${id}:children`, `${id}~${j}`);
      }
      // Every tenth run tree has an open child.
      for (const one of [id, `${id}~0`, `${id}~1`, ...(i % 10 === 0 ? [] : [`${id}~2`])]) {
        await engine.control.cancel(one, KIM);
      }
      for (const one of [id, `${id}~0`, `${id}~1`, `${id}~2`]) await age(one, 500 - i);
    }
    await tenNewer(engine, 'parent', 'quiet');

    expect((await engine.forget()).runs).toBe(54 * 4);
    expect((await engine.runs.list({ limit: 1000 })).length).toBe(6 * 4 + 20);
  });

  it('does not delete an expired run that an operator resumes', async () => {
    const engine = await engineOf();
    for (const id of ['quiet~left', 'quiet~resumed']) {
      await engine.create({ job: 'quiet', ...CLI, id });
      await engine.control.kill(id, KIM);
      await age(id, 200);
    }
    await tenNewer(engine, 'quiet');

    await engine.control.resume('quiet~resumed', KIM);

    expect((await engine.forget()).runs).toBe(1);
    expect(await engine.work('quiet~resumed')).toBe('succeeded');
  });

  it('deletes an expired run once, however many daemons try at the same time', async () => {
    const engine = await engineOf();
    const others = await Promise.all(Array.from({ length: 9 }, () => engineOf()));
    const ids = Array.from({ length: 300 }, (_, i) => `quiet~${i}`);
    await Promise.all(ids.map((id) => engine.create({ job: 'quiet', ...CLI, id })));
    for (const id of ids) {
      await engine.control.cancel(id, KIM);
      await age(id, 100);
    }

    const all = await Promise.all([engine, ...others].map((one) => one.forget()));

    expect(all.reduce((sum, { runs }) => sum + runs, 0)).toBe(290);
    expect((await engine.runs.list({ limit: 1000 })).length).toBe(10);
  });

  it('deletes no runs or logs while the data in Redis cannot be trusted', async () => {
    const engine = await engineOf();
    const id = await worked(engine);
    await tenNewer(engine, 'quiet');
    await age(id, 200);
    await redis.flushall();

    await expect(engine.forget()).rejects.toThrow();

    expect(existsSync(logOf(id))).toBe(true);
  });

  it('reports a missing run as deleted if it is old enough to have expired, and otherwise as unknown', async () => {
    const engine = await engineOf();

    expect(engine.describeMissingRun('quiet~20200102T030405Z')).toBe(
      'there is no run quiet~20200102T030405Z any more, because runs are deleted 90 days after they end',
    );
    expect(engine.describeMissingRun('quiet~20990102T030405Z')).toBe(
      'there is no run quiet~20990102T030405Z',
    );
    expect(engine.describeMissingRun('quiet~2099')).toBe('there is no run quiet~2099');
  });
});

describe('logs', () => {
  it('deletes logs after the log retention period, unless their run is still unfinished', async () => {
    const { engine } = await testBed.engine(
      { quiet, waits: jobOf((ctx) => ctx.sleep('rest', 3_600_000)) },
      { keep: { logsDays: 14 } },
    );
    const open = await worked(engine, 'waits', 'waits~open');
    const over = await worked(engine, 'quiet', 'quiet~over');
    const young = await worked(engine, 'quiet', 'quiet~young');
    engine.logs.open('quiet', 'quiet~gone').close();
    for (const run of [open, over, 'quiet~gone']) {
      const then = Date.now() / 1000 - 15 * 86_400;
      utimesSync(logOf(run), then, then);
    }

    expect(await engine.forget()).toEqual({ ...NOTHING, logs: 2 });

    expect(readdirSync(join(testBed.stateDir, 'logs')).toSorted()).toEqual([
      `${young}.ndjson`,
      `${open}.ndjson`,
    ]);
    expect(await engine.runs.get(over)).toBeDefined();
  });
});

describe('mails', () => {
  /** Moves the time of all settled mails this many days into the past. */
  async function settledAgo(days: number): Promise<void> {
    for (const id of await redis.zrange('{nightshift}:outbox:settled', '0', '-1')) {
      await redis.zadd('{nightshift}:outbox:settled', Date.now() - days * DAY_MS, id);
    }
  }

  it('deletes the text of old mails, and a run that continues later does not send them again', async () => {
    const asks = jobOf(async (ctx) => {
      await ctx.approval('go', { question: 'Go?', withinMs: 60 * DAY_MS, otherwise: 'no' });
    });
    const mail = { to: ['alice@example.org'], subject: 'Go?', text: 'Hello Alice' };
    const { engine } = await testBed.engine({ asks }, { askApproval: () => mail });
    const id = await worked(engine, 'asks');
    expect(await engine.sendMails()).toBe(1);
    await settledAgo(31);

    expect(await engine.forget()).toEqual({ ...NOTHING, mails: 1 });
    expect(JSON.stringify(await redis.hgetall('{nightshift}:outbox'))).not.toContain('lice');
    // Each check parks the run again, with the same mail.
    await redis.zadd('{nightshift}:open', 0, id);
    expect(await engine.work(id)).toBe('waiting');

    expect(await redis.zcard('{nightshift}:outbox:due')).toBe(0);
    expect(await engine.sendMails()).toBe(0);
    expect(testBed.sent).toHaveLength(1);
    expect(await engine.forget()).toEqual(NOTHING);
  });

  it('deletes the mail server’s reply to an old refused mail, but keeps the mail marked as refused', async () => {
    const posts = jobOf((ctx) => ctx.mail('hello', { to: ['bob@example.org'], subject: 'Hi', text: 'Hi' }));
    const deliver = () => Promise.reject(new Error('no mailbox bob@example.org'));
    const { engine } = await testBed.engine({ posts }, { deliver });
    await worked(engine, 'posts');
    await engine.sendMails();
    await settledAgo(31);

    await engine.forget();

    expect(Object.values(await redis.hgetall('{nightshift}:outbox:state'))).toEqual(['refused']);
  });

  it('the cleanup of old data keeps unsent mails and the runs that they belong to', async () => {
    const posts = jobOf((ctx) => ctx.mail('hello', { to: ['bob@example.org'], subject: 'Hi', text: 'Hi' }));
    const engine = await engineOf({ posts });
    const id = await worked(engine, 'posts');
    await tenNewer(engine, 'posts');
    await age(id, 200);

    expect(await engine.forget()).toEqual({ ...NOTHING, logs: 1 });
    expect(await engine.sendMails()).toBe(1);
    expect(await engine.forget()).toEqual({ ...NOTHING, runs: 1 });
    expect(await redis.hkeys('{nightshift}:outbox')).toEqual([]);
  });
});

describe('the history of a schedule', () => {
  const minutely: CronJob = {
    job: 'quiet',
    cron: '* * * * *',
    zone: 'UTC',
    overlap: 'queue',
    catchUp: 'last',
    options: {},
    acting: true,
  };
  const DAYS_AGO_500 = Math.floor(Date.now() / 60_000) * 60_000 - 500 * DAY_MS;

  async function tick(engine: Engine, minute: number): Promise<void> {
    await engine.cron.tick(new Date(DAYS_AGO_500 + minute * 60_000 + 1000));
  }

  it('deletes old entries from the schedule history, and never starts those runs again', async () => {
    const { engine } = await testBed.engine({ quiet }, { schedules: [minutely] });
    for (let minute = 0; minute <= 60; minute += 1) await tick(engine, minute);
    const cursors = await redis.hgetall('{nightshift}:cursor');
    const runs = await redis.zcard('{nightshift}:runs');
    expect([runs, (await engine.cron.history(100)).length]).toEqual([60, 60]);

    expect((await engine.forget()).instants).toBe(60);
    expect(await engine.cron.history(100)).toEqual([]);
    // A daemon that read the cursor long ago, and one that never saw any.
    for (const cursor of Object.keys(cursors)) {
      for (const seen of [DAYS_AGO_500, DAYS_AGO_500 - 30 * 60_000]) {
        await redis.hset('{nightshift}:cursor', cursor, seen);
        await tick(engine, 60);
      }
    }

    expect(await redis.zcard('{nightshift}:runs')).toBe(runs);
    expect(await engine.cron.history(100)).toEqual([]);
    // Later instants still run.
    await tick(engine, 61);
    expect(await redis.zcard('{nightshift}:runs')).toBe(runs + 1);
  });

  it('keeps recent entries in the schedule history', async () => {
    const { engine } = await testBed.engine({ quiet }, { schedules: [minutely], keep: { ledgerDays: 501 } });
    for (const minute of [0, 1, 2]) await tick(engine, minute);

    expect((await engine.forget()).instants).toBe(0);
    expect(await engine.cron.history()).toHaveLength(2);
  });
});
