/** Parsing and display of Redis addresses, including Sentinels, credentials and TLS. */
import { expect, it } from 'vitest';
import { addressOptions, formatAddress } from '../../../../src/core/engine/redis/redis-address.ts';

it('parses Sentinel addresses and credentials from the URL, and uses TLS for the Sentinels too', () => {
  const query = 'sentinel=main&sentinel_fallback=b:1&sentinel_fallback=[::1]&sentinel_password=x%26y';

  expect(addressOptions(`rediss://:secret@a?${query}`, ['PEM'])).toMatchObject({
    name: 'main',
    sentinels: [
      { host: 'a', port: 26_379 },
      { host: 'b', port: 1 },
      { host: '::1', port: 26_379 },
    ],
    sentinelPassword: 'x&y',
    tls: { ca: ['PEM'] },
    sentinelTLS: { ca: ['PEM'] },
  });
});

it.each(['', 'b:port', 'b:1,c:1', 'redis://b'])('rejects the Sentinel address "%s"', (fallback) => {
  expect(() => addressOptions(`redis://a?sentinel=main&sentinel_fallback=${fallback}`)).toThrow('HOST:PORT');
});

it.each([
  ['redis://user:se@cret@a:1/2', 'redis://a:1/2'],
  ['redis://a?sentinel_password=se@cret&sentinel=main', 'redis://a?sentinel=main'],
  ['/run/redis.sock?password=secret', '/run/redis.sock'],
])('displays the Redis address %s as %s', (address, shown) => {
  expect(formatAddress(address)).toBe(shown);
});
