/**
 * Reads a whole table, but transfers and parses only the pages that have changed since the last read. Redis compares the
 * digests of their present content each time, so the answer is never stale, whoever has written or restored the table.
 */
import { readFileSync } from 'node:fs';
import type { Redis } from 'ioredis';
import { memoizeWeakly } from '../../common/memoize.ts';
import type { Json } from './job.ts';

interface Page {
  readonly digest: string;
  readonly rows: readonly (readonly [key: string, row: Json])[];
}

type SentPage = readonly [digest: string, ...keysAndRows: string[]];

/** A number in the answer is the position of a known digest, counted from 1. */
type ReadTable = (hash: string, knownDigests: readonly string[]) => Promise<(number | SentPage)[]>;

const COMMAND = 'nightshift_read-table';
const LUA = readFileSync(new URL('lua/read-table.lua', import.meta.url), 'utf8');

const readerOn = memoizeWeakly((redis: Redis) => {
  redis.defineCommand(COMMAND, { numberOfKeys: 1, lua: LUA });
  const readTable = (redis as unknown as Record<typeof COMMAND, ReadTable>)[COMMAND].bind(redis);
  return { readTable, pagesByHash: new Map<string, readonly Page[]>() };
});

/** All readers of a hash on one connection share its rows, so they must pass the same `parse`. */
export async function readInPages<Row extends Json>(
  redis: Redis,
  hash: string,
  parse: (text: string) => Row,
): Promise<Map<string, Row>> {
  const { readTable, pagesByHash } = readerOn(redis);
  const known = pagesByHash.get(hash) ?? [];
  const digests = known.map(({ digest }) => digest);
  const answer = await readTable(hash, digests);
  const pages = answer.map((page) => (typeof page === 'number' ? known[page - 1]! : parsePage(page, parse)));
  pagesByHash.set(hash, pages);
  return new Map(pages.flatMap(({ rows }) => rows)) as Map<string, Row>;
}

function parsePage([digest, ...fields]: SentPage, parse: (text: string) => Json): Page {
  const rows: [string, Json][] = [];
  for (let i = 0; i < fields.length; i += 2) rows.push([fields[i]!, freezeDeeply(parse(fields[i + 1]!))]);
  return { digest, rows };
}

function freezeDeeply<Value>(value: Value): Value {
  if (typeof value !== 'object' || value === null) return value;
  for (const part of Object.values(value)) freezeDeeply(part);
  return Object.freeze(value);
}
