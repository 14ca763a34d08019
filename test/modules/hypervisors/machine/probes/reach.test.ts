/** What follows from the answers of SSH and of Nova. */
import { expect, it } from 'vitest';
import { hasFaultPassed, judgeReach } from '../../../../../src/modules/hypervisors/machine/probes/reach.ts';

const ANSWERED = { kind: 'answered', boot: { bootId: 'a', running: '6.1.0-28' }, bootedAt: 0 } as const;
const SILENT = { kind: 'silent' } as const;
const UP = { up: true, disabled: undefined, heardAt: 0 };
const DOWN = { ...UP, up: false };

it.for([
  ['both answer', ANSWERED, UP, 'answers'],
  ['nova-compute has not reconnected', ANSWERED, DOWN, 'only-ssh'],
  ['SSH is away', SILENT, UP, 'only-nova'],
  ['both are away', SILENT, DOWN, 'silent'],
  ['our login is refused', { kind: 'unknown' }, UP, 'answers'],
  ['a controller answers', ANSWERED, undefined, 'answers'],
  ['a controller is away', SILENT, undefined, 'silent'],
] as const)('tells SSH from the compute service if %s', ([, answer, service, expected]) => {
  expect(judgeReach({ answer, service })).toBe(expected);
});

it.for([
  ['OpenStack is away', undefined, false],
  ['only OpenStack was away', [], true],
  ['the only host is away', [DOWN], false],
  ['half of the hosts are back', [UP, DOWN], true],
  ['most hosts are away', [UP, DOWN, DOWN], false],
] as const)('decides whether a fault has passed if %s', ([, services, expected]) => {
  const readings =
    services && new Map(services.map((service, i) => [`hv${i}`, { answer: ANSWERED, service }]));

  expect(hasFaultPassed(readings)).toBe(expected);
});
