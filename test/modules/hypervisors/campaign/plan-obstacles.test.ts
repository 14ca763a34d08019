/** The obstacles that are stored for the hypervisors that a plan leaves out. */
import { expect, it } from 'vitest';
import { obstaclesIn } from '../../../../src/modules/hypervisors/campaign/plan-obstacles.ts';
import { NO_HOLDS } from '../../../../src/modules/hypervisors/state/exclusions.ts';
import { ALL_REBOOTS } from '../../../../src/modules/hypervisors/state/reboot-breakers.ts';
import { needsReboot } from '../../../support/builders.ts';

it.each([
  ['window', 'closed', 'window'],
  ['window', 'open', 'breaker-open'],
  ['room-later', 'open', 'breaker-open'],
  ['no-room', 'open', 'no-room'],
] as const)(
  'a hypervisor that is held for %s while the breaker is %s has the obstacle %s',
  (code, state, stored) => {
    const held = [{ name: 'hv1', why: 'held', reasons: [{ code, facts: { finding: 'held' } }] }];
    const breakers = { [ALL_REBOOTS]: { state, since: '2026-11-24T23:00:00Z', why: 'hv2 failed' } };
    const question = { needs: { hv1: needsReboot() }, holds: { ...NO_HOLDS, breakers } };

    const rows = obstaclesIn({ waits: [], held }, question, { days: 14, asksOwners: false });

    expect(rows).toMatchObject([['hv1', { reasons: [{ code: stored }] }]]);
  },
);

it.each([
  [{}, ['awaiting-turn']],
  [{ hasConsent: true }, ['awaiting-turn', 'breaker-open']],
] as const)('a wait with %j has the obstacles %j while the breaker is open', (consent, codes) => {
  const waits = [
    { name: 'hv1', why: 'waiting', reasons: [{ code: 'awaiting-turn', facts: {} }], ...consent },
  ] as const;
  const breakers = {
    [ALL_REBOOTS]: { state: 'open', since: '2026-11-24T23:00:00Z', why: 'hv2 failed' },
  } as const;
  const question = { needs: { hv1: needsReboot() }, holds: { ...NO_HOLDS, breakers } };

  const rows = obstaclesIn({ waits, held: [] }, question, { days: 14, asksOwners: true });

  expect(rows).toMatchObject([['hv1', { reasons: codes.map((code) => ({ code })) }]]);
});
