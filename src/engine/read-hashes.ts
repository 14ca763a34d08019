/** Reads fields of many hashes with one reply, which spares the client a command and a reply for each. */
import type { Redis } from 'ioredis';

/** As in the other scripts, one key is declared and all keys share its hash tag. */
const SCRIPT = `
local call, rows = redis.call, {}
for i, key in ipairs(cjson.decode(ARGV[1])) do rows[i] = call('HMGET', key, unpack(ARGV, 2)) end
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
    const json = (await redis.eval(SCRIPT, 1, batch[0]!, JSON.stringify(batch), ...fields)) as string;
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
