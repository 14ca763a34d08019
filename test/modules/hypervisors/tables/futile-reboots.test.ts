/** A hypervisor whose reboot did not help is not rebooted again, unless the reason has changed. */
import { expect, it } from 'vitest';
import { detectFutileReboot, whyFutile } from '../../../../src/modules/hypervisors/tables/futile-reboots.ts';

const need = {
  need: 'yes',
  bootId: 'b2',
  running: '6.1.0-28',
  next: '6.1.0-28',
  why: 'reboot-required',
  signs: ['reboot-required:'],
} as const;
const known = detectFutileReboot(need, new Date('2026-11-24T23:00:00Z'));

it.each([
  { what: 'the same reason in the same boot', now: need, held: true },
  { what: 'a different reason', now: { ...need, signs: ['reboot-required:libc6'] }, held: false },
  { what: 'the same reason in other words', now: { ...need, why: 'Debian asks for it' }, held: true },
  { what: 'the same reason after another boot', now: { ...need, bootId: 'b3' }, held: false },
  { what: 'nothing', now: { ...need, need: 'no' as const }, held: false },
])(
  'decides whether to skip a hypervisor whose last reboot did not help (it now reports $what; skipped: $held)',
  ({ now, held }) => {
    expect(whyFutile(known, now) !== undefined).toBe(held);
  },
);

it('reboots again for a newer kernel that was installed since the last boot', () => {
  expect(detectFutileReboot({ ...need, next: '6.1.0-30' }, new Date())).toBeUndefined();
});
