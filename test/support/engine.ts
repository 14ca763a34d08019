/** Engines for tests: several at once on a private Redis, each of which can die like a process. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Redis } from 'ioredis';
import type { z } from 'zod';
import { Engine, type EngineOptions } from '../../src/core/engine/engine.ts';
import type { Job, Log } from '../../src/core/engine/job.ts';
import type { OutgoingMail } from '../../src/core/engine/outbox.ts';
import { openRedis, type RedisAccess } from '../../src/core/engine/redis/redis.ts';
import { type DeathPoint, simulateDeath } from './death.ts';
import { borrowRedis } from './shared-redis.ts';

export type { DeathPoint };

type TestEngineOptions<Clients extends object> = Partial<EngineOptions<Clients>> & {
  readonly clients?: Clients;
  readonly deathAt?: (point: DeathPoint) => boolean;
  /** Time from its death to the end of its leases; default 300. Ignored if `timings` has a `leaseMs`. */
  readonly takeoverMs?: number;
};

export interface TestEngine<Clients extends object> {
  readonly engine: Engine<Clients>;
  /** Resolves when it has died at its death point. */
  readonly died: Promise<void>;
  /** Discards everything it writes from now on, as if the process were gone. */
  readonly die: () => void;
}

export interface TestBed {
  readonly stateDir: string;
  readonly redis: RedisAccess;
  readonly sent: OutgoingMail[];
  readonly logged: string[];
  engine<Clients extends object>(
    jobs: Record<string, Job<z.ZodType, Clients>>,
    options?: TestEngineOptions<Clients>,
  ): Promise<TestEngine<Clients>>;
  close(): Promise<void>;
}

const LEASE_MS = 60_000;
const QUICK = { renewMs: 75, reconcileMs: 100, graceMs: 200 };

/**
 * A state directory with a private Redis in it, without an append-only file unless asked for; or, given
 * its `url`, on a Redis that the test itself starts and ends.
 */
export async function openTestBed({
  durable = false,
  url,
}: {
  durable?: boolean;
  url?: string;
} = {}): Promise<TestBed> {
  const stateDir = mkdtempSync(join(tmpdir(), 'ns-'));
  const place = { stateDir, url, ...(durable ? {} : { volatile: true as const }), onError: () => {} };
  const giveBack = durable || url !== undefined ? undefined : await borrowRedis(stateDir);
  const redis = await openRedis(place);
  const closings: (() => Promise<void>)[] = [];
  const sent: OutgoingMail[] = [];
  const logged: string[] = [];
  const say = (message: string, fields?: object): void =>
    void logged.push(`${message} ${JSON.stringify(fields ?? {})}`);
  const log: Log = { info: say, warn: say, error: say };

  return {
    stateDir,
    redis,
    sent,
    logged,
    async engine<Clients extends object>(
      jobs: Record<string, Job<z.ZodType, Clients>>,
      options: TestEngineOptions<Clients> = {},
    ) {
      const { timings = QUICK, takeoverMs = 300, prefix = '{nightshift}' } = options;
      const death = simulateDeath({
        at: options.deathAt,
        takeoverMs: 'leaseMs' in timings ? undefined : takeoverMs,
      });
      const connections: Redis[] = [];
      const connect = (): Redis => {
        const connection = redis.connect();
        connections.push(connection);
        return connection;
      };
      const engine = await Engine.open<Clients>({
        redis: { ...redis, connect, close: () => Promise.resolve() },
        stateDir,
        jobs: new Map(
          Object.entries(jobs).map(([name, job]) => [name, { name, job, definition: 'sha256:test' }]),
        ),
        clientsFor: () => Promise.resolve(options.clients ?? ({} as Clients)),
        deliver: (mail) => {
          sent.push(mail);
          return Promise.resolve();
        },
        log,
        mailHost: 'nightshift.test',
        ...options,
        timings: { leaseMs: LEASE_MS, ...timings },
        around: (call) => death.around(options.around?.(call) ?? call),
      });
      void death.endLeases(connections[0]!, prefix, engine.node);
      closings.push(async () => {
        if (!death.isDead()) return engine.close();
        for (const connection of connections) connection.disconnect();
      });
      return { engine, died: death.died, die: death.die };
    },
    async close() {
      await Promise.all(closings.map((close) => close()));
      await redis.close();
      rmSync(stateDir, { recursive: true, force: true });
      await giveBack?.();
    },
  };
}

/** Waits until `look` returns a value. Fails after `withinMs` and says what it waited for. */
export async function eventually<T>(
  what: string,
  look: () => Promise<T | undefined | false>,
  withinMs = Number(process.env.EVENTUALLY_MS ?? 240_000),
): Promise<T> {
  const start = performance.now();
  const deadline = start + withinMs;
  for (;;) {
    const began = performance.now();
    const seen = await look();
    if (seen !== undefined && seen !== false) return seen;
    if (performance.now() > deadline) throw new Error(`waited ${withinMs} ms in vain for ${what}`);
    // A costly look, or a long wait, leaves most of the CPU to what it waits for.
    const afterLongWait = Math.min(50, (began - start) / 10);
    await sleep(Math.min(200, Math.max(10, afterLongWait, 2 * (performance.now() - began))));
  }
}
