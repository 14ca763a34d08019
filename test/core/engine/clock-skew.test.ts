/** Skewed or jumping clocks neither duplicate scheduled runs nor let daemons take over each other's runs. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Clock } from '../../../src/core/engine/clock.ts';
import type { CronJob } from '../../../src/core/engine/cron.ts';
import type { Log } from '../../../src/core/engine/job.ts';
import { ClockGuard } from '../../../src/core/engine/redis/clock-guard.ts';
import { eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { chanceOf } from './support/chance.ts';
import { CLI, gate, jobOf } from './support/jobs.ts';

const MINUTE_MS = 60_000;
const MINUTELY: CronJob = {
  job: 'try',
  cron: '* * * * *',
  zone: 'UTC',
  overlap: 'queue',
  catchUp: 'last',
  options: {},
  acting: true,
};
const jobs = { try: jobOf(async () => {}) };

let testBed: TestBed;
beforeEach(async () => {
  testBed = await openTestBed();
});
afterEach(() => testBed.close());

/** A clock that is this far ahead of Redis's; negative means behind. */
function clockAhead(ms: number): Clock & { set(ms: number): void } {
  let aheadMs = ms;
  return {
    now: () => new Date(Date.now() + aheadMs),
    realMs: (ms) => ms,
    isReal: true,
    set: (ms) => {
      aheadMs = ms;
    },
  };
}

describe('the clock of a daemon', () => {
  it.each([
    { aheadMs: 0, said: [], objection: undefined },
    { aheadMs: -1500, said: [], objection: undefined },
    {
      aheadMs: 5000,
      said: ["warn this machine's clock differs from the Redis server's clock"],
      objection: undefined,
    },
    {
      aheadMs: -29_000,
      said: ["warn this machine's clock differs from the Redis server's clock"],
      objection: undefined,
    },
    {
      aheadMs: 90_000,
      said: ['error schedules paused: clock skew'],
      objection: "its clock is 90 s ahead of the Redis server's clock",
    },
    {
      aheadMs: -300_000,
      said: ['error schedules paused: clock skew'],
      objection: "its clock is 300 s behind the Redis server's clock",
    },
  ])(
    'logs the right warning when the daemon clock is $aheadMs ms ahead of Redis',
    async ({ aheadMs, said, objection }) => {
      const redis = testBed.redis.connect();
      const heard: string[] = [];
      const hear = (level: string) => (message: string) => void heard.push(`${level} ${message}`);
      const log: Log = { info: hear('info'), warn: hear('warn'), error: hear('error') };
      const clock = clockAhead(aheadMs);
      const guard = new ClockGuard({ clock, redis, prefix: '{clocks}', node: 'a', log });

      for (let i = 0; i < 3; i += 1) await guard.compare();
      const objected = guard.objection;
      clock.set(0);
      await guard.compare();
      redis.disconnect();

      expect(heard).toEqual(
        said.length === 0
          ? []
          : [...said, "info this machine's clock agrees with the Redis server's clock again"],
      );
      expect(objected).toBe(objection);
      expect(guard.objection).toBeUndefined();
    },
  );

  it.each([90_000, -300_000])(
    'a daemon whose clock is off by %i ms starts no scheduled runs, and is reported as faulty until its clock is corrected',
    async (aheadMs) => {
      const clock = clockAhead(aheadMs);
      const wrong = await testBed.engine(jobs, { schedules: [MINUTELY], clock });
      const right = await testBed.engine(jobs, { schedules: [MINUTELY] });
      await right.engine.cron.tick(new Date(Date.now() - 3 * MINUTE_MS));

      await wrong.engine.start();
      const held = await eventually('it to say so', async () => (await right.engine.heldSchedules())[0]);
      const before = await right.engine.cron.history();
      await right.engine.start();
      const after = await right.engine.cron.history();
      clock.set(0);
      await eventually('all to hear of it', async () => (await right.engine.heldSchedules()).length === 0);

      expect(held.why).toBe(
        `its clock is ${Math.abs(aheadMs) / 1000} s ${aheadMs > 0 ? 'ahead of' : 'behind'} the Redis server's clock`,
      );
      expect(before).toEqual([]);
      expect(after.length).toBeGreaterThanOrEqual(2);
      expect(wrong.engine.schedulesHeld).toBeUndefined();
    },
  );

  it.each([
    [4 * MINUTE_MS, false],
    [6 * MINUTE_MS, true],
    [-6 * MINUTE_MS, true],
  ])(
    'tells the steps of a daemon without schedules, and its alarm, of a difference of %i ms: %s',
    async (aheadMs, isTold) => {
      let seen: number | undefined;
      const ask = jobOf((ctx) =>
        ctx.step('ask', { effect: 'read' }, async ({ disputingTime }) => void (seen = await disputingTime())),
      );
      const { engine } = await testBed.engine({ ask }, { clock: clockAhead(aheadMs) });
      const id = 'ask~1';
      await engine.create({ id, job: 'ask', ...CLI });

      await engine.work(id);
      await engine.start();

      expect([seen !== undefined, engine.daemonState?.schedulesHeld !== undefined]).toEqual([isTold, isTold]);
    },
  );

  it("stops reporting a daemon's wrong clock after that daemon has stopped", async () => {
    const wrong = await testBed.engine(jobs, { schedules: [MINUTELY], clock: clockAhead(90_000) });
    const right = await testBed.engine(jobs);
    await wrong.engine.start();
    const held = await right.engine.heldSchedules();

    await wrong.engine.close();

    expect(held).toHaveLength(1);
    expect(await right.engine.heldSchedules()).toEqual([]);
  });

  it('allows a simulated clock that is independent of real time, as in the demo', async () => {
    const clock: Clock = { now: () => new Date('2031-06-01T12:00:30Z'), realMs: (ms) => ms / 60 };
    const { engine } = await testBed.engine(jobs, { schedules: [MINUTELY], clock });
    await engine.cron.tick(new Date('2031-06-01T11:59:30Z'));

    await engine.start();

    expect(await engine.cron.history()).toEqual([
      { job: 'try', at: '2031-06-01T12:00:00.000Z', run: 'try~20310601T120000Z' },
    ]);
    expect(engine.schedulesHeld).toBeUndefined();
  });
});

