/** The settings of the connection to Redis. */

import { readFileSync } from 'node:fs';
import { messageOf, readingFault } from '../../common/errors.ts';
import { decodeDespiteDamage } from '../../common/text/decode-text.ts';
import { RefusedError } from '../engine/errors.ts';
import { openRedis, type RedisAccess, type RedisPlace } from '../engine/redis/redis.ts';
import { trustedAuthorities } from '../http-client/tls.ts';
import type { DaemonLog } from './log.ts';

/** Redis cannot be reached or is not usable. */
export class RedisAway extends Error {
  override readonly name = 'RedisAway';
  readonly retryable = true;
}

/** Throws `RedisAway`. */
export async function reachRedis(
  place: Pick<RedisPlace, 'url' | 'stateDir' | 'acceptUnsafe'> & { readonly ca: string | undefined },
  log: DaemonLog,
): Promise<RedisAccess> {
  const onError = connectionErrorLogger(log);
  try {
    return await openRedis({ ...place, ca: redisAuthorities(place.url, place.ca), onError });
  } catch (error) {
    throw new RedisAway(messageOf(error), { cause: error });
  }
}

/** The certificate authorities for this URL, including those in the file `redis.ca`; undefined without TLS. */
export function redisAuthorities(url: string | undefined, caFile: string | undefined): string[] | undefined {
  if (URL.parse(url ?? '')?.protocol !== 'rediss:') return undefined;
  if (caFile === undefined) return trustedAuthorities();
  try {
    return trustedAuthorities(decodeDespiteDamage(readFileSync(caFile)));
  } catch (error) {
    throw new Error(`redis.ca: ${caFile} ${readingFault(error)}`, { cause: error });
  }
}

/** Lost connections are routine. Why the private Redis cannot be restarted is an error, logged once. */
function connectionErrorLogger(log: DaemonLog): (error: Error) => void {
  let logged: string | undefined;
  return (error) => {
    if (error instanceof RefusedError && error.message !== logged) {
      logged = error.message;
      log.error(logged);
    } else log.debug('Redis is unavailable', { why: error.message });
  };
}
