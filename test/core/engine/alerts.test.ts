/** A failing job raises one alert and one recovery notice. Dry runs started by a person raise none. */
import type { Redis } from 'ioredis';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Alert } from '../../../src/core/engine/alerts.ts';
import type { CronJob } from '../../../src/core/engine/cron.ts';
import type { Engine, EngineOptions } from '../../../src/core/engine/engine.ts';
import type { Mail } from '../../../src/core/engine/job.ts';
import {
  type DeathPoint,
  eventually,
  openTestBed,
  type TestBed,
  type TestEngine,
} from '../../support/engine.ts';
import { CLI, gate, jobOf, KIM } from './support/jobs.ts';
import { redisServer } from './support/redis-server.ts';

const OPS = ['ops@example.org'];
const HOUR_MS = 3_600_000;

/** A mail that contains the whole alert. */
function tell(alert: Alert): Mail {
  return { to: OPS, subject: alert.kind, text: JSON.stringify(alert) };
}

let testBed: TestBed;
let redis: Redis;
/** Jobs that currently fail. */
const broken = new Set<string>();

const tries = jobOf(async ({ options: { name = 'try' } }) => {
  if (broken.has(name)) throw new Error(`${name} is broken`);
});
const starts = jobOf(async (ctx) => {
  for (const name of ['bad', 'good']) await ctx.start(name, 'try', { name });
});
const calls = jobOf(async (ctx) => {
  await ctx.call('bad', 'try', { name: 'bad' });
});
const reports = jobOf(async (ctx) => {
  const { name = 'reports' } = ctx.options;
  if (!broken.has(name)) return;
  const mail = { to: ['team@example.org'], subject: 'report', text: '{}', reportsFailure: true };
  if (!broken.has('before the report')) await ctx.mail('report', mail);
  throw new Error(`${name} is broken`);
});
const JOBS = { try: tries, other: tries, starts, calls, reports, quiet: { ...tries, alerts: false } };

beforeEach(async () => {
  testBed = await openTestBed();
  redis = testBed.redis.connect();
  broken.clear();
});
afterEach(async () => {
  redis.disconnect();
  await testBed.close();
});

type Options = Partial<EngineOptions<object>> & { deathAt?: (point: DeathPoint) => boolean };

async function alertingEngine(options: Options = {}): Promise<TestEngine<object>> {
  return testBed.engine(JOBS, { alertMail: tell, ...options });
}

/** Runs a job that fails or succeeds; returns the id of the run. */
async function have(engine: Engine, how: 'failed' | 'succeeded', job = 'try'): Promise<string> {
  if (how === 'failed') broken.add(job);
  else broken.delete(job);
  const run = await engine.create({ job, ...CLI, options: { name: job } });
  expect(await engine.work(run)).toBe(how);
  return run;
}

/** The alerts so far, in order. */
function told(): Alert[] {
  return testBed.sent.map(({ text }) => JSON.parse(text) as Alert).toSorted((a, b) => a.at - b.at);
}

/** Moves a stored time of a run or a job into the past. */
async function age(key: string, field: string, ms: number): Promise<void> {
  const then = Number(await redis.hget(key, field)) - ms;
  await redis.hset(key, field, String(then));
}

