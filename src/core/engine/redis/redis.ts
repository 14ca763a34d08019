/** Connections to Redis: the server or Sentinels in `redis.url`, or a private server. It is checked before use. */

import { resolve } from 'node:path';
import { Redis } from 'ioredis';
import { messageOf } from '../../../common/errors.ts';
import { joinClauses } from '../../../common/text/sentence.ts';
import { RefusedError } from '../errors.ts';
import { ensurePrivateRedis, leavePrivateRedis } from './private-redis.ts';
import type { StoragePlace } from './private-storage.ts';
import { addressOptions, formatAddress } from './redis-address.ts';
import {
  parseInfo,
  type RedisInfo,
  storageProblems,
  unmetRequirements,
  unsafeSettings,
} from './redis-requirements.ts';

export interface RedisPlace {
  /** `redis://…`, `rediss://…` or a socket path. Default: a private server in `stateDir`. */
  readonly url?: string | undefined;
  /** The certificate authorities for `rediss://…`, as PEM. Default: those of Node. */
  readonly ca?: readonly string[] | undefined;
  readonly stateDir: string;
  /** Accept a Redis without persistence: for rehearsals and tests only. */
  readonly volatile?: true;
  /** Accept settings that may lose data. They can change under a running daemon, which must still be stoppable. */
  readonly acceptUnsafe?: true;
  readonly onError: (error: Error) => void;
}

export interface RedisAccess {
  /** Which Redis this is, for people, without its password. */
  readonly name: string;
  /** Whether only this machine can reach it. */
  readonly isPrivate: boolean;
  /** Where a private server keeps its files. */
  readonly storage: StoragePlace | undefined;
  /** A risk in its settings that is no reason to refuse it. */
  readonly warning: string | undefined;
  /** What was accepted because of `acceptUnsafe`. */
  readonly unsafe: readonly string[];
  /** Why a server with this INFO does not store runs reliably; undefined if it does. `refusal`: its reply to a refused write. */
  problemIn(info: RedisInfo, refusal: string | undefined): string | undefined;
  /** Opens a connection, which waits while Redis is down. The caller closes it. */
  connect(): Redis;
  /** Stops reconnecting, and stops the private server if no other process uses it. */
  close(): Promise<void>;
}

/** Time limit for the first reply; later the engine waits for Redis as long as necessary. */
const FIRST_REPLY_MS = 10_000;
/** A network connection that owes a reply for so long is replaced. BullMQ's blocking commands end much sooner. */
const SILENCE_MS = 30_000;

/** Finds or starts Redis and checks that it stores data reliably. Throws `RefusedError` if it does not. */
export async function openRedis(place: RedisPlace): Promise<RedisAccess> {
  const socket = place.url === undefined ? await ensurePrivateRedis(place) : undefined;
  const address = socket ?? place.url ?? '';
  const name = socket === undefined ? formatAddress(address) : `private, on ${socket}`;
  const options = addressOptions(address, place.ca);
  let closed = false;
  const connect = (): Redis => {
    const redis = new Redis(address, {
      ...options,
      ...(URL.canParse(address) && { socketTimeout: SILENCE_MS }),
      maxRetriesPerRequest: null,
      // Otherwise each connection sends a command that Redis and Valkey refuse, and that shows in their error counts.
      maintNotifications: 'disabled',
      // After a failover behind a proxy, open connections still lead to the former primary.
      reconnectOnError: ({ message }) => /(^| -)READONLY /.test(message),
      // Whichever process notices first restarts a private server that died. BullMQ duplicates connections
      // with this option, so reconnecting must stop when the access is closed.
      retryStrategy: (tries: number) => {
        if (closed) return null;
        if (socket !== undefined) void ensurePrivateRedis(place).catch(place.onError);
        return Math.min(50 * tries, 1000);
      },
    });
    redis.on('error', place.onError);
    return redis;
  };
  const first = connect();
  let warning: string | undefined;
  let unsafe: string[];
  try {
    const info = await readInfo(first, name);
    unsafe = unsafeSettings(info, place);
    const unmet = unmetRequirements(info, place);
    if (unmet.length > 0) throw new RefusedError(`Redis ${name} cannot be used: ${unmet.join('; ')}`);
    if (socket === undefined) warning = await fsyncWarning(first, name);
  } finally {
    first.disconnect();
  }
  return {
    name,
    isPrivate: socket !== undefined,
    storage:
      socket === undefined
        ? undefined
        : { dir: resolve(place.stateDir, 'redis'), socket, isDurable: !place.volatile },
    warning,
    unsafe,
    problemIn(info, refusal) {
      const problems = [...unmetRequirements(info, place), ...storageProblems(info, refusal)];
      return problems.length === 0
        ? undefined
        : joinClauses(`Redis ${name} does not store runs reliably`, ...problems);
    },
    connect,
    close: async () => {
      closed = true;
      if (socket !== undefined) await leavePrivateRedis(place);
    },
  };
}

/** Undefined if every write reaches the disk at once, or if CONFIG is forbidden, as in many managed services. */
async function fsyncWarning(redis: Redis, name: string): Promise<string | undefined> {
  const [, policy = 'always'] = (await redis.config('GET', 'appendfsync').catch(() => [])) as string[];
  if (policy === 'always') return undefined;
  return `Redis ${name} has appendfsync ${policy}. A power failure would lose the latest writes and stop all runs until an operator intervenes; set appendfsync always`;
}

/** The output of INFO. Throws `RefusedError` if there is none. */
async function readInfo(redis: Redis, name: string): Promise<RedisInfo> {
  let why = 'no reply';
  // More precise than the error that follows it, which calls all Sentinels unreachable.
  let sentinelProblem: string | undefined;
  redis.on('sentinelError', (error: unknown) => {
    sentinelProblem = messageOf(error).replace(
      'got an invalid reply: null',
      'the Sentinel does not monitor a primary with this name',
    );
  });
  redis.on('error', (error) => {
    why = sentinelProblem ?? messageOf(error);
  });
  const late = Promise.withResolvers<never>();
  const timer = setTimeout(() => {
    const next = /self.signed|unable to (verify|get)/.test(why)
      ? '; set redis.ca to the file with its CA certificate'
      : '';
    late.reject(new RefusedError(`Redis ${name} cannot be reached: ${why}${next}`));
  }, FIRST_REPLY_MS);
  const refused = (error: unknown): never => {
    const next = 'Check the user and password in redis.url, and the permissions of that user';
    throw new RefusedError(`Redis ${name} denies access with "${messageOf(error)}". ${next}`);
  };
  try {
    return parseInfo(await Promise.race([redis.info().catch(refused), late.promise]));
  } finally {
    clearTimeout(timer);
  }
}
