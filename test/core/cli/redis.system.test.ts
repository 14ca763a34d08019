/** Commands fail quickly or warn when Redis is unreachable, has unsafe settings, or has lost data. */
import { describe, expect, it, onTestFinished } from 'vitest';
import { openSite, type Site } from '../../support/nightshift.ts';
import { freePort } from '../../support/ports.ts';

async function site(settings = ''): Promise<Site> {
  const opened = await openSite({ settings });
  onTestFinished(() => opened.close());
  return opened;
}

describe('an unreachable Redis', () => {
  it.each(['runs', 'daemon'])(
    'if Redis is unreachable, the command %s exits quickly with a one-sentence error and exit code 69',
    async (command) => {
      const away = await site(`redis: { url: "redis://127.0.0.1:${await freePort()}" }`);

      const { exit, out, err } = await away.nightshift(command);

      expect(err).toMatch(
        /^Redis redis:\/\/127\.0\.0\.1:\d+ cannot be reached: connect ECONNREFUSED 127\.0\.0\.1:\d+\n$/,
      );
      expect(out).toBe('');
      expect(exit).toBe(69);
    },
  );
});

describe('a Redis whose settings have become unsafe', () => {
  it('starts no run if the Redis settings have become unsafe, but accepts a freeze with a warning', async () => {
    const { nightshift, ping, redis } = await site();
    await ping();
    await redis.config('SET', 'maxmemory-policy', 'allkeys-lru');

    const started = await nightshift('run', 'send-ping', '--go');
    const frozen = await nightshift('freeze', '--reason', 'Redis may drop data');

    expect(started.exit).toBe(69);
    expect(frozen).toMatchObject({
      exit: 0,
      err: expect.stringContaining('maxmemory-policy is allkeys-lru'),
    });
  });
});

describe('a Redis that lost data', () => {
  it('after Redis has lost data, read-only commands print a warning and nothing starts until an operator accepts the loss', async () => {
    const { nightshift, json, ping, redis } = await site();
    const id = await ping();
    await redis.flushall();

    const read = await nightshift('runs');
    const started = await nightshift('run', 'send-ping', '--go', '--json');

    expect(read.out).toBe('No runs.\n');
    expect(read.err).toBe(
      'Redis has lost all Nightshift data (it was flushed, or this is a different Redis).\n' +
        'No jobs are started until an operator has checked this and runs: nightshift accept-redis\n',
    );
    expect(read.exit).toBe(0);
    expect(JSON.parse(started.out)).toEqual({
      error: expect.stringContaining('Redis has lost all Nightshift data'),
    });
    expect(started.exit).toBe(69);

    const accepted = await nightshift('accept-redis');

    expect(accepted.out).toContain('The problem was: Redis has lost all Nightshift data');
    expect(accepted.exit).toBe(0);
    expect(accepted.out).toContain('A running daemon keeps looking for orphans');
    await nightshift('thaw');
    expect((await nightshift('thaw')).out).toMatch(/^The freeze is lifted\.\n/);
    expect((await nightshift('run', 'send-ping', '--go')).exit).toBe(0);
    expect((await nightshift('show', id)).exit).toBe(2);
    expect(await json('accept-redis')).toEqual({
      error: expect.stringMatching(/^Redis is already trusted.*add --restored/),
    });
  });

  it('after Redis has lost data, work can be halted but not restarted, and stays halted once an operator accepts the loss', async () => {
    const { nightshift, ping, redis } = await site();
    await ping();
    await redis.hincrby('{nightshift}:meta', 'seq', -1);

    const exits = [(await nightshift('halt')).exit, (await nightshift('thaw')).exit];
    const accepted = await nightshift('accept-redis');

    expect(exits).toEqual([0, 69]);
    expect(accepted.out).toContain('The problem was: Redis was rolled back');
    expect(await redis.hget('{nightshift}:meta', 'mode')).toBe('halt');
  });

  it("makes unfinished runs wait for an operator's decision after Redis has lost data", async () => {
    const { nightshift, json, ping, redis } = await site();
    const id = await ping({ trouble: 'unclear' });
    await redis.hincrby('{nightshift}:meta', 'seq', -3);

    const doubted = await nightshift('resume', id);
    const accepted = await nightshift('accept-redis');

    expect(doubted.err).toContain('Redis was rolled back');
    expect(doubted.exit).toBe(2);
    expect(accepted.out).toContain(
      '1 unfinished run needs your decision. See: nightshift runs --state needs-decision\n',
    );
    expect(await json('runs', '--state', 'needs-decision')).toMatchObject([{ id }]);
  });

  it('shows that the daemon is running while it waits for accept-redis, and then offers to cancel open runs', async () => {
    const { nightshift, ping, redis, start } = await site();
    await nightshift('freeze');
    const id = await ping();
    await redis.hincrby('{nightshift}:meta', 'seq', -1);
    await start('daemon').says('nightshift starts no jobs');

    const [status, runs] = [await nightshift('status'), await nightshift('runs')];
    await nightshift('accept-redis');

    expect(status.out).toContain(
      '1 running on this machine. No work starts until you run: nightshift accept-redis',
    );
    expect(runs.err).not.toContain('No daemon');
    expect((await nightshift('show', id)).out).toContain('nightshift cancel send-ping');
    expect((await nightshift('cancel', id)).out).toContain('It has ended without cleanup');
    await nightshift('thaw');
    expect(await nightshift('resume', '--follow', id)).toMatchObject({
      exit: 3,
      out: expect.stringMatching(
        /starts the job again from the first step.*Did the step "ping 1" take effect/s,
      ),
    });
  });
});
