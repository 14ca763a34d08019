/**
 * Converts `redis.url` into options for ioredis and into a name for messages. Sentinels are written as in the
 * configuration of OpenStack services: `redis://host1:26379?sentinel=NAME&sentinel_fallback=host2:26379`.
 */
import type { RedisOptions } from 'ioredis';
import { RefusedError } from '../errors.ts';

const SENTINEL_PORT = 26_379;
/** After this time, the next Sentinel is asked. */
const SENTINEL_REPLY_MS = 3000;

type AddressOptions = Omit<RedisOptions, 'replyMapping'>;

/** The options that ioredis does not find in the URL by itself. Throws `RefusedError` for an invalid Sentinel. */
export function addressOptions(address: string, ca?: readonly string[]): AddressOptions {
  const url = URL.parse(address);
  const tls = url?.protocol === 'rediss:' && { ...(ca && { ca: [...ca] }) };
  const name = url?.searchParams.get('sentinel');
  if (!url || !name) return { ...(tls && { tls }) };

  const sentinelUsername = url.searchParams.get('sentinel_username');
  const sentinelPassword = url.searchParams.get('sentinel_password');
  return {
    name,
    sentinels: [url.host, ...url.searchParams.getAll('sentinel_fallback')].map(parseSentinel),
    ...(sentinelUsername && { sentinelUsername }),
    ...(sentinelPassword && { sentinelPassword }),
    ...(tls && { tls, sentinelTLS: tls, enableTLSForSentinelMode: true }),
    sentinelCommandTimeout: SENTINEL_REPLY_MS,
    // A primary that loses power closes no connection, so only the Sentinels can tell that it was replaced.
    failoverDetector: true,
  };
}

function parseSentinel(address: string): { host: string; port: number } {
  const url = URL.parse(`redis://${address}`);
  if (address === '' || url?.host !== address)
    throw new RefusedError('redis.url: each sentinel_fallback must be one HOST or HOST:PORT');
  return { host: url.hostname.replaceAll(/[[\]]/g, ''), port: Number(url.port || SENTINEL_PORT) };
}

/** The address without credentials. */
export function formatAddress(address: string): string {
  const url = URL.parse(address);
  if (url === null) return address.replace(/\/\/.*@/, '//').replace(/\?.*/, '');
  const name = url.searchParams.get('sentinel');
  return `${url.protocol}//${url.host}${url.pathname}${name ? `?sentinel=${name}` : ''}`;
}
