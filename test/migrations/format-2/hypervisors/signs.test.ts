/** The sentences that early releases stored get their codes. Never reword them here. */
import { expect, it } from 'vitest';
import { convertFingerprint, withSigns } from '../../../../src/migrations/format-2/hypervisors/signs.ts';

it('recognises every reason for a reboot that early releases recorded', () => {
  const why = [
    '6.1.0-18 runs, 6.1.0-28 boots next',
    '/run/reboot-required: dbus libc6',
    'needs-restarting asks for a reboot',
    'an update waits (option updateProbe)',
    'requested by kim: BIOS; see ticket 7',
    'up for 400 days (maxUptimeDays=365)',
    'new firmware is staged (option firmwareProbe)',
  ].join('; ');

  expect(withSigns({ why }).signs).toEqual([
    'kernel:6.1.0-28',
    'reboot-required:dbus libc6',
    'needs-restarting',
    'update',
    'request:kim:BIOS; see ticket 7',
    'uptime',
    'firmware',
  ]);
});

it('keeps the codes that a need already has', () => {
  expect(withSigns({ why: 'other words', signs: ['firmware'] }).signs).toEqual(['firmware']);
});

it.for([
  ['i1 mariadb runs the old /lib/libssl.so', 'i1 replaced:mariadb:/lib/libssl.so'],
  [
    'i1 i2 nova-api was updated; etcd runs the old /lib/c.so',
    'i1 i2 updated:nova-api replaced:etcd:/lib/c.so',
  ],
  ['2cc8-5b63 /run/reboot-required', '2cc8-5b63 reboot-required:'],
  [
    '2cc8-5b63 6.1 runs, 6.2 boots next; /run/reboot-required: a b',
    '2cc8-5b63 kernel:6.2 reboot-required:a b',
  ],
] as const)('converts the fingerprint "%s", and only once', ([old, expected]) => {
  expect([convertFingerprint(old), convertFingerprint(expected)]).toEqual([expected, expected]);
});
