/** A hypervisor whose reboot did not help is not rebooted again, unless the reason has changed. */
import { expect, it } from 'vitest';
import {
  detectFutileReboot,
  needsNewerUpdate,
  whyFutile,
} from '../../../../src/modules/hypervisors/tables/futile-reboots.ts';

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

it.each<[string, string | undefined, string[], boolean]>([
  ['a newer kernel', '6.1.0-30', [], true],
  ['a QEMU that was left out', '6.1.0-28', ['qemu 2'], true],
  ['the libvirt that was to be installed', '6.1.0-28', ['libvirt 2'], false],
  ['changes without a version', '6.1.0-28', ['changes of 2026-11-25'], false],
  ['no update', undefined, [], false],
])('tells a further update from a loop if the host asks for %s', (_, kernelAfterUpdate, added, expected) => {
  const brought = { previousKernel: '6.1.0-18', added: ['libvirt 2'], kept: [] };
  const brings = { previousKernel: need.running, added, kept: [] };

  expect(needsNewerUpdate({ ...need, kernelAfterUpdate, brings }, brought, need.running)).toBe(expected);
});
