import { expect, it } from 'vitest';
import {
  isLeftByDrain,
  isSameReason,
  rebootReason,
} from '../../../../src/modules/hypervisors/tables/disable-reason.ts';

const OF_EARLIER_RELEASE = 'nightshift r1: reboot for a new kernel';

it.each([
  ['nightshift r1: planned reboot', true],
  [OF_EARLIER_RELEASE, true],
  ['nightshift r2: reboot for a new kernel', false],
  ['nightshift r1: planned reboot, but ask Kim first', false],
  ['nightshift r1: a server was lost on it', false],
  [undefined, false],
])('decides whether "%s" is the reason of the reboot r1', (found, isSame) => {
  expect(isSameReason(found, rebootReason('r1'))).toBe(isSame);
});

it('does not mistake the reboot of an earlier release for a drain', () => {
  expect(isLeftByDrain('r1', OF_EARLIER_RELEASE)).toBe(false);
});
