/** When a kernel has passed its first ring. */

import { expect, it } from 'vitest';
import type { Ring } from '../../../../../src/modules/hypervisors/options/start-limit-options.ts';
import { listPastFirstRing } from '../../../../../src/modules/hypervisors/updates/pins/first-ring.ts';

const at = (time: string) => Date.parse(`2027-01-${time}Z`);
const PASSES = ['11T22:40', '12T03:00'].map((time) => ({
  kernel: '52',
  kind: 'intel',
  aggregates: ['a'],
  at: at(time),
}));

it.each<[Ring | undefined, number, string, boolean]>([
  [{ hypervisors: 2 }, 1, '12T22:30', true],
  [{ hypervisors: 2 }, 1, '12T04:00', false],
  [{ hypervisors: 2 }, 0, '12T04:00', false],
  [{ hypervisors: 2 }, 3, '13T22:30', false],
  [{ hypervisors: 2 }, 3, '14T22:30', true],
  [{ hypervisors: 3 }, 1, '14T22:30', false],
  [{ aggregate: 'a' }, 1, '12T22:30', true],
  [{ aggregate: 'b' }, 1, '12T22:30', false],
  [{ perKind: 2 }, 1, '12T22:30', false],
  [undefined, 1, '12T22:30', true],
])('judges the ring %j of %i days on the %s for a host of another kind', (ring, ringDays, time, isPast) => {
  const rules = { rings: ring === undefined ? [] : [ring, 'all' as const], ringDays };

  expect(listPastFirstRing(PASSES, rules, { kind: 'gpu', now: at(time), zone: 'UTC' })).toEqual(
    isPast ? ['52'] : [],
  );
});