describe('a job that fails', () => {
  it('reports a failing job once and its recovery once, however many runs failed', async () => {
    const { engine } = await alertingEngine();

    const runs = [];
    for (const how of ['succeeded', 'failed', 'failed', 'succeeded', 'succeeded'] as const) {
      runs.push(await have(engine, how));
      await engine.sendMails();
    }

    expect(told()).toMatchObject([
      { kind: 'failing', job: 'try', run: runs[1], state: 'failed', failures: 1, why: 'try is broken' },
      { kind: 'recovered', job: 'try', run: runs[3], failures: 2 },
    ]);
    const [first, last] = testBed.sent;
    expect(first?.headers['X-Nightshift-Run']).toBe(runs[1]);
    expect(last?.headers).toMatchObject({ 'In-Reply-To': first?.messageId, References: first?.messageId });
    expect(await redis.hlen('{nightshift}:alerts')).toBe(0);
  });

  it('raises no alert and stays healthy if it has opted out of alerts', async () => {
    const { engine } = await alertingEngine();

    await have(engine, 'failed', 'quiet');
    expect(await redis.exists('{nightshift}:alert:quiet')).toBe(0);
    await have(engine, 'failed');
    expect(await redis.exists('{nightshift}:alert:try')).toBe(1);
    await have(engine, 'succeeded', 'quiet');
    await engine.sendMails();

    expect(told()).toMatchObject([{ kind: 'failing', job: 'try' }]);
  });

  it('marks the alerts about failures that the job has mailed itself, and about their end', async () => {
    const { engine } = await alertingEngine();

    for (const how of ['failed', 'failed', 'succeeded'] as const) await have(engine, how, 'reports');
    await engine.sendMails();

    expect(told().filter(({ kind }) => kind !== undefined)).toMatchObject([
      { kind: 'failing', isReported: true },
      { kind: 'recovered', isReported: true },
    ]);
  });

  it('alerts at once when a job that had mailed its failures fails without a mail', async () => {
    const { engine } = await alertingEngine();

    await have(engine, 'failed', 'reports');
    broken.add('before the report');
    for (const how of ['failed', 'failed', 'succeeded'] as const) await have(engine, how, 'reports');
    await engine.sendMails();

    const unreported = told().filter(({ kind, isReported }) => kind !== undefined && !isReported);
    expect(unreported.map(({ kind }) => kind).toSorted()).toEqual(['recovered', 'reminder']);
  });

  it('does not report a recovery when a run succeeds that started before the failed one', async () => {
    const [started, release] = [gate(), gate()];
    const slow = jobOf(async ({ options: { name } }) => {
      if (name === 'bad') throw new Error('bad is broken');
      started.open();
      await release.passed;
    });
    const { engine } = await testBed.engine({ slow }, { alertMail: tell });
    const earlier = await engine.create({ job: 'slow', ...CLI });
    const working = engine.work(earlier);
    await started.passed;
    await age(`{nightshift}:run:${earlier}`, 'startedAt', 1000);
    await engine.work(await engine.create({ job: 'slow', ...CLI, options: { name: 'bad' } }));

    release.open();

    expect(await working).toBe('succeeded');
    await engine.sendMails();
    expect(told().map(({ kind }) => kind)).toEqual(['failing']);
  });

  it('shows whether a job is failing', async () => {
    const { engine } = await alertingEngine();
    expect((await engine.health()).get('try')).toEqual({ state: 'ok' });

    await have(engine, 'failed');
    const run = await have(engine, 'failed');
    expect((await engine.health()).get('try')).toMatchObject({
      state: 'failing',
      failures: 2,
      run,
      error: 'try is broken',
    });

    await have(engine, 'succeeded');
    expect((await engine.health()).get('try')).toEqual({
      state: 'ok',
      since: expect.stringMatching(/Z$/) as string,
    });
  });

  it('sends reminders about a failing job after one, two and four days, and weekly after that', async () => {
    const { engine } = await alertingEngine();
    await have(engine, 'failed');
    const days = [];
    for (let day = 1; day <= 30; day += 1) {
      await age('{nightshift}:alert:try', 'remindAt', 24 * HOUR_MS);
      await have(engine, 'failed');
      await engine.sendMails();
      days.push(...testBed.sent.splice(0).flatMap(({ subject }) => (subject === 'reminder' ? [day] : [])));
    }

    expect(days).toEqual([1, 3, 7, 14, 21, 28]);
  });

  it('reports a job again if it fails after a recovery', async () => {
    const { engine } = await alertingEngine();
    for (const how of ['failed', 'succeeded', 'failed', 'succeeded'] as const) await have(engine, how);
    await engine.sendMails();

    expect(told().map(({ kind }) => kind)).toEqual(['failing', 'recovered', 'failing', 'recovered']);
    expect(new Set(testBed.sent.map(({ messageId }) => messageId)).size).toBe(4);
  });

  it('a failing job recovers when its failed run is resumed and succeeds', async () => {
    const { engine } = await alertingEngine();
    let fails = true;
    const steps = jobOf(async (ctx) => {
      await ctx.step('look', { effect: 'read', retry: { tries: 1 } }, async () => {
        if (fails) throw Object.assign(new Error('it is dark'), { retryable: false });
      });
    });
    const { engine: other } = await testBed.engine({ steps }, { alertMail: tell });
    const run = await other.create({ job: 'steps', ...CLI });
    expect(await other.work(run)).toBe('failed');
    fails = false;
    await other.control.resume(run, KIM);
    expect(await other.work(run)).toBe('succeeded');
    await engine.sendMails();

    expect(told()).toMatchObject([
      { kind: 'failing', failedStep: 'look', why: 'it is dark' },
      { kind: 'recovered', run },
    ]);
  });

  it.each([
    ['before', 'end-run'],
    ['after', 'end-run'],
    ['before', 'settle-alert'],
    ['after', 'settle-alert'],
  ] as const)(
    'reports a failing job only once, even if the process dies just %s the Redis script "%s"',
    async (when, script) => {
      const dying = await alertingEngine({
        deathAt: (point) => point.when === when && point.script === script,
      });
      const living = await alertingEngine();
      broken.add('try');
      const run = await dying.engine.create({ job: 'try', ...CLI, options: { name: 'try' } });
      void dying.engine.work(run).then(() => dying.engine.sendMails());
      await dying.died;

      await eventually('the run to end', async () => {
        await living.engine.work(run);
        return (await living.engine.runs.state(run)) === 'failed';
      });
      await living.engine.sendMails();
      await living.engine.sendMails();

      expect(told()).toMatchObject([{ kind: 'failing', run }]);
    },
  );

  it('reports a failing job once, even if ten engines check at the same time', async () => {
    const engines = await Promise.all(Array.from({ length: 10 }, () => alertingEngine()));
    const jobs = ['try', 'other'];
    for (const job of jobs) await have((engines[0] as TestEngine<object>).engine, 'failed', job);

    await Promise.all(engines.map(({ engine }) => engine.sendMails()));

    expect(told().map(({ job }) => job)).toEqual(jobs);
  });

  it('an alert that cannot be formatted blocks no other mail, and is sent later by a newer version of Nightshift', async () => {
    const { engine: old } = await alertingEngine({
      alertMail: (alert) => {
        if (alert.job === 'try') throw new Error('no words');
        return tell(alert);
      },
    });
    await have(old, 'failed', 'try');
    await have(old, 'failed', 'other');
    await old.start();
    await eventually('the mail', async () => testBed.sent.length > 0);
    await eventually('the word', async () => testBed.logged.some((line) => line.includes('no words')));
    await old.close();
    expect(told().map(({ job }) => job)).toEqual(['other']);

    await (await alertingEngine()).engine.sendMails();
    expect(told().map(({ job }) => job)).toEqual(['try', 'other']);
  });

  it('reports a failing job once after a Redis outage', async () => {
    const server = await redisServer();
    const away = await openTestBed({ url: server.socket });
    try {
      const jobs = { try: jobOf(() => Promise.reject(new Error('broken'))) };
      const engines = await Promise.all([1, 2].map(() => away.engine(jobs, { alertMail: tell })));
      const [first, second] = engines.map(({ engine }) => engine) as [Engine, Engine];
      const run = await first.create({ job: 'try', ...CLI });
      expect(await first.work(run)).toBe('failed');
      await server.stop();
      const sending = [first.sendMails(), second.sendMails()];
      await server.start();
      await Promise.all(sending);

      expect(away.sent.map(({ subject }) => subject)).toEqual(['failing']);
    } finally {
      await away.close();
      await server.remove();
    }
  });
});

