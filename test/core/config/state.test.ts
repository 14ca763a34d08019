/** A command uses the daemon's Redis, and says so if its own shell names a different one. */
import { describe, expect, it } from 'vitest';
import { formatIgnoredVariables, withDaemonRedis } from '../../../src/core/config/state.ts';

const on = (redis: string | null) => ({ config: '/etc/ns/a.yaml', redis });

describe('the Redis that a command connects to', () => {
  it.each([
    ['no daemon has run yet', {}, undefined, undefined, {}],
    ['the shell lacks the variable', {}, 'env:OURS', on('redis://a'), { OURS: 'redis://a' }],
    ['the daemon got its URL from REDIS_URL', {}, undefined, on('redis://a'), { REDIS_URL: 'redis://a' }],
    [
      'the daemon has a private Redis',
      { REDIS_URL: 'redis://b' },
      undefined,
      on(null),
      { REDIS_URL: undefined },
    ],
    [
      'the configuration contains the URL',
      { REDIS_URL: 'redis://b' },
      'redis://c',
      on('redis://a'),
      { REDIS_URL: 'redis://b' },
    ],
  ])('a command chooses the right Redis when %s', (_, env, url, connection, seen) => {
    expect(withDaemonRedis(env, url, connection)).toEqual(seen);
  });

  it('a command warns when REDIS_URL in the shell differs from the Redis of the daemon', () => {
    const env = { REDIS_URL: 'redis://b' };

    const said = formatIgnoredVariables(env, withDaemonRedis(env, undefined, on('redis://a')), {
      path: '/state',
    });

    expect(said).toEqual([
      "REDIS_URL in this shell points to a different Redis than the daemon uses. Using the daemon's Redis, which is recorded in /state/daemon.json.",
    ]);
    expect(formatIgnoredVariables(env, env, { path: '/state' })).toEqual([]);
  });
});
