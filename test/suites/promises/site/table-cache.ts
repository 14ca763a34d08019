/**
 * Saves most round trips to Redis in a long simulation, by remembering each table until a script may have changed it.
 * The daemon writes only through scripts. Call `forget` after anything else has written to its Redis.
 */
import type { RedisAccess } from '../../../../src/core/engine/redis/redis.ts';
import type { CallScript, ScriptName } from '../../../../src/core/engine/redis/scripts.ts';
import type { TableWrite } from '../../../../src/core/engine/tables.ts';

/** These scripts change no tables except those in their argument `writes`. */
const PLAIN_SCRIPTS: readonly ScriptName[] = [
  'begin-step',
  'pass-point',
  'finish-step',
  'update-run-status',
  'take-mail',
];

const START = '{nightshift}:table:';

export function cacheTables(access: RedisAccess) {
  const tables = new Map<string, Promise<Record<string, string>>>();
  /** What `kept-tables.ts` asks before each read, by table. */
  const versions = new Map<string, Promise<(string | null)[]>>();

  function connect() {
    const redis = access.connect();
    const [hget, hgetall] = [redis.hget.bind(redis), redis.hgetall.bind(redis)];
    const readTable = (key: string) => {
      if (!tables.has(key)) tables.set(key, hgetall(key));
      return tables.get(key)!;
    };
    const [hmget, hlen] = [redis.hmget.bind(redis), redis.hlen.bind(redis)];
    return Object.assign(redis, {
      hmget(key: string, ...fields: string[]) {
        const table = `{nightshift}:${fields.at(-1)}`;
        if (!table.startsWith(START)) return hmget(key, ...fields);
        if (!versions.has(table)) versions.set(table, hmget(key, ...fields));
        return versions.get(table);
      },
      hlen: async (key: string) =>
        key.startsWith(START) ? Object.keys(await readTable(key)).length : hlen(key),
      hgetall: (key: string) => (key.startsWith(START) ? readTable(key) : hgetall(key)),
      hget: async (key: string, row: string) =>
        key.startsWith(START) ? ((await readTable(key))[row] ?? null) : hget(key, row),
    });
  }

  function forgetChanges(script: ScriptName, { writes = [] }: { writes?: TableWrite[] }): void {
    if (!PLAIN_SCRIPTS.includes(script)) forget();
    for (const { table } of writes) for (const known of [tables, versions]) known.delete(START + table);
  }

  function forget(): void {
    for (const known of [tables, versions]) known.clear();
  }

  function around(call: CallScript): CallScript {
    return (script, args, blob) => {
      forgetChanges(script, args);
      return call(script, args, blob).finally(() => forgetChanges(script, args));
    };
  }

  return { redis: { ...access, connect }, around, forget };
}
