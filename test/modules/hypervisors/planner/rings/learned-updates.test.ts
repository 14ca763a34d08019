import { expect, it } from 'vitest';
import { type Update } from '../../../../../src/modules/hypervisors/names/update.ts';
import { withLearnedUpdates } from '../../../../../src/modules/hypervisors/planner/rings/learned-updates.ts';
import { type KnownNeed } from '../../../../../src/modules/hypervisors/tables/reboot-need.ts';
import { newKernel, sameKernel } from '../../support/updates.ts';

function needOf({ kernel, brings }: Update): KnownNeed {
  return {
    need: 'yes',
    why: '',
    bootId: 'old',
    running: 'old',
    next: 'old',
    kernelAfterUpdate: kernel,
    brings,
  };
}

it.for<[string, Update, Update]>([
  ["the kernel that the site's command has installed", { kernel: 'old' }, { kernel: 'new' }],
  ['a QEMU that has appeared since the plan', sameKernel(['qemu 2']), sameKernel(['qemu 3'])],
])('expects %s on the hosts that were to get the same', ([, planned, got]) => {
  const [expected, other] = [needOf(planned), needOf(newKernel())];

  expect(withLearnedUpdates({ alike: expected, other }, [{ expected, got }])).toEqual({
    alike: needOf(got),
    other,
  });
});
