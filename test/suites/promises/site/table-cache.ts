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

  function connect() {
    const redis = access.connect();
    const [hget, hgetall] = [redis.hget.bind(redis), redis.hgetall.bind(redis)];
    const readTable = (key: string) => {
      if (!tables.has(key)) tables.set(key, hgetall(key));
      return tables.get(key)!;
    };
    return Object.assign(redis, {
      hgetall: (key: string) => (key.startsWith(START) ? readTable(key) : hgetall(key)),
      hget: async (key: string, row: string) =>
        key.startsWith(START) ? ((await readTable(key))[row] ?? null) : hget(key, row),
    });
  }

  function forgetChanges(script: ScriptName, { writes = [] }: { writes?: TableWrite[] }): void {
    if (!PLAIN_SCRIPTS.includes(script)) tables.clear();
    for (const { table } of writes) tables.delete(START + table);
  }

  function around(call: CallScript): CallScript {
    return (script, args, blob) => {
      forgetChanges(script, args);
      return call(script, args, blob).finally(() => forgetChanges(script, args));
    };
  }

  return { redis: { ...access, connect }, around, forget: () => tables.clear() };
}
