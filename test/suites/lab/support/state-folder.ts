/** What an installation keeps in its `stateDir`: the logs of its runs, and its private Redis. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import type { Json } from '../../../../src/core/engine/runs/records.ts';
import type { DeclaredTable } from '../../../../src/core/engine/table-name.ts';
import { tableIn } from '../../../../src/core/engine/tables.ts';

/** One line of a run's log. */
export interface LogLine {
  readonly step?: string;
  readonly message: string;
  readonly time: string;
}

export function readLog(stateDir: string, run: string): LogLine[] {
  const file = join(stateDir, 'logs', `${run}.ndjson`);
  if (!existsSync(file)) return [];
  const lines = readFileSync(file, 'utf8').split('\n').slice(0, -1);
  return lines.map((line) => JSON.parse(line) as LogLine);
}

/** A stored row, for facts that no command shows exactly. */
export async function readRow<Row extends Json>(
  stateDir: string,
  table: DeclaredTable<Row>,
  key: string,
): Promise<Row | undefined> {
  return await askRedis(stateDir, (redis) => tableIn<Row>(redis, '{nightshift}', table, []).get(key));
}

export async function askRedis<T>(stateDir: string, ask: (redis: Redis) => Promise<T>): Promise<T> {
  const redis = new Redis(join(stateDir, 'redis/redis.sock'));
  try {
    return await ask(redis);
  } finally {
    redis.disconnect();
  }
}
