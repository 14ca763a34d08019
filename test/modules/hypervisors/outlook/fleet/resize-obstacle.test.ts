/** A resize that appears during a night blocks its old hypervisor before its owner has a request. */
import { expect, it } from 'vitest';
import { DAY_MS } from '../../../../../src/common/time/duration.ts';
import { resizeObstacle } from '../../../../../src/modules/hypervisors/outlook/fleet/server-obstacles.ts';

const SINCE = Date.UTC(2027, 1, 6, 12);
const FACTS = { seen: { at: SINCE + 2 * DAY_MS, unpatched: { since: SINCE } } };

it.each([
  ['gives an owner who will be asked a week', true, ['owner', SINCE + 7 * DAY_MS]],
  ['is left to an operator if no owner will be asked', false, ['operator', undefined]],
])('an unconfirmed resize without a request %s', (_, isOwnerAsked, expected) => {
  const server = { id: 'a1', name: 'web', to: 'hv2', isOwnerAsked };

  const { who, ownerHasUntil } = resizeObstacle(server, FACTS);

  expect([who, ownerHasUntil]).toEqual(expected);
});