describe('daemons whose clocks differ', () => {
  it('daemons create exactly one run per scheduled time, even if one clock jumps back', async () => {
    const aheadMs = [
      () => 0,
      () => 90_000,
      () => -300_000,
      (minute: number) => (minute % 7 < 3 ? -2 * MINUTE_MS : 0),
    ];
    const daemons = await Promise.all(aheadMs.map(() => testBed.engine(jobs, { schedules: [MINUTELY] })));
    const chance = chanceOf(7);
    const start = Date.parse('2027-03-28T00:00:30Z');
    await daemons[0]?.engine.cron.tick(new Date(start));
    const minutes = 300;

    for (let minute = 0; minute <= minutes; minute += 1) {
      const at = start + minute * MINUTE_MS;
      const ticks = daemons.map(
        ({ engine }, i) =>
          () =>
            engine.cron.tick(new Date(at + (aheadMs[i]?.(minute) ?? 0))),
      );
      // Sometimes side by side, sometimes one after the other.
      if (chance.next() < 0.5) await Promise.all(chance.shuffled(ticks).map((tick) => tick()));
      else for (const tick of chance.shuffled(ticks)) await tick();
    }

    const history = (await daemons[0]?.engine.cron.history(1000)) ?? [];
    const instants = Array.from({ length: history.length }, (_, i) =>
      new Date(start + 30_000 + i * MINUTE_MS).toISOString(),
    );
    expect(history.filter(({ leftOut }) => leftOut !== undefined)).toEqual([]);
    expect(history.map(({ at }) => at).toReversed()).toEqual(instants);
    // The one that is ahead has made the next one or two already.
    expect(history.length - minutes).toBeGreaterThanOrEqual(0);
    expect(history.length - minutes).toBeLessThanOrEqual(2);
    expect(await daemons[0]?.engine.runs.list({ limit: 1000 })).toHaveLength(history.length);
  });

  it.each([
    { ahead: 'five hours', aheadMs: 300 * MINUTE_MS },
    { ahead: 'a year', aheadMs: 365 * 1440 * MINUTE_MS },
  ])(
    'daemons still create scheduled runs after all their clocks were temporarily ahead by $ahead',
    async ({ aheadMs }) => {
      const { engine } = await testBed.engine(jobs, { schedules: [MINUTELY] });
      const start = Date.parse('2027-03-28T00:00:30Z');
      for (const now of [start, start + aheadMs]) await engine.cron.tick(new Date(now));

      for (const minute of [1, 2, 3]) await engine.cron.tick(new Date(start + minute * MINUTE_MS));

      const [third, second, first] = await engine.runs.list({});
      expect([first?.id, second?.id, third?.id]).toEqual(
        ['01', '02', '03'].map((minute) => `try~20270328T00${minute}00Z`),
      );
    },
  );

  it.each([
    [90_000, -300_000],
    [-300_000, 90_000],
  ])(
    'daemons whose clocks are off by %i ms and %i ms do not take over each other’s runs',
    async (ofOwner, ofOther) => {
      const going = gate();
      const works = { try: jobOf((ctx) => ctx.step('work', { effect: 'once' }, () => going.passed)) };
      const owner = await testBed.engine(works, { clock: clockAhead(ofOwner) });
      const other = await testBed.engine(works, { clock: clockAhead(ofOther) });
      const run = await owner.engine.create({ job: 'try', ...CLI });
      const worked = owner.engine.work(run);
      await eventually('the step', async () => (await other.engine.runs.get(run))?.steps.length === 1);
      await other.engine.start();
      const redis = testBed.redis.connect();
      const leases = new Set<string | null>();
      const asked = new Set<string>();

      // Eight renewals are two leases: time enough to steal it.
      await eventually('eight renewals', async () => {
        asked.add(await other.engine.work(run));
        leases.add(await redis.hget(`{nightshift}:run:${run}`, 'leaseUntil'));
        return leases.size > 8;
      });
      redis.disconnect();
      going.open();

      expect(await worked).toBe('succeeded');
      expect(asked).toEqual(new Set(['refused']));
      expect((await other.engine.runs.get(run))?.claims).toBe(1);
    },
  );
});

