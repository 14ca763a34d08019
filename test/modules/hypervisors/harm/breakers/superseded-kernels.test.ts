/** When the breaker of a kernel has nothing left to protect. */
import { expect, it } from 'vitest';
import { isSuperseded } from '../../../../../src/modules/hypervisors/tables/reboot-breakers.ts';
import { needsReboot } from '../../../../support/builders.ts';

const machine = (running: string, next = running) => ({ ...needsReboot(), running, next });

it.for([
  ['would skip it', machine('6.1.0-8', '6.1.0-10'), true],
  ['has another series', machine('5.14.0-1'), true],
  ['is still running it', machine('6.1.0-9', '6.1.0-10'), false],
  ['would boot it', machine('6.1.0-8', '6.1.0-9'), false],
  ['is pinned to an older kernel', machine('6.1.0-8'), false],
  ['has not answered', undefined, false],
] as const)(
  'decides whether a kernel is superseded if one machine has a newer one and another %s',
  ([, other, is]) => {
    expect(isSuperseded('6.1.0-9', [machine('6.1.0-10'), other])).toBe(is);
  },
);
