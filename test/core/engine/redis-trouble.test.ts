/** Data loss and unsafe settings in a real Redis are noticed, and a private Redis restarts after a kill. */
// @module-tag slow
import { execSync, spawn } from 'node:child_process';
import { appendFileSync, cpSync, globSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import type { Engine } from '../../../src/core/engine/engine.ts';
import { RedisDistrusted } from '../../../src/core/engine/errors.ts';
import {
  ensurePrivateRedis,
  findServer,
  leavePrivateRedis,
} from '../../../src/core/engine/redis/private-redis.ts';
import { openRedis, type RedisAccess } from '../../../src/core/engine/redis/redis.ts';
import { RedisTrust } from '../../../src/core/engine/redis/redis-trust.ts';
import { scriptsOn } from '../../../src/core/engine/redis/scripts.ts';
import { eventually, openTestBed, type TestBed } from '../../support/engine.ts';
import { CLI, type Context, gate, jobOf, KIM, until } from './support/jobs.ts';
import { gone, lives, privatePid, type RedisServer, redisServer } from './support/redis-server.ts';

describe('a Redis that has lost data', () => {
  let server: RedisServer;
  let testBed: TestBed;
  let did: string[];
  let under: PromiseWithResolvers<void>;

  beforeEach(async () => {
    server = await redisServer();
    testBed = await openTestBed({ url: server.socket });
    did = [];
    under = Promise.withResolvers();
  });
  afterEach(async () => {
    await testBed.close();
    await server.remove();
  });

  /** The second step hangs until its run is lost, in the first process that comes there. */
  const run = async (ctx: Context): Promise<void> => {
    await ctx.step('one', { effect: 'idempotent' }, async () => void did.push('one'));
    await ctx.step('two', { effect: 'idempotent' }, async ({ signal }) => {
      did.push('two');
      under.resolve();
      if (did.length === 2) await until(signal);
    });
    await ctx.step('three', { effect: 'idempotent' }, async () => void did.push('three'));
  };

  async function machine(name: string): Promise<Engine> {
    const { engine } = await testBed.engine({ try: jobOf(run) }, { stateDir: join(testBed.stateDir, name) });
    return engine;
  }

  async function doubted(engine: Engine): Promise<string> {
    return eventually('doubt', async () => engine.doubt);
  }

  it('notices during a run that Redis was flushed, and stops all work until an operator accepts the data loss', async () => {
    const here = await machine('here');
    const there = await machine('there');
    for (const engine of [here, there]) await engine.start();
    await here.create({ job: 'try', ...CLI });
    await under.promise;
    const redis = testBed.redis.connect();

    await redis.flushall();

    for (const engine of [here, there]) {
      expect(await doubted(engine)).toMatch(/^Redis has lost (all )?Nightshift data/);
      await expect(engine.create({ job: 'try', ...CLI })).rejects.toThrow('Redis');
    }
    await eventually('the doubt to be said', async () =>
      testBed.logged.join().includes('no runs are started'),
    );
    expect(did).toEqual(['one', 'two']);

    expect(await here.control.acceptRedis({ by: 'kim' })).toBe(0);
    await eventually('the other to go on', async () => there.doubt === undefined);
    const id = await there.create({ job: 'try', ...CLI });
    await eventually('a new run', async () => (await there.runs.get(id))?.state === 'succeeded');
    await expect(here.control.acceptRedis({ by: 'kim' })).rejects.toThrow('Redis is already trusted');
    redis.disconnect();
  });

  it('notices that Redis was restored from a backup, and makes runs that were in progress wait for an operator', async () => {
    const here = await machine('here');
    const there = await machine('there');
    for (const engine of [here, there]) await engine.start();
    const id = await here.create({ job: 'try', ...CLI });
    await under.promise;
    const copy = join(server.dir, 'copy');
    await eventually('the second step on disk', async () => (await here.runs.get(id))?.steps.length === 2);
    cpSync(join(server.dir, 'appendonlydir'), copy, { recursive: true });
    await here.control.setMode('freeze', KIM);
    await eventually(
      'the mark of the other machine',
      async () => (await there.control.mode()).mode === 'freeze',
    );

    await server.stop();
    rmSync(join(server.dir, 'appendonlydir'), { recursive: true });
    cpSync(copy, join(server.dir, 'appendonlydir'), { recursive: true });
    await server.start();

    expect(await doubted(here)).toMatch(/was rolled back|lost Nightshift data/);
    const fresh = await machine('here');
    expect(fresh.doubt).toMatch(
      /^Redis was rolled back: it has recorded \d+ writes, but Nightshift has already seen \d+/,
    );
    const before = did.length;
    expect(await fresh.work(id)).toBe('refused');

    expect(await fresh.control.acceptRedis({ by: 'kim' })).toBeGreaterThanOrEqual(1);
    for (const engine of [here, there]) {
      await eventually('all to go on', async () => engine.doubt === undefined);
    }
    const waiting = await here.runs.get(id);
    expect(waiting?.state).toBe('needs-decision');
    expect(waiting?.waiting?.for).toContain('Redis lost data');
    expect(did).toHaveLength(before);

    const successor = (await here.control.resume(id, KIM))!;
    await eventually('the end', async () => (await there.runs.get(successor))?.state === 'succeeded');
    expect(await here.runs.get(id)).toMatchObject({ state: 'cancelled', outdated: true });
    expect(did).toEqual(['one', 'two', 'one', 'two', 'three']);
  });

  it('if the response to accept-redis is lost and the request is repeated, the next Redis data loss is still noticed', async () => {
    const redis = testBed.redis.connect();
    const { engine } = await testBed.engine(
      { try: jobOf(async () => {}) },
      {
        around: (call) => async (name, args, blob) => {
          if (name === 'accept-redis') await call(name, args, blob);
          return call(name, args, blob);
        },
      },
    );
    const loseWrites = async (): Promise<void> => {
      for (let i = 0; i < 3; i += 1) await engine.create({ job: 'try', ...CLI });
      await redis.hincrby('{nightshift}:meta', 'seq', -2);
      await expect(engine.create({ job: 'try', ...CLI })).rejects.toThrow('Redis has lost Nightshift data');
    };
    await loseWrites();
    await engine.control.acceptRedis({ by: 'kim' });

    await loseWrites();
    await engine.start();

    expect(engine.doubt).toContain('Redis');
    redis.disconnect();
  });

  it('trusts an accepted Redis although it refuses a request that was sent during the acceptance', {
    tags: 'quick',
  }, async () => {
    const redis = testBed.redis.connect();
    onTestFinished(() => redis.disconnect());
    const trust = new RedisTrust(join(testBed.stateDir, 'mark.json'), '{nightshift}:meta');
    const call = scriptsOn(redis, '{nightshift}', trust);
    await trust.check(redis);
    await redis.flushall();
    await call('accept-redis', { by: 'kim', newEpoch: 'new', replaces: [trust.epoch], waitingFor: '' });

    const request = call('reap-stale-runs', {});
    trust.accept('new', 1);

    await expect(request).rejects.toMatchObject({ name: 'RedisDistrusted', isAcceptable: false });
    expect(trust.doubt).toBeUndefined();
  });

  it('refuses to accept a data loss that was already accepted on another machine, and leaves newer runs alone', {
    tags: 'quick',
  }, async () => {
    const redis = testBed.redis.connect();
    onTestFinished(() => redis.disconnect());
    const here = await machine('here');
    const there = await machine('there');
    await redis.flushall();
    for (const engine of [here, there])
      await expect(engine.create({ job: 'try', ...CLI })).rejects.toThrow(RedisDistrusted);
    await here.control.acceptRedis({ by: 'kim' });
    const id = await here.create({ job: 'try', ...CLI });

    await expect(there.control.acceptRedis({ by: 'kim' })).rejects.toThrow('Redis is already trusted');

    expect(await here.runs.state(id)).toBe('queued');
  });

  it('after Redis is restored from a backup, starts no queued or scheduled run that may have been executed since the backup', async () => {
    const redis = testBed.redis.connect();
    const twoHoursAgo = new Date(Date.now() - 2 * 3_600_000);
    const cron = `0 ${twoHoursAgo.getUTCHours()} * * *`;
    const schedule = {
      job: 'try',
      options: {},
      acting: true,
      cron,
      zone: 'UTC',
      overlap: 'queue',
      catchUp: 'last',
    } as const;
    const { engine } = await testBed.engine({ try: jobOf(run) }, { schedules: [schedule] });
    await engine.cron.tick(new Date(Date.now() - 3 * 86_400_000));
    const id = await engine.create({ job: 'try', ...CLI });
    await redis.hincrby('{nightshift}:meta', 'seq', -1);
    expect(await engine.work(id)).toBe('refused');

    await engine.control.acceptRedis({ by: 'kim' });
    await engine.cron.tick(new Date());

    expect(await engine.runs.list({})).toMatchObject([{ id, state: 'needs-decision' }]);
    expect(await redis.hlen('{nightshift}:alerts')).toBe(0);
    redis.disconnect();
  });

  it('after Redis has lost data, frees the concurrency slots of runs that wait for an operator', async () => {
    const redis = testBed.redis.connect();
    const job = jobOf(async (ctx) => {
      await ctx.slot('drains', 1, 'drains');
      await ctx.step('drain', { effect: 'read' }, async ({ signal }) => {
        under.resolve();
        if (ctx.options.name === 'first') await until(signal);
      });
    });
    const { engine } = await testBed.engine({ try: job });
    const first = await engine.create({ job: 'try', ...CLI, options: { name: 'first' } });
    const working = engine.work(first);
    await under.promise;
    await redis.hincrby('{nightshift}:meta', 'seq', -1);
    expect(await working).toBe('lost');

    await engine.control.acceptRedis({ by: 'kim' });

    expect(await engine.runs.state(first)).toBe('needs-decision');
    expect(await engine.work(await engine.create({ job: 'try', ...CLI }))).toBe('succeeded');
    redis.disconnect();
  });

  it('gives clear error messages for lost Redis data and for a damaged redis-mark.json file', async () => {
    const engine = await machine('here');
    await engine.close();
    writeFileSync(join(testBed.stateDir, 'here', 'redis-mark.json'), '');

    await expect(machine('here')).rejects.toThrow('redis-mark.json is damaged');
  });

  it('leaves no connection open after rejecting a Redis that has lost data', async () => {
    const redis = testBed.redis.connect();
    const count = async () => String(await redis.client('LIST')).split('\n').length;
    mkdirSync(join(testBed.stateDir, 'here'), { recursive: true });
    writeFileSync(join(testBed.stateDir, 'here', 'redis-mark.json'), '');
    const before = await count();

    for (let i = 0; i < 3; i += 1) await expect(machine('here')).rejects.toThrow('damaged');

    await eventually('the connections to be closed', async () => (await count()) === before);
    redis.disconnect();
  });
});

describe('a private Redis', () => {
  let stateDir: string;
  const opened: RedisAccess[] = [];

  beforeEach(() => {
    stateDir = mkdtempSync(join(tmpdir(), 'ns-'));
  });
  afterEach(async () => {
    for (const access of opened.splice(0)) await access.close();
    rmSync(stateDir, { recursive: true, force: true });
  });

  async function open(dir = stateDir): Promise<RedisAccess> {
    const access = await openRedis({ stateDir: dir, onError: () => {} });
    opened.push(access);
    return access;
  }

  it('starts the private Redis only once, no matter how many processes start together, and stops it when the last process exits', async () => {
    const script = new URL('./support/redis-user.ts', import.meta.url).pathname;
    const users = Array.from({ length: 4 }, () =>
      spawn(process.execPath, [script, stateDir], { stdio: ['pipe', 'pipe', 'inherit'] }),
    );
    const pids = await Promise.all(
      users.map(
        (user) => new Promise<number>((done) => user.stdout.once('data', (pid) => done(Number(pid)))),
      ),
    );

    expect(new Set(pids).size).toBe(1);
    const [pid = 0] = pids;
    const leave = async (user: (typeof users)[number]): Promise<unknown> => {
      const ended = new Promise((done) => user.once('exit', done));
      user.stdin.end();
      return ended;
    };
    const [first, second, ...lastTwo] = users;
    for (const user of [first, second]) {
      if (user !== undefined) expect(await leave(user)).toBe(0);
      expect(lives(pid)).toBe(true);
    }
    expect(await Promise.all(lastTwo.map(leave))).toEqual([0, 0]);
    await gone(pid);
  });

  it('starts the private Redis even if a killed Redis left its lock and socket behind', async () => {
    await ensurePrivateRedis({ stateDir });
    const pid = privatePid(stateDir);
    process.kill(pid, 'SIGKILL');
    await gone(pid);

    const redis = (await open()).connect();

    expect(await redis.ping()).toBe('PONG');
    expect(privatePid(stateDir)).not.toBe(pid);
    await redis.quit();
  });

  it('names a command that repairs the private Redis after a power loss', async () => {
    await ensurePrivateRedis({ stateDir });
    const pid = privatePid(stateDir);
    process.kill(pid, 'SIGKILL');
    await gone(pid);
    appendFileSync(globSync(join(stateDir, '**/*.aof'))[0]!, Buffer.alloc(512));

    const refusal = await ensurePrivateRedis({ stateDir }).catch((error: Error) => error.message);
    expect(refusal).toContain('-check-aof --fix');
    execSync(refusal.split('with: ')[1]!, { input: 'y\n' });

    const redis = (await open()).connect();
    expect(await redis.ping()).toBe('PONG');
    await redis.quit();
  });

  it('never starts a second private Redis while the first one hangs, because that would corrupt its files', async () => {
    await ensurePrivateRedis({ stateDir });
    const pid = privatePid(stateDir);
    process.kill(pid, 'SIGSTOP');
    let adopted = false;
    const adopt = async (): Promise<void> => {
      await ensurePrivateRedis({ stateDir });
      adopted = true;
    };
    const adopting = adopt();

    const since = performance.now();
    await eventually('a look at it that fails', async () => performance.now() > since + 1500);
    expect(adopted).toBe(false);
    process.kill(pid, 'SIGCONT');
    await adopting;

    expect(privatePid(stateDir)).toBe(pid);
    await leavePrivateRedis({ stateDir });
    await gone(pid);
  });

  it('does not take a private Redis that hangs for one that has stopped', async () => {
    await ensurePrivateRedis({ stateDir });
    const pid = privatePid(stateDir);
    process.kill(pid, 'SIGSTOP');

    const hasStopped = await leavePrivateRedis({ stateDir });
    process.kill(pid, 'SIGCONT');

    expect([hasStopped, await leavePrivateRedis({ stateDir })]).toEqual([false, true]);
    await gone(pid);
  });

  it('restarts the private Redis with all its data if it is killed while the engine is running', async () => {
    const testBed = await openTestBed({ durable: true });
    const did: string[] = [];
    const go = gate();
    const under = gate();
    const job = jobOf(async (ctx) => {
      await ctx.step('one', { effect: 'once' }, async () => void did.push('one'));
      await ctx.step('two', { effect: 'once' }, async () => {
        under.open();
        await go.passed;
        did.push('two');
      });
    });
    const { engine } = await testBed.engine({ try: job });
    const id = await engine.create({ job: 'try', ...CLI });
    const working = engine.work(id);
    await under.passed;
    const pid = privatePid(testBed.stateDir);

    process.kill(pid, 'SIGKILL');
    await gone(pid);
    go.open();

    expect(await working).toBe('succeeded');
    expect(did).toEqual(['one', 'two']);
    expect((await engine.runs.get(id))?.steps.map(({ state }) => state)).toEqual(['done', 'done']);
    expect(engine.doubt).toBeUndefined();
    const next = privatePid(testBed.stateDir);
    await testBed.close();
    await gone(next);
  });

  it('uses a shorter socket path for the private Redis if the path in the state directory is too long', async () => {
    const deep = join(stateDir, 'a'.repeat(60), 'b'.repeat(60));
    mkdirSync(deep, { recursive: true });

    const access = await open(deep);

    const redis = access.connect();
    expect(await redis.ping()).toBe('PONG');
    expect(access.name).toMatch(/nightshift-[0-9a-f]{16}\.sock$/);
    await redis.quit();
  });

  it('explains what to do if neither Redis nor Valkey is installed', async () => {
    await expect(findServer([stateDir])).rejects.toThrow(
      /^neither redis-server nor valkey-server is installed.*apt-get install redis-server.*dnf install valkey.*conda-forge.*set redis\.url/,
    );
  });
});

describe('a Redis whose settings would lose data', () => {
  it.each([
    { fault: 'no append-only file', options: ['--appendonly', 'no'], says: 'appendonly is off' },
    {
      fault: 'eviction',
      options: ['--maxmemory-policy', 'allkeys-lru'],
      says: 'maxmemory-policy is allkeys-lru, so it may drop data',
    },
    {
      fault: 'the role of a replica',
      options: ['--replicaof', '127.0.0.1', '1'],
      says: 'it is a replica; a primary is needed',
    },
    {
      fault: 'a missing password',
      options: ['--requirepass', 'hunter2'],
      says: /denies access with "NOAUTH .*"\. Check the user and password in redis.url/,
    },
    {
      fault: 'several problems at once',
      options: ['--appendonly', 'no', '--maxmemory-policy', 'volatile-ttl', '--replicaof', '127.0.0.1', '1'],
      says: /it is a replica.*volatile-ttl.*appendonly is off/,
    },
  ])('immediately rejects a Redis with unsafe settings: $fault', async ({ options, says }) => {
    const server = await redisServer(...options);
    try {
      await expect(
        openRedis({ url: server.socket, stateDir: server.dir, onError: () => {} }),
      ).rejects.toThrow(says);
    } finally {
      await server.remove();
    }
  });
});
