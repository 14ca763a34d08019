/** Queries fail promptly while Redis is unresponsive, but may take long while it answers probes. */
import { describe, expect, it } from 'vitest';
import { withRedisTimeout } from '../../../src/core/http/redis-timeout.ts';

/** A Redis that can stop responding and come back. */
function redis() {
  let back = Promise.withResolvers<void>();
  back.resolve();
  let probes = 0;
  return {
    leave: () => {
      back = Promise.withResolvers<void>();
    },
    comeBack: () => back.resolve(),
    probes: () => probes,
    probe: async () => {
      probes += 1;
      await back.promise;
    },
  };
}

const QUICK = { silenceMs: 20, answerMs: 10_000 };

describe('a Redis query with a timeout', () => {
  it('returns the result of a Redis query that responds in time', async () => {
    const ask = withRedisTimeout({ probe: redis().probe, ...QUICK });

    expect(await ask(async () => 'answer')).toBe('answer');
    await expect(ask(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
  });

  it('sends no query while Redis is not responding, and does not pile up health probes', async () => {
    const server = redis();
    const ask = withRedisTimeout({ probe: server.probe, ...QUICK });
    server.leave();
    let asked = 0;

    const all = await Promise.allSettled(
      Array.from({ length: 50 }, () =>
        ask(async () => {
          asked += 1;
        }),
      ),
    );

    expect(all.every((result) => result.status === 'rejected')).toBe(true);
    expect(all[0]).toMatchObject({ reason: { name: 'RedisAway', asked: false } });
    expect(asked).toBe(0);
    expect(server.probes()).toBe(1);

    server.comeBack();
    expect(await ask(async () => 'answer')).toBe('answer');
  });

  it('fails a query if Redis stops responding while it runs, and handles the error that the query throws later', async () => {
    const server = redis();
    const ask = withRedisTimeout({ probe: server.probe, ...QUICK });
    const late = Promise.withResolvers<never>();

    const asking = ask(() => {
      server.leave();
      return late.promise;
    });

    await expect(asking).rejects.toMatchObject({ name: 'RedisAway', asked: true });
    late.reject(new Error('too late'));
    await new Promise((resolve) => setImmediate(resolve));
  });

  it('allows a slow query as long as Redis responds to health probes', async () => {
    const server = redis();
    const ask = withRedisTimeout({ probe: server.probe, ...QUICK });
    const slow = Promise.withResolvers<string>();

    const asking = ask(() => slow.promise);
    while (server.probes() < 4) await new Promise((resolve) => setImmediate(resolve));
    slow.resolve('answer');

    expect(await asking).toBe('answer');
  });

  it('does not blame Redis for the time in which this process was too busy to read its answer', async () => {
    async function probeBehindSlowPages(): Promise<void> {
      for (let page = 0; page < 5; page += 1) {
        await new Promise((resolve) => setImmediate(resolve));
        for (const end = performance.now() + QUICK.silenceMs; performance.now() < end;);
      }
    }
    const ask = withRedisTimeout({ probe: probeBehindSlowPages, ...QUICK });

    expect(await ask(async () => 'answer')).toBe('answer');
  });

  it('fails a Redis query after its time limit', async () => {
    const ask = withRedisTimeout({ probe: redis().probe, silenceMs: 10, answerMs: 50 });

    await expect(ask(() => new Promise(() => {}))).rejects.toMatchObject({ name: 'RedisAway', asked: true });
  });
});
