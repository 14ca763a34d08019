/** Whether a migration may still start shortly before the end of the maintenance window. */
import { expect, it } from 'vitest';
import {
  type GuestMove,
  refuseIfNoTimeToMigrate,
} from '../../../../../src/modules/hypervisors/drain/steps/guest.ts';

const NOW = new Date('2026-11-25T04:50Z');
const BACK_BY = Date.parse('2026-11-25T05:00Z');

it.each([
  [4096, undefined],
  [131_072, { how: 'late', why: 'too late' }],
])(
  'checks whether %i MiB can be copied at 100 MB/s in the last ten minutes of the maintenance window (expected: %j)',
  (ramMb, verdict) => {
    const move = {
      guest: { ramMb, mbPerSecond: 100 },
      whyLate: (now, takesMs = 0) => (now.getTime() + takesMs > BACK_BY ? 'too late' : undefined),
    } as GuestMove;

    expect(refuseIfNoTimeToMigrate(move, { now: () => NOW })).toEqual(verdict);
  },
);
