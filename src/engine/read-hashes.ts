/** Reads fields of many hashes with one reply. For a thousand hashes, a pipeline costs several times the processor time. */
import type { Redis } from 'ioredis';

const SCRIPT = `
local rows = {}
for i, key in ipairs(KEYS) do
  rows[i] = {}
  for j, value in ipairs(redis.call('HMGET', key, unpack(ARGV))) do rows[i][ARGV[j]] = value or nil end
end
return cjson.encode(rows)`;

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
    const json = (await redis.eval(SCRIPT, batch.length, ...batch, ...fields)) as string;
    rows.push(...(JSON.parse(json) as typeof rows));
  }
  return rows;
}
