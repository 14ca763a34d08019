/** Reads that return many values as one JSON text, which the client decodes several times faster than a reply of many parts. */
import type { Redis } from 'ioredis';

/** As in the other scripts, one key is declared and all keys share its hash tag. */
const FIELDS_OF_HASHES = `
local call, rows = redis.call, {}
for i, key in ipairs(cjson.decode(ARGV[1])) do rows[i] = call('HMGET', key, unpack(ARGV, 2)) end
return cjson.encode(rows)`;

/** Returns nothing for a hash that has more than ARGV[1] fields. */
const WHOLE_HASH = `
local count = redis.call('HLEN', KEYS[1])
if count > tonumber(ARGV[1]) then return false end
return count == 0 and '[]' or cjson.encode(redis.call('HGETALL', KEYS[1]))`;

const WHOLE_LIST = `
local items = redis.call('LRANGE', KEYS[1], 0, -1)
return #items == 0 and '[]' or cjson.encode(items)`;

/** Larger hashes are read without a script, which would need their size in memory twice more. */
const MAX_ENCODED_FIELDS = 5000;

/** Hashes per script, which blocks Redis while it runs. */
const BATCH = 500;

/** One object per key, without the fields that are not set. */
export async function readHashes(
  redis: Redis,
  keys: readonly string[],
  fields: readonly string[],
): Promise<Record<string, string>[]> {
  const rows: Record<string, string>[] = [];
  for (let from = 0; from < keys.length; from += BATCH) {
    const batch = keys.slice(from, from + BATCH);
    const json = (await redis.eval(
      FIELDS_OF_HASHES,
      1,
      batch[0]!,
      JSON.stringify(batch),
      ...fields,
    )) as string;
    for (const values of JSON.parse(json) as (string | false)[][]) {
      const row: Record<string, string> = {};
      values.forEach((value, i) => {
        if (value !== false) row[fields[i]!] = value;
      });
      rows.push(row);
    }
  }
  return rows;
}

/** All fields of a hash with their values. */
export async function readHash(redis: Redis, key: string): Promise<Map<string, string>> {
  const json = (await redis.eval(WHOLE_HASH, 1, key, MAX_ENCODED_FIELDS)) as string | null;
  if (json === null) return new Map(Object.entries(await redis.hgetall(key)));
  const flat = JSON.parse(json) as string[];
  const hash = new Map<string, string>();
  for (let i = 0; i < flat.length; i += 2) hash.set(flat[i]!, flat[i + 1]!);
  return hash;
}

/** All items of a list, in order. */
export async function readList(redis: Redis, key: string): Promise<string[]> {
  return JSON.parse((await redis.eval(WHOLE_LIST, 1, key)) as string) as string[];
}
