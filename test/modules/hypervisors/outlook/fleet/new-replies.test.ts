/** The plan expects a restart on day 4, and its owner has a date for day 2. */
import { expect, it } from 'vitest';
import { DAY_MS, HOUR_MS } from '../../../../../src/common/time/duration.ts';
import { toIso } from '../../../../../src/common/time/instant.ts';
import { findIntendedStart } from '../../../../../src/modules/hypervisors/outlook/fleet/new-replies.ts';
import type { StoredFacts } from '../../../../../src/modules/hypervisors/outlook/fleet/stored-facts.ts';

it.each([
  ['the notice, if a newer forecast expects the hypervisor earlier', HOUR_MS, 2, 2],
  ['the notice, if the forecast of the same run expects it earlier', -1000, 2, 2],
  ['the plan, if a newer forecast agrees with it', HOUR_MS, 4, 4],
  ['the plan, if the forecast is older', -HOUR_MS, 2, 4],
])('shows the date of %s', (_, forecastAt, expectedDay, shownDay) => {
  const planned = { from: toIso(4 * DAY_MS), servers: [{ id: 'a', name: 'a' }] };
  const facts = {
    plan: { checkedAt: 0 },
    notices: new Map([['a', { restart: { from: 2 * DAY_MS } }]]),
    expected: { backAt: expectedDay * DAY_MS + HOUR_MS, forecastAt },
  } as unknown as StoredFacts;

  expect(findIntendedStart(planned, facts)).toBe(shownDay * DAY_MS);
});