describe('runs that raise no alert', () => {
  it('sends no alert for a run that was cancelled or killed', async () => {
    const { engine } = await alertingEngine();
    const { passed, open } = gate();
    const { engine: slow } = await testBed.engine({ slow: jobOf(() => passed) }, { alertMail: tell });
    const cancelled = await engine.create({ job: 'try', ...CLI });
    await engine.control.cancel(cancelled, KIM);
    const killed = await slow.create({ job: 'slow', ...CLI });
    const working = slow.work(killed);
    await eventually('it to run', async () => (await slow.runs.state(killed)) === 'running');
    await slow.control.kill(killed, KIM);
    open();
    await working;
    await engine.sendMails();

    expect(told()).toEqual([]);
  });

  it('sends no alert for a manually started dry run, whether it fails or succeeds', async () => {
    const { engine } = await alertingEngine();
    broken.add('dry');
    const dry = { ...CLI, job: 'try', acting: false, options: { name: 'dry' } };
    expect(await engine.work(await engine.create(dry))).toBe('failed');
    await have(engine, 'failed');
    broken.delete('dry');
    expect(await engine.work(await engine.create(dry))).toBe('succeeded');
    await engine.sendMails();

    expect(told().map(({ kind }) => kind)).toEqual(['failing']);
  });

  it('sends an alert for an independent child run, but not for a child run whose parent waits for it', async () => {
    const { engine } = await alertingEngine();
    await engine.start();
    broken.add('bad');
    const called = await engine.create({ job: 'calls', ...CLI });
    await eventually('the caller to end', async () => (await engine.runs.state(called)) === 'succeeded');
    expect([...(await engine.health()).values()].map(({ state }) => state)).not.toContain('failing');

    const started = await engine.create({ job: 'starts', ...CLI });
    await eventually('both to end', async () => {
      const states = await Promise.all(
        ['bad', 'good'].map((name) => engine.runs.state(`${started}~${name}`)),
      );
      return states.join() === 'failed,succeeded';
    });
    await eventually('the mail', async () => testBed.sent.length > 0);

    // Its sibling says nothing of what comes next.
    expect(told()).toMatchObject([{ kind: 'failing', run: `${started}~bad` }]);
    expect((await engine.health()).get('try')).toMatchObject({ state: 'failing' });
  });
});

