/**
 * The time of the migration for a large site. The rows and runs of the stored samples of 0.10.0 are copied under other
 * names, until they are as many as such a site has after a year with a round every two weeks.
 */
import '../../../src/use-modules.ts';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Redis } from 'ioredis';
import { openRedis } from '../../../src/core/engine/redis/redis.ts';
import { KEEP } from '../../../src/core/engine/upkeep/retention.ts';
import { PREFIX } from '../../stored/installation.ts';
import { loadUnmigrated, migrate, readSample, stepsForSample } from '../../stored/migrate-sample.ts';
import { readLines } from '../../stored/sample.ts';
import type { Figure } from './figures.ts';
import { sized } from './size.ts';

const RELEASE = '0.10.0';
const HOSTS = sized({ full: 700, tiny: 20 });
const SERVERS = sized({ full: 20_000, tiny: 100 });
const OWNERS = SERVERS / 10;
const ROUNDS = 26;
const KEPT_REBOOTS = HOSTS * Math.ceil((ROUNDS * KEEP.runsDays) / 365);
const MOST_SECONDS = 60;
const FINISHED_REBOOT = 'reboot-hypervisors~20261124T223000Z~hv02';

/** How many rows a table gets. The first pattern that fits its name and the key of a row counts. */
const ROW_COUNTS: readonly [RegExp, number][] = [
  [/^(night-2026-11-24|applied-updates-\S+) /, HOSTS * ROUNDS],
  [/^(linked-mails|link-expiries) /, OWNERS],
  [/^(owner-notices|owner-questions|restart-receipts) /, SERVERS / 10],
  [/^(waits|reserved|claims) /, HOSTS / 20],
  [/ hv\d\d$/, HOSTS],
  [/ [0-9a-f]{8}-/, SERVERS],
  [/@/, OWNERS],
];

interface StoredKey {
  readonly key: string;
  readonly type: string;
  readonly value: Record<string, string>;
}

/** Gives the hypervisors, servers, owners and links in a text the names of the nth copy. */
function renamed(text: string, n: number): string {
  return text
    .replaceAll(/\bhv\d\d\b/g, `$&c${n}`)
    .replaceAll(
      /\b[0-9a-f]{8}(?=-[0-9a-f]{4}-)/g,
      (start) => start.slice(0, 3) + n.toString(16).padStart(5, '0'),
    )
    .replaceAll(/(?<=\w)@(?=\w+\.example)/g, `${n}@`);
}

async function multiplyRows(redis: Redis, { key, value }: StoredKey): Promise<void> {
  const rows = Object.entries(value);
  const about = `${key.slice(`${PREFIX}:table:`.length)} ${rows[0]![0]}`;
  const [, count = 0] = ROW_COUNTS.find(([pattern]) => pattern.test(about)) ?? [];
  const copies = Array.from({ length: count }, (_, i): [string, string] => {
    const [[name, text], n] = [rows[i % rows.length]!, Math.floor(i / rows.length)];
    return [renamed(name, n) === name ? `${name}${n}` : renamed(name, n), renamed(text, n)];
  });
  if (count > 0) await redis.hset(key, new Map(copies));
}

async function multiplyRun(redis: Redis, keys: readonly StoredKey[]): Promise<void> {
  const hashes = keys.filter(({ key, type }) => type === 'hash' && key.includes(FINISHED_REBOOT));
  const indexes = keys.flatMap(({ key, type, value }) => {
    const [, score] = (type === 'zset' && Object.values(value).find(([id]) => id === FINISHED_REBOOT)) || [];
    return score === undefined ? [] : [{ key, score }];
  });
  for (let n = 0; n < KEPT_REBOOTS; n += 1) {
    const copy = redis.pipeline();
    for (const { key, value } of hashes)
      copy.hset(renamed(key, n), JSON.parse(renamed(JSON.stringify(value), n)) as object);
    for (const { key, score } of indexes) copy.zadd(key, score, renamed(FINISHED_REBOOT, n));
    await copy.exec();
  }
}

export async function measureMigration(): Promise<Figure[]> {
  const stateDir = mkdtempSync(join(tmpdir(), 'ns-bench-migration-'));
  const access = await openRedis({ stateDir, onError: () => {} });
  const redis = access.connect();
  const place = { redis: access, stateDir };
  try {
    await redis.config('SET', 'appendfsync', 'no');
    await loadUnmigrated(place, RELEASE, 'cloud');
    const keysOf = (name: string) => readLines<StoredKey>(readSample(RELEASE, name, 'redis.jsonl'));
    const tables = [...keysOf('shutdown'), ...keysOf('cloud')].filter(({ key }) => key.includes(':table:'));
    for (const table of new Map(tables.map((one) => [one.key, one])).values())
      await multiplyRows(redis, table);
    await multiplyRun(redis, keysOf('cloud'));
    await redis.config('SET', 'appendfsync', 'always');
    const [, memory] = /used_memory_human:(\S+)/.exec(await redis.info('memory')) ?? [];

    const steps = await stepsForSample(place, RELEASE, 'cloud');
    const startedAt = performance.now();
    await migrate(place, steps);
    const seconds = (performance.now() - startedAt) / 1000;
    return [
      {
        what: `migration of ${HOSTS} hypervisors and ${SERVERS} servers with a year of history`,
        figure: `${seconds.toFixed(1)} s`,
        bar: `< ${MOST_SECONDS} s`,
        met: seconds < MOST_SECONDS,
        how: `n=1, ${steps.length} steps, ${await redis.zcard(`${PREFIX}:runs`)} runs, ${memory} in Redis`,
      },
    ];
  } finally {
    redis.disconnect();
    await access.close();
    rmSync(stateDir, { recursive: true, force: true });
  }
}
