/** Chooses the one reason that an owner gets for a postponed restart, from the obstacles of the hypervisor. */

import type { DelayReason } from '../../names/list-entry.ts';
import type { Reason } from '../../names/reason.ts';

/** The reasons that last longest come first. */
const REASONS: readonly (readonly [DelayReason, readonly Reason['code'][]])[] = [
  ['work-stopped', ['breaker-open', 'no-safe-target', 'awaits-kernel']],
  ['machine-held', ['claimed', 'in-maintenance', 'reboot-failed']],
  ['update-on-trial', ['ring']],
  [
    'no-room',
    ['no-room', 'room-later', 'room-in-pieces', 'capacity-missing', 'outage-ahead', 'room-claimed'],
  ],
  ['other-servers', ['servers-block', 'stop-refused', 'drain-failed']],
  ['no-time', ['window', 'budget', 'awaiting-turn']],
];

/** Undefined if no obstacle means anything to an owner. */
export function chooseDelayReason(codes: readonly string[]): DelayReason | undefined {
  return REASONS.find(([, causes]) => causes.some((code) => codes.includes(code)))?.[0];
}