describe('a scheduled dry run', () => {
  it('a scheduled dry run raises an alert when it fails, because nobody is watching it', async () => {
    const { engine } = await alertingEngine();
    broken.add('try');
    const trigger = { kind: 'cron', instant: '2026-11-24T22:30:00.000Z' } as const;
    const run = await engine.create({ job: 'try', options: {}, trigger, acting: false });
    await engine.work(run);
    await engine.sendMails();

    expect(told()).toMatchObject([{ kind: 'failing', run }]);
  });
});

describe('a run that the engine stops', () => {
  it('a quarantined run marks its job as failing', async () => {
    const dying = await alertingEngine({
      deathAt: ({ when, script }) => when === 'after' && script === 'acquire-run',
    });
    const run = await dying.engine.create({ job: 'try', ...CLI });
    void dying.engine.work(run);
    await dying.died;
    const { engine } = await alertingEngine({ mostLosses: 0 });
    await eventually('quarantine', async () => {
      await engine.work(run);
      return (await engine.runs.state(run)) === 'quarantined';
    });
    await engine.sendMails();

    expect(told()).toMatchObject([{ kind: 'failing', run, state: 'quarantined' }]);
  });

  it('a run that exceeds its time limit marks its job as failing', async () => {
    const { engine } = await testBed.engine({ brief: jobOf(async () => {}, 1) }, { alertMail: tell });
    const run = await engine.create({ job: 'brief', ...CLI });
    await redis.hset(`{nightshift}:run:${run}`, 'deadline', '1');
    await engine.start();
    await eventually('the mail', async () => testBed.sent.length > 0);

    expect(told()).toMatchObject([{ kind: 'failing', run, why: 'the run exceeded its time limit' }]);
  });
});

