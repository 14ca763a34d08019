/** The advice for a machine whose update no job is going to apply. */
import { expect, it } from 'vitest';
import { formatText } from '../../../../src/core/reports/text.ts';
import { NEEDS_SOMEBODY } from '../../../../src/modules/hypervisors/outlook/forecast/patch-estimate.ts';
import { describeMachine } from '../../../../src/modules/hypervisors/outlook/standing-rule/describe-machine.ts';

it.each([
  [false, 'Install it, or let the options install and kernels of reboot-hypervisors allow that.'],
  [true, 'No reboot is planned. Check that reboot-hypervisors is armed and scheduled for it.'],
])('blames the options only if they rule the update out (allowed: %s)', (comesWithReboot, advice) => {
  const text = describeMachine(
    {
      name: 'hv1',
      isController: false,
      isOutOfService: false,
      obstacles: [],
      estimate: undefined,
      evidence: {},
      state: 'due',
      doubt: undefined,
      openUpdates: [{ package: 'qemu', version: '7.2', stage: 'pending', firstSeen: 0, comesWithReboot }],
    },
    [{ name: 'hv1', dueAt: 0, estimate: NEEDS_SOMEBODY, needsMoreThanReboot: !comesWithReboot }],
  );

  expect(formatText(text, 'UTC')).toContain(advice);
});
