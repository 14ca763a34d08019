/** Public and private IP addresses: a host that resolves to any private one is refused. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { allowedAddresses } from '../../../../../src/modules/ai-factory/clients/bundles/mirror.ts';
import { isPublicAddress } from '../../../../../src/modules/ai-factory/clients/bundles/public-address.ts';

describe('telling public IP addresses from private ones', () => {
  it.each([
    '0.0.0.0',
    '10.1.2.3',
    '100.64.0.1',
    '127.0.0.1',
    '127.255.255.255',
    '169.254.169.254',
    '172.16.0.1',
    '172.31.255.255',
    '192.0.0.8',
    '192.0.2.1',
    '192.168.1.1',
    '198.18.0.1',
    '198.51.100.7',
    '203.0.113.9',
    '224.0.0.1',
    '255.255.255.255',
    '::',
    '::1',
    'fe80::1',
    'fe80::1%eth0',
    'fc00::1',
    'fd12:3456::1',
    'ff02::1',
    '::ffff:10.0.0.1',
    '::ffff:8.8.8.8',
    '64:ff9b::a00:1',
    '2001:db8::1',
    '2002:a00:1::',
    '2001::1',
    '3fff::1',
    '100::1',
    'localhost',
    '',
    '1.2.3',
    '0x7f000001',
    '2130706433',
  ])('treats the IP address %s as not public', (address) => {
    expect(isPublicAddress(address)).toBe(false);
  });

  it.each([
    '8.8.8.8',
    '1.1.1.1',
    '172.15.0.1',
    '172.32.0.1',
    '192.167.0.1',
    '100.128.0.1',
    '2606:4700::1111',
    '2a00:1450::1',
  ])('treats the IP address %s as public', (address) => {
    expect(isPublicAddress(address)).toBe(true);
  });

  it('treats addresses outside the private ranges as public', async () => {
    const last = fc.nat({ max: 255 });
    await fc.assert(
      fc.property(
        fc.constantFrom('10.0', '127.0', '169.254', '192.168', '172.20', '100.100'),
        last,
        last,
        (net, a, b) => {
          expect(isPublicAddress(`${net}.${a}.${b}`)).toBe(false);
          expect(isPublicAddress(`::ffff:${net}.${a}.${b}`)).toBe(false);
        },
      ),
    );
  });
});

it.each(['10.0.0.1', '169.254.169.254', 'fd00::1'])(
  'refuses a host that resolves to both %s and a public address',
  async (address) => {
    const resolve = async () => ['198.41.0.4', address];

    await expect(allowedAddresses('downloads.test', { hosts: [], resolve })).rejects.toThrow(
      `resolves to ${address}`,
    );
  },
);