describe('an outage', () => {
  const minutely: CronJob = {
    job: 'try',
    cron: '* * * * *',
    zone: 'UTC',
    overlap: 'queue',
    catchUp: 'none',
    options: {},
    acting: true,
  };
  const start = new Date('2027-01-01T00:00:30Z').getTime();
  const minute = (n: number): Date => new Date(start + n * 60_000);

  it('sends one outage alert that lists all missed runs, even if ten engines restart at the same time', async () => {
    const schedules = [minutely];
    const daemons = await Promise.all(Array.from({ length: 10 }, () => alertingEngine({ schedules })));
    const tick = (n: number) => Promise.all(daemons.map(({ engine }) => engine.cron.tick(minute(n))));
    await tick(0);
    await tick(1);
    await tick(31);
    await tick(32);
    await Promise.all(daemons.map(({ engine }) => engine.sendMails()));

    expect(told()).toMatchObject([
      { kind: 'missed', job: 'try', missed: 29, first: minute(1.5).getTime(), last: minute(29.5).getTime() },
    ]);
  });

  it('the outage alert says whether the most recent missed run is started belatedly', async () => {
    const { engine } = await alertingEngine({ schedules: [{ ...minutely, catchUp: 'last' }] });
    for (const n of [0, 5, 6, 20]) await engine.cron.tick(minute(n));
    await engine.sendMails();

    expect(told()).toMatchObject([
      { kind: 'missed', missed: 4, late: true },
      { kind: 'missed', missed: 13, late: true },
    ]);
  });

  it('reports skipped runs once, and then only for a run that holds up many more', async () => {
    const { engine } = await alertingEngine({ schedules: [{ ...minutely, overlap: 'skip' }] });
    let now = 0;
    await engine.cron.tick(minute(now));
    for (const skips of [2, 2, 8]) {
      for (let i = 0; i <= skips; i += 1) await engine.cron.tick(minute(++now));
      for (const run of await engine.control.due()) await engine.work(run);
    }
    await engine.sendMails();

    expect(told()).toMatchObject([1, 3].map((skipped) => ({ kind: 'skipped', job: 'try', skipped })));
  });

  it.each([
    ['queued', undefined],
    ['needs-decision', true],
  ])('says whether the run that is in the way needs a person: it is %s', async (state, needsPerson) => {
    const { engine } = await alertingEngine({ schedules: [{ ...minutely, overlap: 'skip' }] });
    for (const n of [0, 1]) await engine.cron.tick(minute(n));
    const redis = testBed.redis.connect();
    await redis.hset(`{nightshift}:run:${(await engine.control.due())[0]}`, 'state', state);
    redis.disconnect();

    await engine.cron.tick(minute(2));
    await engine.sendMails();

    expect(told().map((alert) => alert.kind === 'skipped' && alert.needsPerson)).toEqual([needsPerson]);
  });

  it('reports no outage if only the schedule has changed', async () => {
    const before = await alertingEngine({ schedules: [minutely] });
    await before.engine.cron.tick(minute(0));
    const after = await alertingEngine({ schedules: [{ ...minutely, cron: '*/2 * * * *' }] });
    await after.engine.cron.tick(minute(30));
    await after.engine.sendMails();

    expect(told()).toEqual([]);
    expect(await after.engine.cron.history()).toEqual([]);
  });

  it('reports no outage for the time in which a schedule was removed, but does for a later one', async () => {
    const startAndTick = async (schedules: CronJob[], n: number) => {
      const { engine } = await alertingEngine({ schedules });
      await engine.cron.tick(minute(n));
      await engine.sendMails();
    };
    await startAndTick([minutely], 0);
    await startAndTick([], 0);
    await startAndTick([minutely], 30);
    expect(told()).toEqual([]);

    await startAndTick([minutely], 35);

    expect(told()).toMatchObject([{ kind: 'missed', missed: 4 }]);
  });

  it('loses no run while only one of two daemons has the schedule', async () => {
    const { engine } = await alertingEngine({ schedules: [minutely] });
    await engine.cron.tick(minute(0));
    await (await alertingEngine({ schedules: [] })).engine.cron.tick(minute(1));

    await engine.cron.tick(minute(1));

    expect((await engine.cron.history()).map(({ at }) => at)).toContain(minute(0.5).toISOString());
  });
});

describe('a run that waits', () => {
  const MOST = { waits: 24 * HOUR_MS, calls: 24 * HOUR_MS };
  const waits = jobOf(async (ctx) => {
    if (ctx.options.name === 'until') {
      await ctx.waitUntil('rain', { why: 'rain', withinMs: 240 * HOUR_MS }, () => Promise.resolve(undefined));
    }
    await ctx.lease('hypervisor hv01', 'drains it');
    if (ctx.options.name === 'holds') await ctx.sleep('a while', 1e9);
  });
  const calls = jobOf(async (ctx) => {
    await ctx.call('it', 'waits', { name: 'until' });
  });

  async function daemon(): Promise<Engine> {
    const { engine } = await testBed.engine({ waits, calls }, { alertMail: tell, longWaitMs: MOST });
    return engine;
  }

  /** Creates a run that has been waiting for this many hours. */
  async function waiting(engine: Engine, name: string, hours: number, job = 'waits'): Promise<string> {
    const run = await engine.create({ job, ...CLI, options: { name } });
    expect(await engine.work(run)).toBe('waiting');
    await age(`{nightshift}:run:${run}`, 'waitingSince', hours * HOUR_MS);
    return run;
  }

  /** Lets the daemon reconcile the open runs once more. */
  async function looked(engine: Engine): Promise<void> {
    const canary = await engine.create({ job: 'waits', ...CLI, options: { name: 'canary' } });
    await engine.work(canary);
    const key = `{nightshift}:run:${canary}`;
    await age(key, 'waitingSince', 30 * HOUR_MS);
    await eventually('a look', async () => (await redis.hexists(key, 'overstayed')) === 1);
    await engine.sendMails();
    await eventually('the mail of it', async () =>
      told().some((alert) => 'run' in alert && alert.run === canary),
    );
  }

  it('sends one alert per wait if a run waits longer than its job allows', async () => {
    const engine = await daemon();
    await waiting(engine, 'holds', 0);
    const run = await waiting(engine, 'queues', 25);
    await engine.start();
    const ofRun = () => told().filter((alert) => 'run' in alert && alert.run === run);
    await looked(engine);
    await looked(engine);

    expect(ofRun()).toMatchObject([
      { kind: 'waiting', state: 'waiting', why: expect.stringContaining('hv01') as string },
    ]);

    await age(`{nightshift}:run:${run}`, 'waitingSince', HOUR_MS);
    await looked(engine);
    expect(ofRun()).toHaveLength(2);
  });

  it('sends no alert for a waiting run if it is within its time limit, its wait is not due to end yet, or only its child run is overdue', async () => {
    const engine = await daemon();
    await waiting(engine, 'holds', 0);
    const quiet = [await waiting(engine, 'queues', 23), await waiting(engine, 'until', 200)];
    const parent = await waiting(engine, '', 30, 'calls');
    await engine.work(`${parent}~it`);
    await engine.start();
    await looked(engine);

    const named = told().map((alert) => ('run' in alert ? alert.run : ''));
    for (const run of [...quiet, parent]) expect(named).not.toContain(run);
  });

  it('reports a waiting run one hour after its wait was expected to end', async () => {
    const engine = await daemon();
    await waiting(engine, 'holds', 0);
    const run = await waiting(engine, 'queues', 1);
    await redis.hset(`{nightshift}:run:${run}`, 'waitingUntil', String(Date.now() - 2 * HOUR_MS));
    await engine.start();
    await looked(engine);

    expect(told().find((alert) => 'run' in alert && alert.run === run)).toMatchObject({ kind: 'waiting' });
  });
});