describe("Redis's clock", () => {
  /** Sets the clock as far as runs can see, by shifting everything recorded in Redis. */
  const SET = `
    local by, prefix = -tonumber(ARGV[1]), KEYS[1] .. ':'
    redis.call('HINCRBY', prefix .. 'meta', 'lookedAt', by)
    for _, run in ipairs(redis.call('ZRANGE', prefix .. 'open', 0, -1)) do
      local hash = prefix .. 'run:' .. run
      redis.call('ZINCRBY', prefix .. 'open', by, run)
      for _, time in ipairs({ 'leaseUntil', 'deadline' }) do
        if redis.call('HEXISTS', hash, time) == 1 then redis.call('HINCRBY', hash, time, by) end
      end
      for _, step in ipairs(redis.call('ZRANGE', hash .. ':steps', 0, -1)) do redis.call('ZINCRBY', hash .. ':steps', by, step) end
    end
    for _, mail in ipairs(redis.call('ZRANGE', prefix .. 'outbox:due', 0, -1)) do redis.call('ZINCRBY', prefix .. 'outbox:due', by, mail) end`;
  const HOUR_MS = 3_600_000;
  const HOURS_MS = 5 * HOUR_MS;

  async function set(byMs: number): Promise<void> {
    const redis = testBed.redis.connect();
    await redis.eval(SET, 1, '{nightshift}', byMs);
    redis.disconnect();
  }

  /** A daemon whose run, with a time limit of an hour, is in a step that must not be repeated. */
  async function runInStep(timings: { renewMs: number; reconcileMs: number }) {
    const [under, go] = [gate(), gate()];
    const works = jobOf(async (ctx) => {
      await ctx.step('reboot', { effect: 'once' }, async () => {
        under.open();
        await go.passed;
      });
      await ctx.step('next', { effect: 'idempotent', disruptive: true }, async () => {});
    }, HOUR_MS);
    const { engine } = await testBed.engine({ try: works }, { timings });
    await engine.start();
    const id = await engine.create({ job: 'try', ...CLI });
    await under.passed;
    const finish = () => {
      go.open();
      return eventually('the end', async () => {
        const run = await engine.runs.get(id);
        return run?.endedAt !== undefined && run;
      });
    };
    return { works, id, finish };
  }

  it.each([
    { first: 'a reconciliation', timings: { renewMs: 75, reconcileMs: 10 } },
    { first: 'a renewal of the lease', timings: { renewMs: 10, reconcileMs: HOUR_MS } },
  ])(
    'no run is ended when the Redis clock jumps forward by hours and the next event is $first',
    async ({ timings }) => {
      const { id, finish } = await runInStep(timings);

      await set(HOURS_MS);
      const redis = testBed.redis.connect();
      const leases = new Set<string | null>();
      await eventually('eight renewals', async () => {
        leases.add(await redis.hget(`{nightshift}:run:${id}`, 'leaseUntil'));
        return leases.size > 8 || leases.has(null);
      });
      redis.disconnect();

      expect(await finish()).toMatchObject({ state: 'succeeded', claims: 1 });
    },
  );

  it('no run is taken from a healthy daemon when the Redis clock jumps forward by hours', async () => {
    const { works, id, finish } = await runInStep({ renewMs: HOUR_MS, reconcileMs: HOUR_MS });
    const other = await testBed.engine({ try: works }, { timings: { reconcileMs: HOUR_MS } });
    await other.engine.start();

    await set(HOURS_MS);

    expect(await other.engine.work(id)).toBe('refused');
    expect(await finish()).toMatchObject({ state: 'succeeded', claims: 1 });
  });

  it('waiting runs and mails are still handled on time when the Redis clock jumps back by hours', async () => {
    let looks = 0;
    const waits = jobOf(async (ctx) => {
      await ctx.mail('begun', { to: ['ops@example.org'], subject: 'x', text: '' });
      const wait = { why: 'its end', withinMs: 3_600_000, everyMs: 20 };
      await ctx.waitUntil('end', wait, async () => void (looks += 1));
    });
    const busy = Object.assign(new Error('450 greylisted'), { retryable: true });
    const { engine } = await testBed.engine({ try: waits }, { deliver: () => Promise.reject(busy) });
    await engine.start();
    await engine.create({ job: 'try', ...CLI });
    await eventually('a look', async () => looks > 0);
    await eventually('a try to send', async () => testBed.logged.join().includes('greylisted'));

    await set(-HOURS_MS);
    const before = looks;

    await eventually('two more looks', async () => looks > before + 1);
    const redis = testBed.redis.connect();
    const [, dueAt] = await redis.zrange('{nightshift}:outbox:due', '0', '0', 'WITHSCORES');
    redis.disconnect();
    expect(Number(dueAt) - Date.now()).toBeLessThan(60_000);
  });
});
