/** Runs survive an outage of a real Redis, and repeat at most the step that was in flight. */

import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openRedis } from '../../../src/core/engine/redis/redis.ts';
import type { CallScript } from '../../../src/core/engine/redis/scripts.ts';
import { eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { closedAddress } from '../../support/ports.ts';
import { CLI, type Context, gate, jobOf } from './support/jobs.ts';
import { type RedisServer, redisServer } from './support/redis-server.ts';

/** Of a real daemon. */
const LEASE_MS = 6000;
const STEPS = ['one', 'two', 'three', 'four', 'five'];

/** Five steps; in the third, the run may be suspended for a while. */
function fiveSteps(did: string[], inThird: () => Promise<void>) {
  return jobOf(async (ctx: Context) => {
    for (const key of STEPS) {
      await ctx.step(key, { effect: 'idempotent' }, async ({ attempt }) => {
        did.push(key);
        if (key === 'three' && attempt === 1) await inThird();
      });
    }
  });
}

interface Trouble {
  readonly how: 'frozen' | 'restarted';
  readonly at: 'in a step' | 'at the end';
  readonly awayMs: number;
}

/** Runs two daemons on one Redis that becomes unavailable; returns the effects when the run has ended. */
async function workThrough(
  server: RedisServer,
  { how, at, awayMs }: Trouble,
  options: object,
): Promise<string[]> {
  const testBed = await openTestBed({ url: server.socket });
  try {
    const did: string[] = [];
    const back: Promise<void>[] = [];
    const leave = (): void => void back.push(server.away(how, awayMs));
    const around =
      (call: CallScript): CallScript =>
      async (name, args, blob) => {
        if (name === 'end-run' && at === 'at the end' && back.length === 0) leave();
        return call(name, args, blob);
      };
    const job = fiveSteps(did, async () => {
      if (at === 'at the end') return;
      leave();
      await sleep(awayMs / 2);
    });
    const engines = [
      await testBed.engine({ five: job }, { ...options, around }),
      await testBed.engine({ five: job }, { ...options, around }),
    ] as const;
    for (const { engine } of engines) await engine.start();
    const id = await engines[0].engine.create({ job: 'five', ...CLI });

    await eventually('Redis to go', async () => back.length > 0);
    await Promise.all(back);
    const { runs } = engines[0].engine;
    await eventually('the end', async () => (await runs.get(id))?.state === 'succeeded');
    return did;
  } finally {
    await testBed.close();
  }
}

function timesOf(did: readonly string[]): Record<string, number> {
  return Object.fromEntries(STEPS.map((key) => [key, did.filter((one) => one === key).length]));
}

describe.concurrent('a run during a Redis outage', () => {
  it.concurrent.for<Trouble>([
    { how: 'frozen', at: 'in a step', awayMs: 700 },
    { how: 'frozen', at: 'in a step', awayMs: 2300 },
    { how: 'frozen', at: 'at the end', awayMs: 2300 },
    { how: 'restarted', at: 'in a step', awayMs: 700 },
    { how: 'restarted', at: 'in a step', awayMs: 2300 },
    { how: 'restarted', at: 'at the end', awayMs: 2300 },
  ])(
    'with 300 ms leases, only the step in progress is repeated when Redis is $how $at for $awayMs ms',
    async (trouble) => {
      const server = await redisServer();
      try {
        const { three, ...others } = timesOf(await workThrough(server, trouble, {}));

        expect(others).toEqual({ one: 1, two: 1, four: 1, five: 1 });
        expect(three).toBeLessThanOrEqual(trouble.at === 'in a step' ? 2 : 1);
      } finally {
        await server.remove();
      }
    },
  );

  it.concurrent.for<Trouble>([
    { how: 'frozen', at: 'in a step', awayMs: 5000 },
    { how: 'restarted', at: 'in a step', awayMs: 5000 },
    { how: 'restarted', at: 'at the end', awayMs: 5000 },
    { how: 'restarted', at: 'in a step', awayMs: 45_000 },
    { how: 'restarted', at: 'at the end', awayMs: 45_000 },
  ])(
    'with the default timings, a step is repeated only if it outlasts its lease when Redis is $how $at for $awayMs ms',
    async (trouble) => {
      const server = await redisServer();
      try {
        const did = await workThrough(server, trouble, { timings: { leaseMs: LEASE_MS } });

        const three = trouble.at === 'in a step' && trouble.awayMs / 2 > LEASE_MS ? 2 : 1;
        expect(timesOf(did)).toEqual({ one: 1, two: 1, three, four: 1, five: 1 });
      } finally {
        await server.remove();
      }
    },
  );

  it.concurrent('if Redis has never responded, starting a run fails with a clear message', async () => {
    const closed = await closedAddress();
    const nowhere = { url: `redis://kim:p@ss@${closed}`, stateDir: '/nowhere', onError: () => {} };

    await expect(openRedis(nowhere)).rejects.toThrow(
      `Redis redis://${closed} cannot be reached: connect ECONNREFUSED ${closed}`,
    );
  });
});

describe('an engine', () => {
  let server: RedisServer;
  let testBed: TestBed;
  let did: string[];

  beforeEach(async () => {
    server = await redisServer();
    testBed = await openTestBed({ url: server.socket });
    did = [];
  });
  afterEach(async () => {
    server.signal('SIGCONT');
    await testBed.close();
    await server.remove();
  });

  it.each(['frozen', 'ended'])(
    'the engine shuts down even if Redis is %s and its run cannot be handed over',
    async (how) => {
      const under = gate();
      const job = jobOf((ctx) =>
        ctx.step('wait', { effect: 'read' }, async () => {
          under.open();
          await new Promise<void>(() => {});
        }),
      );
      const timings = { leaseMs: 300, renewMs: 75, reconcileMs: 100, graceMs: 200, drainMs: 300 };
      const { engine } = await testBed.engine({ wait: job }, { timings });
      await engine.start();
      await engine.create({ job: 'wait', ...CLI });
      await under.passed;
      if (how === 'frozen') server.signal('SIGSTOP');
      else await server.stop();

      await engine.close();

      if (how === 'ended') await server.start();
    },
  );

  it.each([
    { trouble: 'is a replica', begin: ['REPLICAOF', '127.0.0.1', '1'], end: ['REPLICAOF', 'NO', 'ONE'] },
    {
      trouble: 'has no memory left',
      begin: ['CONFIG', 'SET', 'maxmemory', '1'],
      end: ['CONFIG', 'SET', 'maxmemory', '0'],
    },
  ])(
    'the engine waits without failing a step while Redis $trouble and cannot write',
    async ({ begin, end }) => {
      const redis = testBed.redis.connect();
      const job = fiveSteps(did, async () => {
        await redis.call(...(begin as [string, ...string[]]));
        setTimeout(() => void redis.call(...(end as [string, ...string[]])), 600);
      });
      const timings = { leaseMs: 6000, renewMs: 75, reconcileMs: 100, graceMs: 200 };
      const { engine } = await testBed.engine({ five: job }, { timings });
      const id = await engine.create({ job: 'five', ...CLI });

      const outcome = await engine.work(id);

      expect(outcome).toBe('succeeded');
      expect(did).toEqual(STEPS);
      redis.disconnect();
    },
  );
});
