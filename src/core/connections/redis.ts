/** Connection check of Redis. Starts no private server, so that checking creates no state. */
import { spawnSync } from 'node:child_process';
import type { Config } from '../config/read-config.ts';
import { openRedis } from '../engine/redis/redis.ts';
import { redisAuthorities } from '../installation/redis-connection.ts';
import { type Connection, runCheck } from './check.ts';

export function checkRedis({ redis, stateDir }: Config): Promise<Connection> {
  const check = { name: 'Redis', address: '`redis.url`', ca: '`redis.ca`' };
  const url = redis.url?.reveal();
  if (url === undefined)
    return runCheck(
      { ...check, fix: 'Install one (apt install redis-server, or dnf install valkey), or set `redis.url`.' },
      async () => {
        const program = ['redis-server', 'valkey-server'].find(
          (name) => spawnSync(name, ['--version']).status === 0,
        );
        if (program === undefined) throw new Error('neither redis-server nor valkey-server is on the PATH');
        return `${program} is installed, for a private Redis in ${stateDir}`;
      },
    );
  return runCheck({ ...check, fix: 'Correct the settings of that Redis, or `redis.url`.' }, async () => {
    const access = await openRedis({ url, ca: redisAuthorities(url, redis.ca), stateDir, onError: () => {} });
    await access.close();
    return `connected to ${access.name}\n${access.warning ?? ''}`.trimEnd();
  });
}
