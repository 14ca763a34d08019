/** Reads and changes the fields of a table whose rows are stored in parts, for all subjects or for one. */
import type { Redis } from 'ioredis';
import { memoizeWeakly } from '../../common/memoize.ts';
import type { Json } from './runs/records.ts';
import { type Fields, isSplit, joinRow, rowKeyOf, SEPARATOR, splitRow } from './split-rows.ts';
import type { Splitting } from './table-name.ts';

type ReadSubject = (hash: string, separator: string, subject: string) => Promise<[string, string][]>;

const COMMAND = 'nightshift_read-subject';
const LUA = `local found, ending = {}, ARGV[1] .. ARGV[2]
for _, field in ipairs(redis.call('HKEYS', KEYS[1])) do
  local at = field:find(ARGV[1], 1, true)
  if not at or field:sub(at) == ending then found[#found + 1] = { field, redis.call('HGET', KEYS[1], field) } end
end
return found`;

const readerOn = memoizeWeakly((redis: Redis) => {
  redis.defineCommand(COMMAND, { numberOfKeys: 1, lua: LUA });
  return (redis as unknown as Record<typeof COMMAND, ReadSubject>)[COMMAND].bind(redis);
});

/** One command reads them, so they belong together. */
export async function readFields(redis: Redis, hash: string, { subject }: Splitting): Promise<Fields> {
  if (subject === undefined) return new Map(Object.entries(await redis.hgetall(hash)));
  return new Map(await readerOn(redis)(hash, SEPARATOR, subject));
}

export function isVisible({ subject }: Splitting, field: string): boolean {
  const key = rowKeyOf(field);
  return subject === undefined || field === key || field === key + SEPARATOR + subject;
}

export function fieldsOfRow(fields: Fields, key: string): Fields {
  return new Map(fields.entries().filter(([field]) => rowKeyOf(field) === key));
}

export function joinRows(splitting: Splitting, fields: Fields): Map<string, Json> {
  const rows = new Map<string, Json>();
  for (const [key, own] of Map.groupBy(fields, ([field]) => rowKeyOf(field))) {
    const row = joinRow(splitting, key, new Map(own));
    if (row !== undefined) rows.set(key, row);
  }
  return rows;
}

/** The fields of one row after `change`. */
export function changeFields(
  splitting: Splitting,
  key: string,
  fields: Fields,
  change: (row: Json | undefined) => Json | undefined,
): Fields {
  const isPartial = splitting.subject !== undefined && isSplit(splitting, fields.get(key));
  const row = change(joinRow(splitting, key, fields)) as Readonly<Record<string, Json>> | undefined;
  const changed: Fields = row ? splitRow(splitting, key, row, isPartial ? fields : undefined) : new Map();
  if (isPartial && (row === undefined || changed.keys().some((field) => !isVisible(splitting, field))))
    throw new Error(`a step that reads only the part of ${splitting.subject} cannot change other parts`);
  return changed;
}
