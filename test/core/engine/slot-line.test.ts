/** The queue for a slot keeps its order, and advances when a run ahead is cancelled or waits for a person. */
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Engine } from '../../../src/core/engine/engine.ts';
import { eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, type Gate, gate, jobOf, KIM } from './support/jobs.ts';

/** No worker listens here: the test executes runs one by one, in the order that it needs. */
describe('the queue for a concurrency slot', () => {
  let testBed: TestBed;
  let engine: Engine;
  let places: number;
  let done: Gate;

  const jobs = {
    stands: jobOf((ctx) => ctx.slot('drain', places, 'drains')),
    holds: jobOf(async (ctx) => {
      await ctx.slot('drain', places, 'drains');
      await done.passed;
    }),
    asks: jobOf(async (ctx) => {
      const unclear = () => Promise.reject(new Error('the ping got no reply'));
      await Promise.all([ctx.step('ping', { effect: 'once' }, unclear), ctx.slot('drain', places, 'drains')]);
    }),
    leases: jobOf(async (ctx) => {
      await ctx.lease('hv07', 'looks at it');
      await ctx.release('hv07');
      await ctx.slot('drain', places, 'drains');
    }),
    keeps: jobOf(async (ctx) => {
      await ctx.lease('hv07', 'keeps it');
      await ctx.slot('drain', places, 'drains');
    }),
  };

  beforeEach(async () => {
    places = 1;
    done = gate();
    testBed = await openTestBed();
    engine = (await testBed.engine(jobs)).engine;
  });
  afterEach(() => testBed.close());

  function create(job: keyof typeof jobs): Promise<string> {
    return engine.create({ job, ...CLI });
  }

  /** A run that holds the slot and releases it when told to. */
  async function holder(): Promise<{ end: () => Promise<unknown> }> {
    const id = await create('holds');
    const worked = engine.work(id);
    await eventually('the slot to be had', async () => {
      const redis = testBed.redis.connect();
      const holders = await redis.zrange('{nightshift}:slot:drain', '0', '-1');
      redis.disconnect();
      return holders.includes(id);
    });
    return {
      end: () => {
        done.open();
        return worked;
      },
    };
  }

  it('the queue for a concurrency slot advances when the first run is cancelled before it takes the slot', async () => {
    const first = await holder();
    const [cancelled, next] = [await create('stands'), await create('stands')];
    await engine.work(cancelled);
    await engine.work(next);
    await first.end();
    await engine.control.cancel(cancelled, KIM);

    await engine.work(cancelled);

    expect(await engine.runs.state(cancelled)).toBe('cancelled');
    expect(await engine.work(next)).toBe('succeeded');
  });

  it('no run gets a concurrency slot while another run holds exclusive access', async () => {
    const alone = await holder();
    places = 3;
    const sharing = [await create('stands'), await create('stands')];
    for (const id of sharing) expect(await engine.work(id)).toBe('waiting');

    await alone.end();

    for (const id of sharing) expect(await engine.runs.state(id)).toBe('queued');
  });

  it('no run overtakes a run that is waiting for exclusive access', async () => {
    places = 3;
    const sharing = await holder();
    const [alone, later] = [await create('stands'), await create('stands')];
    places = 1;
    await engine.work(alone);
    places = 3;
    expect(await engine.work(later)).toBe('waiting');

    await sharing.end();

    expect([await engine.runs.state(alone), await engine.runs.state(later)]).toEqual(['queued', 'waiting']);
  });

  it('the queue for a concurrency slot advances when a queued run is waiting for an operator', async () => {
    const first = await holder();
    const [asking, next] = [await create('asks'), await create('stands')];
    await engine.work(asking);
    await engine.work(next);

    await first.end();

    expect(await engine.runs.state(asking)).toBe('needs-decision');
    expect(await engine.work(next)).toBe('succeeded');
  });

  it('the queue for a concurrency slot advances when a later run holds a lease that an earlier run has released', async () => {
    const first = await holder();
    const [ahead, behind] = [await create('leases'), await create('keeps')];
    await engine.work(ahead);
    await engine.work(behind);
    await first.end();

    expect(await engine.work(ahead)).toBe('succeeded');
    expect(await engine.work(behind)).toBe('succeeded');
  });

  it('admits one run per concurrency slot when several slots become free at once', async () => {
    places = 2;
    const holders = [await holder(), await holder()];
    const waiting = [await create('stands'), await create('stands')];
    for (const run of waiting) await engine.work(run);

    await Promise.all(holders.map(({ end }) => end()));

    expect(await Promise.all(waiting.map((run) => engine.runs.state(run)))).toEqual(['queued', 'queued']);
  });
});