describe('a run that needs a decision', () => {
  const unsure = jobOf(async (ctx) => {
    const dark = { happened: 'unclear', evidence: 'it is dark' } as const;
    const options = { effect: 'verify', retry: { tries: 1 }, verify: () => Promise.resolve(dark) } as const;
    await ctx.step('reboot', options, () => Promise.reject(new Error('broken pipe')));
  });

  it('sends only the mail with the question, and no extra alert, for a run that needs a decision', async () => {
    const askOperators = (): Mail => ({ to: OPS, subject: 'did it happen?', text: '{}' });
    const { engine } = await testBed.engine({ unsure }, { alertMail: tell, askOperators });
    const run = await engine.create({ job: 'unsure', ...CLI });
    expect(await engine.work(run)).toBe('needs-decision');
    await engine.sendMails();

    expect(testBed.sent.map(({ subject }) => subject)).toEqual(['did it happen?']);
  });

  it('raises an alert for a run that needs a decision but has sent no question', async () => {
    const { engine: maker } = await alertingEngine();
    const run = await maker.create({ job: 'try', ...CLI });
    const { engine } = await testBed.engine({}, { alertMail: tell, timings: { declineMs: 0 } });
    expect(await engine.work(run)).toBe('needs-decision');
    await engine.sendMails();

    expect(told()).toMatchObject([
      { kind: 'undecided', job: 'try', run, why: expect.stringContaining('try') as string },
    ]);
  });
});

describe('a mail for several channels', () => {
  it('creates one outbox entry per channel, so that a failure on one channel does not resend on the others', async () => {
    const tried: string[] = [];
    const { engine } = await alertingEngine({
      alertMail: (alert) => ({ ...tell(alert), to: [...OPS, 'kim@example.org', 'webhook:operators'] }),
      deliver: async ({ to, messageId }) => {
        tried.push(`${to.join(' ')} ${messageId.replace(/\.\d+/, '')}`);
        if (to.includes('webhook:operators')) throw Object.assign(new Error('503'), { retryable: true });
      },
    });
    const run = await have(engine, 'failed');
    for (let i = 0; i < 3; i += 1) {
      await engine.sendMails();
      for (const id of await redis.zrange('{nightshift}:outbox:due:channels', '0', '-1')) {
        await redis.zadd('{nightshift}:outbox:due:channels', 0, id);
      }
    }

    expect(tried.toSorted()).toEqual([
      `ops@example.org kim@example.org <${run}.failing@nightshift.test>`,
      ...Array.from(
        { length: 3 },
        () => `webhook:operators <${run}.failing.webhook-operators@nightshift.test>`,
      ),
    ]);
  });
});
