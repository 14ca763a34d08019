/** Who has to act on a request to an owner. */
import { expect, it } from 'vitest';
import type { TrackedRequest } from '../../../../../src/modules/hypervisors/notices/notice-records.ts';
import { adviseOnRemovalRequest } from '../../../../../src/modules/hypervisors/outlook/advice/request-advice.ts';
import { hoursAgo, NOW } from '../../support/watched-machines.ts';

it.for<[string, { by?: number; isOverdue?: true }, string]>([
  ['has no date', {}, 'owner'],
  ['has a date that is still ahead', { by: hoursAgo(-1) }, 'owner'],
  ['was still open after its date', { by: hoursAgo(1) }, 'operator'],
  ['has been repeated after its date', { isOverdue: true }, 'operator'],
])('a request that %s', ([, date, who]) => {
  const request = {
    entry: { kind: 'request', server: { id: 'a1', name: 'web' }, cause: 'locked', ...date },
    hypervisor: 'hv1',
    email: 'ann@alpha.example',
    at: hoursAgo(48),
    delivery: { kind: 'delivered', at: hoursAgo(48) },
  } as TrackedRequest;

  expect(adviseOnRemovalRequest(request, 'locked', NOW)?.who).toBe(who);
});
