/** A lost CPU feature fails the checks until it is accepted. */
import { expect, it } from 'vitest';
import { checkCpu } from '../../../../../src/modules/hypervisors/reboot/boot-checks/cpu-check.ts';

const MPX = 'HW_CPU_X86_MPX';

it.each<[string, Parameters<typeof checkCpu>[1], string[], boolean, string[]?]>([
  ['a new feature', ['rtm', 'md-clear', MPX], [], true],
  ['a lost feature', [MPX], [], false, ['cpu:rtm']],
  ['a lost trait', ['rtm'], [], false, [`cpu:${MPX}`]],
  ['an accepted loss', [MPX], ['cpu:rtm'], true],
  ['a further loss', [], ['cpu:rtm'], false, [`cpu:${MPX}`]],
  ['no answer', { away: 'Placement is down' }, ['*'], false],
])('judges %s', (_, after, accepted, ok, acceptable) => {
  const check = checkCpu(['rtm', MPX], after, accepted);

  expect([check.ok, check.acceptable]).toEqual([ok, acceptable]);
});
