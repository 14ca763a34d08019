/** Which Redis servers are accepted or rejected, and how their persistence is described. */
import { expect, it } from 'vitest';
import { storageProblems, unmetRequirements } from '../../../../src/core/engine/redis/redis-requirements.ts';

const GOOD = { redis_version: '7.2.4', role: 'master', maxmemory_policy: 'noeviction', aof_enabled: '1' };

it.each([{ redis_version: '6.2.0' }, { redis_version: '8.10.3' }, { server_name: 'valkey' }])(
  'accepts a Redis server that reports %o',
  (info) => {
    expect(unmetRequirements({ ...GOOD, ...info }, {})).toEqual([]);
  },
);

it.each([
  [{ redis_version: '5.2.0' }, 'it is Redis 5.2.0, which is not supported'],
  [{ redis_version: '6.0.16' }, 'it is Redis 6.0.16,'],
  [{ redis_version: '9.0.0' }, 'it is Redis 9.0.0,'],
  [{ redis_version: undefined }, 'it does not report a version'],
  [{ dragonfly_version: 'df-v1.40.1' }, 'it is Dragonfly,'],
  [{ garnet_version: '2.2.5' }, 'it is Garnet,'],
  [{ kvrocks_version: '2.15.0' }, 'it is Kvrocks,'],
  [{ mvcc_depth: '0' }, 'it is KeyDB,'],
  [{ server_name: 'other' }, 'it is other,'],
  [{ cluster_enabled: '1' }, 'it is a node of a Redis Cluster,'],
  [{ sentinel_masters: '1', master0: 'name=kolla,status=ok' }, '?sentinel=kolla'],
  [{ sentinel_masters: '2', master0: 'name=kolla,status=ok' }, '?sentinel=NAME'],
])(
  'rejects the unsupported server %o with an error that names it and gives no advice about Redis settings',
  (info, says) => {
    expect(unmetRequirements({ ...GOOD, aof_enabled: '0', ...info }, {})).toEqual([
      expect.stringContaining(says),
    ]);
  },
);

it.each([
  [{ maxmemory: '0', used_memory: '200' }, /^$/],
  [{ maxmemory: '100', used_memory: '200', mem_not_counted_for_evict: '150' }, /^$/],
  [{ maxmemory: '100', used_memory: '200' }, /out of memory/],
  [{ aof_last_write_status: 'err' }, /disk is full/],
])('when Redis reports %o, its storage problem is described as %s', (info, says) => {
  expect(storageProblems(info).join()).toMatch(says);
});
