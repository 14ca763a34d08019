/** Checks the output of INFO against the requirements for a Redis server. */

export type RedisInfo = Readonly<Record<string, string | undefined>>;

const SUPPORTED = 'use Redis 6.2 to 8 or Valkey';

/** Other products that report a version of Redis, by a field of INFO that only they have. */
const OTHER_PRODUCTS = {
  dragonfly_version: 'Dragonfly',
  garnet_version: 'Garnet',
  kvrocks_version: 'Kvrocks',
  mvcc_depth: 'KeyDB',
};

export function parseInfo(text: string): RedisInfo {
  return Object.fromEntries(text.split('\r\n').map((line) => line.split(':', 2)));
}

/** Whether the server need not keep data across a restart, and whether it may lose data at any time. */
interface Tolerance {
  readonly volatile?: true;
  readonly acceptUnsafe?: true;
}

/** Why runs must not be stored on this server. */
export function unmetRequirements(info: RedisInfo, tolerance: Tolerance): string[] {
  const unsupported = unsupportedProduct(info) ?? unsupportedMode(info);
  if (unsupported !== undefined) return [unsupported];
  return [
    ...(info.role === 'master' ? [] : ['it is a replica; a primary is needed']),
    ...(tolerance.acceptUnsafe ? [] : unsafeSettings(info, tolerance)),
  ];
}

/** The settings with which the server works, but may lose data. */
export function unsafeSettings(info: RedisInfo, { volatile }: Tolerance): string[] {
  return [
    info.maxmemory_policy !== 'noeviction' &&
      `maxmemory-policy is ${info.maxmemory_policy}, so it may drop data; set it to noeviction`,
    info.aof_enabled !== '1' &&
      !volatile &&
      'appendonly is off, so runs would be lost in a crash; set appendonly yes',
  ].filter((problem) => problem !== false);
}

/** Why the server refuses writes at the moment. It can still be read. `refusal` is its reply to a write that it refused. */
export function storageProblems(info: RedisInfo, refusal?: string): string[] {
  const limit = Number(info.maxmemory ?? 0);
  const isFull = (limit > 0 && memoryOf(info).usedBytes > limit) || refusal?.startsWith('OOM ') === true;
  const problems = [
    isFull && `it is out of memory; raise maxmemory, which is ${info.maxmemory_human}`,
    info.aof_last_write_status === 'err' &&
      'it cannot write its append-only file; check whether its disk is full',
    refusal?.startsWith('MISCONF ') === true &&
      info.rdb_last_bgsave_status === 'err' &&
      'it refuses writes, because it could not save a snapshot; check its disk and its log',
  ].filter((problem) => problem !== false);
  const isExplained = refusal === undefined || problems.length > 0 || info.role !== 'master';
  return isExplained ? problems : [`it refuses writes with "${refusal}"`];
}

export interface RedisMemory {
  readonly usedBytes: number;
  /** `maxmemory`, or without that all the memory that the server can get. Infinite if that is unknown. */
  readonly limitBytes: number;
}

/** `cgroupBytes` is the limit of the server's control group, or 0 if there is none or it is unknown. */
export function memoryOf(info: RedisInfo, cgroupBytes = 0): RedisMemory {
  const available = [Number(info.total_system_memory), cgroupBytes].filter((bytes) => bytes > 0);
  return {
    usedBytes: Number(info.used_memory) - Number(info.mem_not_counted_for_evict ?? 0),
    limitBytes: Number(info.maxmemory ?? 0) || Math.min(...available),
  };
}

function unsupportedProduct(info: RedisInfo): string | undefined {
  const product =
    Object.entries(OTHER_PRODUCTS).find(([field]) => field in info)?.[1] ?? info.server_name ?? 'redis';
  if (product === 'valkey') return undefined;
  if (product !== 'redis') return `it is ${product}, which is not supported; ${SUPPORTED}`;
  if (info.redis_version === undefined) return `it does not report a version of Redis; ${SUPPORTED}`;
  const [major = 0, minor = 0] = info.redis_version.split('.').map(Number);
  const isSupported = major === 6 ? minor >= 2 : major === 7 || major === 8;
  return isSupported ? undefined : `it is Redis ${info.redis_version}, which is not supported; ${SUPPORTED}`;
}

function unsupportedMode(info: RedisInfo): string | undefined {
  if (info.cluster_enabled === '1')
    return 'it is a node of a Redis Cluster, which is not supported; use a single primary, with Sentinel for failover';
  if (info.sentinel_masters === undefined) return undefined;
  const only = info.sentinel_masters === '1' ? /^name=([^,]+)/.exec(info.master0 ?? '')?.[1] : undefined;
  return `it is a Sentinel; add the name of the primary to redis.url: ?sentinel=${only ?? 'NAME'}`;
}
