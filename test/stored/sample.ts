/**
 * Stored samples of an installation: what one release left in Redis and in its folders, as text that people can review.
 * However old a sample is, it is loaded as it was two hours after the last word of its release.
 */
import { chmodSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import type { Redis } from 'ioredis';

/** One key of Redis. Members, fields and values are in the order in which Redis keeps them, or sorted where it keeps none. */
interface StoredKey {
  readonly key: string;
  readonly type: string;
  readonly value: unknown;
  readonly ttlMs?: number;
}

interface StoredFile {
  readonly path: string;
  readonly mode: string;
  readonly text: Stored;
}

/** Text as it is, other bytes as `{ base64 }`. */
type Stored = string | { readonly base64: string };

/** Of a stream, which only grows, the newest. */
const MOST_ENTRIES = 20;

/** What is due by Redis's clock: members of sorted sets, and fields of hashes. */
const DUE = /:(open|nodes|outbox:due|outbox:due:channels)$/;
const DEADLINES = ['deadline', 'expiredAt', 'leaseUntil', 'until'];
/** No run waits longer than an hour until it looks again, so all are due. */
const BETWEEN_MS = 2 * 3_600_000;

export async function dumpRedis(redis: Redis, prefix: string): Promise<string> {
  const keys = (await redis.keys(`${prefix}:*`)).toSorted();
  const lines = await Promise.all(
    keys.map(async (key): Promise<StoredKey[]> => {
      const type = await redis.type(key);
      // It has expired since the keys were listed.
      if (type === 'none') return [];
      const value = await valueOf(redis, key, type);
      const ttlMs = await redis.pttl(key);
      // Or it has expired while it was read. A key that lasts has -1.
      if (ttlMs === -2 || ttlMs === 0) return [];
      return [{ key, type, value, ...(ttlMs > 0 && { ttlMs }) }];
    }),
  );
  return linesOf(lines.flat());
}

/** Without the keys that expire, so that two dumps can be compared. */
export async function dumpLastingKeys(redis: Redis, prefix: string): Promise<string> {
  return linesOf(readLines<StoredKey>(await dumpRedis(redis, prefix)).filter(({ ttlMs }) => !ttlMs));
}

async function valueOf(redis: Redis, key: string, type: string): Promise<unknown> {
  switch (type) {
    case 'string':
      return storable(await redis.getBuffer(key));
    case 'hash': {
      const fields = Object.entries(await redis.hgetall(key));
      return Object.fromEntries(fields.toSorted(([a], [b]) => (a < b ? -1 : 1)));
    }
    case 'list':
      return redis.lrange(key, 0, -1);
    case 'set':
      return (await redis.smembers(key)).toSorted();
    case 'zset':
      return pairsOf(await redis.zrange(key, '0', '-1', 'WITHSCORES'));
    case 'stream':
      return (await redis.xrevrange(key, '+', '-', 'COUNT', MOST_ENTRIES)).toReversed();
    default:
      throw new Error(`${key} is a ${type}, which no sample holds yet`);
  }
}

/** Into an empty Redis; `writtenAt` is when it was dumped. */
export async function loadRedis(redis: Redis, text: string, writtenAt: Date): Promise<void> {
  const [seconds] = await redis.time();
  const laterMs = Number(seconds) * 1000 - BETWEEN_MS - writtenAt.getTime();
  const later = (time: string): string => (/^\d+$/.test(time) ? String(Number(time) + laterMs) : time);
  for (const { key, type, value, ttlMs } of readLines<StoredKey>(text)) {
    await put(redis, key, { type, value: postponed(key, value, later) });
    if (ttlMs !== undefined) await redis.pexpire(key, ttlMs);
  }
}

function postponed(key: string, value: unknown, later: (time: string) => string): unknown {
  if (DUE.test(key)) return (value as [string, string][]).map(([member, score]) => [member, later(score)]);
  if (Array.isArray(value) || typeof value !== 'object' || key.includes(':table:')) return value;
  const fields = Object.entries(value as Record<string, string>);
  return Object.fromEntries(
    fields.map(([name, text]) => [name, DEADLINES.includes(name) ? later(text) : text]),
  );
}

async function put(redis: Redis, key: string, { type, value }: Pick<StoredKey, 'type' | 'value'>) {
  switch (type) {
    case 'string':
      return redis.set(key, bytesOf(value as Stored));
    case 'hash':
      return redis.hset(key, value as Record<string, string>);
    case 'list':
      return redis.rpush(key, ...(value as string[]));
    case 'set':
      return redis.sadd(key, ...(value as string[]));
    case 'zset':
      return redis.zadd(key, ...(value as [string, string][]).flatMap((pair) => pair.toReversed()));
    case 'stream':
      for (const [id, fields] of value as [string, string[]][]) await redis.xadd(key, id, ...fields);
      return;
    default:
      throw new Error(`${key} is a ${type}, which no sample holds yet`);
  }
}

/** Plain data, a line for each of its fields. */
export function dumpObject(value: object): string {
  return linesOf(Object.entries(value).map(([field, value]) => ({ field, value })));
}

export function loadObject(text: string): object {
  const fields = readLines<{ field: string; value: unknown }>(text);
  return Object.fromEntries(fields.map(({ field, value }) => [field, value]));
}

/** Every file below `dir` of which the path fits. */
export function dumpFolder(dir: string, fits: (path: string) => boolean = () => true): string {
  const files = readdirSync(dir, { recursive: true, withFileTypes: true }).filter((one) => one.isFile());
  const paths = files.map((one) => relative(dir, join(one.parentPath, one.name))).filter(fits);
  return linesOf(
    paths.toSorted().map((path): StoredFile => {
      const file = join(dir, path);
      return { path, mode: (statSync(file).mode & 0o777).toString(8), text: storable(readFileSync(file)) };
    }),
  );
}

export function loadFolder(dir: string, text: string): void {
  for (const { path, mode, text: body } of readLines<StoredFile>(text)) {
    const file = join(dir, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, bytesOf(body));
    chmodSync(file, Number.parseInt(mode, 8));
  }
}

function linesOf(values: readonly object[]): string {
  return values.map((value) => `${JSON.stringify(value)}\n`).join('');
}

export function readLines<T>(text: string): T[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line) as T);
}

function storable(bytes: Buffer | null): Stored {
  const text = bytes?.toString() ?? '';
  return bytes !== null && !Buffer.from(text).equals(bytes) ? { base64: bytes.toString('base64') } : text;
}

function bytesOf(stored: Stored): string | Buffer {
  return typeof stored === 'string' ? stored : Buffer.from(stored.base64, 'base64');
}

function pairsOf(flat: readonly string[]): [string, string][] {
  return flat.flatMap((member, i) => (i % 2 === 0 ? [[member, flat[i + 1]!] as [string, string]] : []));
}
