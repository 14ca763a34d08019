/** The checker excuses only the crashes on a proven update that chance explains. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../src/common/time/duration.ts';
import { isBadLuck } from './bad-luck.ts';
import type { Harm } from './harm.ts';

const CRASH: Harm = { at: DAY_MS, hypervisor: 'hv0', update: 'new', servers: [], kind: 'host crashed' };

it.each<[string, boolean, number, Harm[]]>([
  ['a lone crash after a day on 20 hosts', true, 20, [CRASH]],
  ['a crash after a day on 19 hosts', false, 19, [CRASH]],
  ['a crash within the first day', false, 20, [{ ...CRASH, at: DAY_MS - 1 }]],
  ['a crash on another kernel', false, 20, [{ ...CRASH, update: 'newer' }]],
  ['a lone crash on a proven QEMU', true, 20, [{ ...CRASH, update: 'u19' }]],
  ['a crash on a new QEMU with a proven kernel', false, 20, [{ ...CRASH, update: 'u20' }]],
  ['the second crash of a day', false, 20, [{ ...CRASH, at: 1 }, CRASH]],
  ['the second crash of a day on 249 hosts', false, 249, [{ ...CRASH, at: 1 }, CRASH]],
  ['the second crash of a day on 250 hosts', true, 250, [{ ...CRASH, at: 1 }, CRASH]],
  ['the third crash of a day on 250 hosts', false, 250, [{ ...CRASH, at: 1 }, { ...CRASH, at: 2 }, CRASH]],
  ['a guest that dies', false, 20, [{ ...CRASH, kind: 'guest died' }]],
])('%s is bad luck: %s', (_, expected, hosts, harms) => {
  const log = Array.from({ length: hosts }, (__, i) => `hv${i}`).flatMap((hypervisor) => [
    { at: 0, what: 'booted', hypervisor, kernel: 'new', qemu: 'u19' } as const,
    { at: 0, what: 'guest started', hypervisor, server: 'a' } as const,
  ]);

  expect(isBadLuck(harms.at(-1)!, harms, log)).toBe(expected);
});
